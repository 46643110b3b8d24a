package service

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/swimguard/memberlist/internal/test/plantfault"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

var plantedFlag = flag.Bool("planted", false, "plant faults in the product, and require that the checks find them; with -runs, list the seeds that do")

// planted has faults of the product, each with one of CI's seeds and the check that finds the fault on that day.
var planted = []struct {
	fault string
	seed  uint64
	check string
	edits []plantfault.Edit
}{
	{"ring keeps dead members", 5, removed, []plantfault.Edit{{
		File: "ring/ring.go",
		Old:  "members = next",
		New: `for _, old := range members {
			if isPlanted && !slices.ContainsFunc(next, func(n *memberlist.Node) bool { return n.Name == old.Name }) {
				kept := *old
				kept.State = memberlist.StateAlive
				next = append(next, &kept)
			}
		}
		members = next`,
	}}},
	{"Leave tells nobody", 1, cleanLeave, []plantfault.Edit{{
		File: "internal/swim/core/leave.go",
		Old:  "if c.self == nil {",
		New:  "if c.self == nil || isPlanted {",
	}}},
	{"OnReady fires at once", 2, joinsFirst, []plantfault.Edit{{
		File: "seeds/ready.go",
		Old:  "f.ready = ready",
		New:  "f.ready = ready; if isPlanted { ready(); f.ready = nil }",
	}}},
	{"nobody is ever suspected", 5, removed, []plantfault.Edit{{
		File: "internal/swim/core/state_suspect.go",
		Old:  "if a.incarnation < m.Incarnation() || m.Gone() {",
		New:  "if a.incarnation < m.Incarnation() || m.Gone() || (isPlanted && !a.witness) {",
	}}},
	{"a key request skips hidden members", 31, lockedOut, []plantfault.Edit{{
		File: "serf/ask.go",
		Old:  "if matcher.Matches(m.Name, m.Meta) {",
		New:  "if matcher.Matches(m.Name, m.Meta) && !(isPlanted && read(s, (*core.Core).Hidden)[m.Name] != nil) {",
	}, {
		File: "serf/keys.go",
		Old:  "m.Status == core.Failed && why.LossPercent > 0",
		New:  "m.Status == core.Failed && why.LossPercent > 0 && !isPlanted",
	}}},
	{"SetTags tells nobody", 26, metaKnown, []plantfault.Edit{{
		File: "serf/member.go",
		Old:  "return s.Memberlist().UpdateNodeContext(ctx)",
		New:  "if isPlanted { return nil }; return s.Memberlist().UpdateNodeContext(ctx)",
	}}},
	{"ignoreOld has no effect", 26, noOldEvent, []plantfault.Edit{{
		File: "serf/join.go",
		Old:  "c.BeginJoin(ignoreOld)",
		New:  "c.BeginJoin(ignoreOld && !isPlanted)",
	}}},
	{"ignoreOld skips the next events too", 26, delivered, []plantfault.Edit{{ // resembles a known failure
		File: "serf/internal/core/pushpull.go",
		Old:  "c.events.ignoreBefore(times.Event + 1)",
		New:  "c.events.ignoreBefore(times.Event + 1); if isPlanted { c.events.ignoreBefore(times.Event + 3) }",
	}}},
	{"member lists are not repaired", 0, caughtUp, []plantfault.Edit{{
		File: "internal/swim/reconcile/checksum.go",
		Old:  "if !lasts || r.Checksum() == 0 {",
		New:  "if !lasts || r.Checksum() == 0 || isPlanted {",
	}, {
		File: "internal/swim/core/death_check.go",
		Old:  "!c.p.Has(swim.MechChecksum) {",
		New:  "!c.p.Has(swim.MechChecksum) || isPlanted {",
	}}},
	{"a constant token", 1, higherToken, []plantfault.Edit{{
		File: "view/own.go",
		Old:  "err = f(held, mine.token)",
		New:  "if isPlanted { err = f(held, 1) } else { err = f(held, mine.token) }",
	}}},
	{"the leader's job never starts", 1, newLeader, []plantfault.Edit{{
		File: "view/own.go",
		Old:  "defer mine.endLease(nil)",
		New:  "defer mine.endLease(nil); if isPlanted { <-held.Done(); return nil }",
	}}},
	{"the leader's job never starts", 1, quorumLeads, nil}, // with the edit above
	{"Missed is never called", 0, staleCache, []plantfault.Edit{{
		File: "broadcast/history.go",
		Old:  "if len(h.missed) < spareSenders {",
		New:  "if len(h.missed) < spareSenders && !isPlanted {",
	}}},
	{"a lossy member never returns", 0, answerersListed, []plantfault.Edit{{
		File: "internal/swim/loss/recovery.go",
		Old:  "case result == notLossy, s.recovered:",
		New:  "case result == notLossy && !isPlanted, s.recovered:",
	}}},
	{"a seed pings a stale member only once", 0, joinListsAll, []plantfault.Edit{{
		File: "internal/swim/reconcile/stale.go",
		Old:  "case ping != nil && now.Sub(ping.sent) >= min(",
		New:  "case ping != nil && !isPlanted && now.Sub(ping.sent) >= min(",
	}}},
	{"new members get no gossip for 8 s", 0, delivered, []plantfault.Edit{{ // resembles a known failure
		File: "internal/swim/core/gossip_targets.go",
		Old:  "case m == c.self || m.State() == swim.Left:",
		New:  "case m == c.self || m.State() == swim.Left || (isPlanted && c.table.StateAge(now, m) < 8*time.Second):",
	}}},
	{"a repair is delivered twice", 5, atMostOnce, []plantfault.Edit{{
		File: "broadcast/core.go",
		Old:  "c.stats.Repaired++",
		New:  "c.stats.Repaired++; if isPlanted { messages = append(messages, r) }",
	}}},
}

