package sim

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/swimguard/memberlist/internal/sim/scenario"
	"github.com/swimguard/memberlist/internal/sim/simnet"
	"github.com/swimguard/memberlist/internal/swim"
)

// omitted lists the faults, and the options of faults (Fault.Word), that random cases leave out.
// The test flag -sim.without sets it.
var omitted []string

func leftOut(name string) bool { return slices.Contains(omitted, name) }

// RandomCase returns the cluster, the settings and the faults that belong to a seed.
func RandomCase(seed uint64) *Case {
	rng := simnet.NewRand(seed, 2<<60)
	c := &Case{scenario.Case{
		Seed: seed, Nodes: 2 + rng.IntN(7), Ends: 30*time.Second + time.Duration(rng.IntN(90))*time.Second,
		Settings: map[string]string{},
	}}
	if rng.IntN(4) == 0 {
		c.Nodes = 2 + rng.IntN(22)
	}
	if rng.IntN(3) == 0 {
		c.Loss = float64(rng.IntN(30)) / 100
	}
	c.Clusters = 1
	if c.Nodes >= 4 && rng.IntN(4) == 0 {
		c.Clusters = 2
	}
	useDefaults := rng.IntN(3) == 0 // keep the default settings for failure detection
	pick := func(name string, values ...string) {
		if v := values[rng.IntN(len(values))]; v != "" && (!useDefaults || slices.Contains(harmlessSettings, name)) {
			c.Settings[name] = v
		}
	}
	pick("mult", "", "", "2", "3", "6")
	pick("maxmult", "", "", "1", "2")
	pick("probe", "", "", "200ms", "500ms", "2s")
	pick("timeout", "", "", "100ms", "200ms", "1s")
	pick("gossip", "", "", "50ms", "500ms")
	pick("fanout", "", "", "1", "4")
	pick("retransmit", "", "", "1", "2")
	pick("checks", "", "", "0", "1")
	pick("todead", "", "5s", "15s")
	pick("pushpull", "", "5s", "10s")
	pick("reclaim", "", "", "1ms", "10s")
	pick("tolerance", "", "", "1s", "10s")
	pick("wires", "", "", "", "", "0", "1", "4")
	pick("restart", "", "", "", "3s")
	pick("awareness", "", "", "1", "3")
	pick("streampings", "", "", "false")
	pick("usermessages", "", "", "true")
	pick("off", "", "", randomMechanisms(rng))
	pick("confirm", "", "", "", "true")
	pick("heal", "0s", "0s", "0s", "5s", "20s", "")
	pick("healfor", "", "1m")
	for range 1 + rng.IntN(12) {
		c.Faults = append(c.Faults, randomFault(rng, c))
	}
	// Without this setting, such small clusters would never use a delta sync.
	pick("compare", "", "", "true")
	if rng.IntN(8) == 0 && !leftOut("limit") {
		c.Faults = append(c.Faults, randomLimit(rng, c))
	}
	slices.SortStableFunc(c.Faults, func(a, b Fault) int { return int(a.At - b.At) })
	return c
}

// randomMechanisms returns a random set of the protocol's mechanisms, as a value for the setting
// "off".
func randomMechanisms(rng *rand.Rand) string {
	var names []string
	bits := rng.IntN(1 << len(swim.Mechanisms()))
	for i, name := range swim.Mechanisms() {
		if bits>>i&1 == 1 {
			names = append(names, hyphened(name))
		}
	}
	return strings.Join(names, ",")
}

// randomLimit returns a fault that limits the CPU time to 5 to 150 % of what idle nodes use. A case
// has one at most, because the end of one limit would end the others.
func randomLimit(rng *rand.Rand, c *Case) Fault {
	at := time.Duration(rng.Int64N(int64(c.Ends / 2))).Truncate(time.Millisecond)
	lasts := time.Duration(1+rng.IntN(int((c.Ends-at)/time.Second))) * time.Second
	return Fault{At: at, Verb: "limit", Share: float64(2+rng.IntN(50)) / 100, Lasts: lasts}
}

// randomFault returns a random fault for c, of any kind except a CPU limit.
func randomFault(rng *rand.Rand, c *Case) Fault {
	verbs := slices.DeleteFunc(sortedKeys(faultVerbs), func(verb string) bool { return verb == "limit" || leftOut(verb) })
	f := Fault{At: time.Duration(rng.Int64N(int64(c.Ends))).Truncate(time.Millisecond), Verb: verbs[rng.IntN(len(verbs))]}
	until := func(longest time.Duration) time.Duration {
		return time.Duration(1+rng.Int64N(int64(min(longest, c.Ends-f.At)))).Truncate(time.Millisecond) + time.Millisecond
	}
	count := faultVerbs[f.Verb]
	if count < 0 {
		count = 1 + rng.IntN(c.Nodes-1)
	}
	f.Nodes = append(f.Nodes, rng.Perm(c.Nodes)[:count]...)
	switch f.Verb {
	case "crash", "kill", "halt", "shutdown", "leave":
		if rng.IntN(4) > 0 {
			f.Lasts = until(40 * time.Second)
		}
		if word := []string{"", "", "", "", "moved", "recycled"}[rng.IntN(6)]; !leftOut(word) {
			f.Word = word
		}
	case "rival":
		f.Lasts = until(time.Minute)
		if rng.IntN(2) == 0 {
			f.Word = "goodbye"
		}
	case "forge", "lie":
		f.Share = float64(1 + rng.IntN(20))
		f.Lasts = until(time.Minute)
	case "pause":
		f.Lasts = until(40 * time.Second)
		if rng.IntN(2) == 0 {
			f.Word = "stopped"
		}
	case "slow":
		f.By = time.Duration(rng.IntN(4000)) * time.Millisecond
		f.Lasts = until(time.Minute)
	case "clock":
		f.By = time.Duration(rng.IntN(60000)-20000) * time.Millisecond
	case "reset":
		f.Share = float64(1+rng.IntN(2)) / 2
	case "reject":
		f.Share = float64(rng.IntN(3)) / 2
		f.Lasts = until(20 * time.Second)
	case "firewall":
		f.Share = float64(1+rng.IntN(2)) / 2
		f.Lasts = until(5 * time.Second)
		f.Word = []string{"", "unseen"}[rng.IntN(2)]
	case "mute", "backlog", "proxy":
		f.Lasts = until(20 * time.Second)
	case "starve":
		f.Share = float64(200 + rng.IntN(5000))
		f.Lasts = until(time.Minute)
	case "cut", "partition", "watch", "report":
		f.Lasts = until(time.Minute)
	case "lossy":
		f.Share = float64(20+rng.IntN(81)) / 100
		f.Lasts = until(time.Minute)
		f.Word = []string{"", "in", "out", "udp"}[rng.IntN(4)]
	case "loss":
		f.Share = float64(rng.IntN(100)) / 100
		f.Lasts = until(30 * time.Second)
	case "duplicate", "reorder":
		f.Share = float64(rng.IntN(100)) / 100
		f.Lasts = until(time.Minute)
	case "latency":
		f.By = time.Duration(rng.IntN(2000)) * time.Millisecond
		f.Lasts = until(30 * time.Second)
	case "accuse":
		if rng.IntN(2) == 0 {
			f.Word = "dead"
		}
		f.Share = float64([]uint32{0, 0, 1, 5, 1 << 31, math.MaxUint32}[rng.IntN(6)])
	case "meta":
		f.Share = float64(rng.IntN(swim.MaxMeta + 1))
	}
	return f
}
