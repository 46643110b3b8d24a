package clustertest

import (
	"cmp"
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/sim/scenario"
	"github.com/swimguard/memberlist/internal/sim/simnet"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

var (
	seedFlag    = flag.Uint64("cluster.seed", 0, "run the random case of this seed; with -cluster.minutes, begin with it")
	minutesFlag = flag.Float64("cluster.minutes", 0, "how many minutes to run random cases")
	runsFlag    = flag.Uint64("cluster.runs", 0, "the largest number of random cases to run")
	caseFlag    = flag.String("cluster.case", "", "run the case with this text, and print all logs")
	twiceFlag   = flag.Bool("cluster.twice", false, "run each case twice, and require the same checksum; has no effect without internal/tools/replay")
	verbsFlag   = flag.String("cluster.verbs", "", "only these faults, separated by commas")
	withoutFlag = flag.String("cluster.without", "", "leave out these faults, settings and words, separated by commas")
)

// settings are the parts of a case's first line that are not faults.
type settings struct {
	seeds  string        // what each member joins: first, all, or dns
	spread time.Duration // all members start within this time
	lag    time.Duration // others see a new process in DNS after this time
	dials  bool          // the transport dials for every packet
	trust  trust         // whether members have keys of their own
	edit   []func(*memberlist.Config)
}

func durationInto(to *time.Duration, v string) (err error) {
	*to, err = time.ParseDuration(v)
	return err
}

// setters has the settings by name.
var setters = map[string]func(s *settings, v string) error{
	"seeds":  func(s *settings, v string) error { s.seeds = v; return nil },
	"spread": func(s *settings, v string) error { return durationInto(&s.spread, v) },
	"lag":    func(s *settings, v string) error { return durationInto(&s.lag, v) },
	"dials":  func(s *settings, v string) (err error) { s.dials, err = strconv.ParseBool(v); return err },
	"pushpull": func(s *settings, v string) error {
		return s.config(v, func(c *memberlist.Config, d time.Duration) { c.PushPullInterval = d })
	},
	"heal": func(s *settings, v string) error {
		return s.config(v, func(c *memberlist.Config, d time.Duration) { c.HealInterval = d })
	},
	"reclaim": func(s *settings, v string) error {
		return s.config(v, func(c *memberlist.Config, d time.Duration) { c.DeadNodeReclaimTime = d })
	},
	"keys": func(s *settings, v string) error { s.trust = trust(v); return nil },
	"wires": func(s *settings, v string) error {
		n, err := strconv.Atoi(v)
		s.edit = append(s.edit, func(c *memberlist.Config) { c.Wires = n })
		return err
	},
	"seal": func(s *settings, v string) error {
		// All members have a key, and one of the policies in a list such as "preferred+required".
		var policies []memberlist.SealPolicy
		for name := range strings.SplitSeq(v, "+") {
			policies = append(policies, 0)
			if err := policies[len(policies)-1].UnmarshalText([]byte(name)); err != nil {
				return err
			}
		}
		s.edit = append(s.edit, func(c *memberlist.Config) {
			sum := 0
			for _, letter := range c.Name {
				sum += int(letter)
			}
			c.SecretKey, c.SealPolicy = []byte("0123456789abcdef"), policies[sum%len(policies)]
		})
		return nil
	},
	"streampings": func(s *settings, v string) error {
		ok, err := strconv.ParseBool(v)
		s.edit = append(s.edit, func(c *memberlist.Config) { c.DisableTcpPings = !ok })
		return err
	},
}

func (s *settings) config(v string, set func(*memberlist.Config, time.Duration)) error {
	d, err := time.ParseDuration(v)
	s.edit = append(s.edit, func(c *memberlist.Config) { set(c, d) })
	return err
}

func (s *settings) configure(conf *memberlist.Config) {
	for _, edit := range s.edit {
		edit(conf)
	}
}

func settingsOf(c *scenario.Case) settings {
	s := settings{seeds: "first", spread: time.Second}
	for name, v := range c.Settings {
		if err := setters[name](&s, v); err != nil {
			panic(err)
		}
	}
	return s
}

// reunion is the longest time for which a member that is well may be missing from the list
// of another one.
func (w *world) reunion() time.Duration {
	conf := memberlist.DefaultLANConfig()
	w.configure(conf)
	return 10 * (conf.PushPullInterval + cmp.Or(conf.HealInterval, 30*time.Second))
}

// parse reads a case as text.
func parse(text string) (*scenario.Case, error) {
	l := scenario.Language{Verbs: verbs, Words: []string{"moved", "recycled", "blocked", "goodbye", "in", "out", "udp"}, Settings: map[string]func(string) error{}}
	for name, set := range setters {
		l.Settings[name] = func(v string) error { return set(new(settings), v) }
	}
	return l.Parse(text)
}

// leftOut reports whether random cases do without a fault, a setting or a word.
func leftOut(name string) bool { return slices.Contains(strings.Split(*withoutFlag, ","), name) }

// randomCase returns the case of a seed. Each case has only a few kinds of faults. Otherwise a kind that hides the
// effects of all others would occur in every case.
func randomCase(seed uint64, allowed []string) *scenario.Case {
	rng := simnet.NewRand(seed, 7<<60)
	c := &scenario.Case{Seed: seed, Clusters: 1, Nodes: 2 + rng.IntN(5), Ends: time.Minute + time.Duration(rng.IntN(120))*time.Second, Settings: map[string]string{}}
	pick := func(name string, values ...string) {
		if v := values[rng.IntN(len(values))]; v != "" && !leftOut(name) && !leftOut(v) {
			c.Settings[name] = v
		}
	}
	if rng.IntN(3) == 0 {
		c.Clusters, c.Nodes = 2, max(4, c.Nodes)
	}
	pick("seeds", "", "all", "dns")
	pick("lag", "", "", "10s")
	pick("spread", "", "1ms", "20s")
	pick("dials", "", "", "true")
	pick("pushpull", "", "", "10s")
	pick("heal", "", "", "10s")
	pick("reclaim", "", "", "30s")
	pick("streampings", "", "", "false")
	pick("wires", "", "2", "2")
	kinds := rng.Perm(len(allowed))[:min(len(allowed), 1+rng.IntN(4))]
	for range rng.IntN(7) {
		c.Faults = append(c.Faults, randomFault(rng, c, allowed[kinds[rng.IntN(len(kinds))]]))
	}
	slices.SortStableFunc(c.Faults, func(a, b scenario.Fault) int { return cmp.Compare(a.At, b.At) })
	pick("seal", "", "", "", "required", "preferred+required", "compatible+preferred")
	pick("keys", "", "", "", "", string(firstUse), string(firstUseRequired), string(authority), string(authorityRequired))
	return c
}

func randomFault(rng *rand.Rand, c *scenario.Case, verb string) scenario.Fault {
	f := scenario.Fault{At: time.Duration(rng.Int64N(int64(c.Ends))).Truncate(time.Millisecond), Verb: verb}
	left := min(c.Ends-f.At, time.Minute)
	f.Lasts = time.Duration(rng.Int64N(int64(left))).Truncate(time.Millisecond) + time.Millisecond
	count := verbs[verb]
	if count < 0 {
		count = 1 + rng.IntN(c.Nodes-1)
	}
	f.Nodes = append(f.Nodes, rng.Perm(c.Nodes)[:count]...)
	one := func(words ...string) string {
		if word := words[rng.IntN(len(words))]; !leftOut(word) {
			return word
		}
		return ""
	}
	switch verb {
	case "crash", "kill", "leave":
		f.Word = one("", "moved", "recycled", "recycled")
	case "callbacks":
		f.By, f.Word = time.Duration(1+rng.IntN(3000))*time.Millisecond, one("", "", "blocked")
	case "writes":
		f.By, f.Share = time.Duration(rng.IntN(300))*time.Millisecond, float64(rng.IntN(10))/100
	case "rival", "seeds":
		f.Word = one("", "goodbye")
	case "forge", "lie":
		f.Share = float64(1 + rng.IntN(20))
	case "loss":
		f.Share = float64(rng.IntN(60)) / 100
	case "lossy":
		f.Share, f.Word = float64(20+rng.IntN(81))/100, one("", "in", "out", "udp")
	case "latency":
		f.By = time.Duration(rng.IntN(800)) * time.Millisecond
	case "meta":
		f.Lasts = 0
	}
	return f
}

// TestRandomClusters runs random cases through the public API, in virtual time.
func TestRandomClusters(t *testing.T) {
	testkit.Long(t)
	useDirectory()
	if *caseFlag != "" {
		c, err := parse(*caseFlag)
		if err != nil {
			t.Fatal(err)
		}
		r := inWorld(t, c, os.Stdout)
		if r.rule != "" {
			t.Errorf("rule %q: %s", r.rule, r.err)
		}
		t.Log("the case has the checksum", r.checksum)
		return
	}
	allowed := slices.Sorted(maps.Keys(verbs))
	if *verbsFlag != "" {
		allowed = strings.Split(*verbsFlag, ",")
	}
	allowed = slices.DeleteFunc(allowed, leftOut)
	if *withoutFlag != "" {
		t.Log("left out:", *withoutFlag)
	}
	var mu sync.Mutex
	var total result
	seeds := scenario.SeedsFor(*seedFlag, *minutesFlag, *runsFlag, 10)
	began := time.Now()
	seeds.Run(runtime.GOMAXPROCS(0), func(seed uint64) {
		c := randomCase(seed, allowed)
		r := inWorld(t, c, io.Discard)
		t.Log("seed", seed, "has the checksum", r.checksum)
		if *twiceFlag && testkit.Replays() && inWorld(t, c, io.Discard).checksum != r.checksum {
			t.Errorf("seed %d: the second run has another checksum", seed)
		}
		mu.Lock()
		total.agreed, total.longest = max(total.agreed, r.agreed), max(total.longest, r.longest)
		mu.Unlock()
		if r.rule == "" {
			return
		}
		seeds.Failed()
		t.Errorf("seed %d: rule %q: %s\n\n%s", seed, r.rule, r.err, explain(t, c, r))
	})
	t.Logf("%d cases, seeds %d to %d, in %.1f s: agreement within %v of the last fault; a member that was well was missing for %v at most",
		seeds.Begun(), seeds.First, seeds.First+seeds.Begun()-1, time.Since(began).Seconds(), total.agreed, total.longest)
}

// repeat returns the command that runs a case, with all logs.
func repeat(c *scenario.Case) string {
	return testkit.ReplayCommand("./internal/test/clustertest", "-run", "TestRandomClusters", "-v", "-cluster.case="+c.String())
}

// explain returns the smallest case that still violates the rule, and the end of its logs.
func explain(t *testing.T, c *scenario.Case, r result) string {
	end := time.Now().Add(time.Minute)
	small := c.Minimise(func(c *scenario.Case) bool {
		return time.Now().Before(end) && inWorld(t, c, io.Discard).rule == r.rule
	})
	var log lines
	again := inWorld(t, small, &log)
	if again.rule != r.rule {
		return "The smallest case did not fail again. To repeat the whole one:\n" + repeat(c)
	}
	last := log.text[max(0, len(log.text)-30):]
	return fmt.Sprintf("after minimising: %s\n\nthe last lines of all logs:\n%s\nTo repeat it:\n%s", again.err, strings.Join(last, ""), repeat(small))
}