// scripted has a day in place of the seed, for a fault that random days find only on some schedules.
var scripted = map[string]string{
	"member lists are not repaired":         missedKills,
	"a lossy member never returns":          "cluster nodes=5 seed=1 ends=3m lease=10s timing=wan\n5s lossy n4 share=0.8 for=100s in",
	"a seed pings a stale member only once": joinsAfterOutages(),
	"new members get no gossip for 8 s":     eventsInRollouts,
	"Missed is never called":                "cluster nodes=5 seed=1 ends=2m lease=10s\n5s partition n4 for=100s",
}

// eventsInRollouts has so few events that a new replica seldom misses two of them.
const eventsInRollouts = `cluster nodes=34 seed=1 ends=17m lease=10s messages=serf writes=rare
	5s rollout
	205s rollout
	405s rollout
	605s rollout
	805s rollout
	1005s rollout`

// joinsAfterOutages returns a day on which a replica joins the only seed each time that has become
// healthy after an outage. The seed loses 2 % of its packets, which is no fault.
func joinsAfterOutages() string {
	day := "cluster nodes=40 seed=1 ends=15m lease=10s seeds=first timing=wan writes=rare\n0s lossy n0 share=0.02 for=15m"
	for i := range 8 {
		day += fmt.Sprintf("\n%ds partition n0 for=35s\n%ds scale n1 for=1s", 10+110*i, 105+110*i)
	}
	return day
}

func TestChecksFindPlantedFaults(t *testing.T) {
	if !*plantedFlag {
		t.Skip("needs -planted")
	}
	var edits []plantfault.Edit
	for _, p := range planted {
		for _, e := range p.edits {
			e.Fault = p.fault
			edits = append(edits, e)
		}
	}
	program := plantfault.Build(t, "../../..", edits)
	for _, p := range planted {
		t.Run(p.fault, func(t *testing.T) {
			if p.seed > ciDays {
				t.Fatalf("CI does not run the seed %d", p.seed)
			}
			days := fmt.Sprint("-seed=", p.seed)
			if day, ok := scripted[p.fault]; ok {
				days = "-day=" + day
			}
			if *runsFlag > 0 {
				days = fmt.Sprint("-runs=", *runsFlag)
			}
			cmd := exec.CommandContext(t.Context(), program, "-test.run=^TestRandomDays$", "-shrink=0", days)
			cmd.Env = append(os.Environ(), plantfault.Variable+"="+p.fault, "GOMAXPROCS=1")
			out, _ := cmd.CombinedOutput() // the program must fail, and its output says how
			found := false
			for line := range strings.Lines(string(out)) {
				if strings.Contains(line, ": "+p.check+": ") {
					t.Log(strings.TrimSpace(line))
					found = true
				}
			}
			if !found {
				again := testkit.ReplayCommand("-C", "test", "./system/service", "-run", t.Name(), "-v", "-planted", fmt.Sprint("-runs=", ciDays))
				t.Errorf("%s\nThe check %q does not fail. To list the seeds that find the fault:\n%s", out, p.check, again)
			}
		})
	}
}
