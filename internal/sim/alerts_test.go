//go:build !race

package sim

import (
	"regexp"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

// Each case has raised wrong alerts in the past. Its steps are five minutes apart. In want, + is a trouble and - a recovery.
func TestMapAlerts(t *testing.T) {
	testkit.Long(t)
	type steps = []func(m *mapped)
	crash := func(nodes ...int) func(*mapped) {
		return func(m *mapped) {
			for _, i := range nodes {
				m.crash(m.Nodes[i])
			}
		}
	}
	lossy := func(i int, share float64) func(*mapped) {
		return func(m *mapped) { m.bothWays([]int{i}, nil, m.lose(share)) }
	}
	noUDP := func(m *mapped) func(a, b int) {
		link := LocalLink
		link.NoPackets = true
		return func(a, b int) { m.Net.SetLink(a, b, &link) }
	}
	slow := func(m *mapped) { m.bothWays([]int{1}, nil, m.delay(15*time.Millisecond)) }
	anHour := func(m *mapped) { m.Run(time.Hour) }
	watch := func(m *mapped) {
		for _, n := range m.Nodes {
			m.watch(n, m.Nodes[1])
		}
	}
	for name, tt := range map[string]struct {
		nodes, racks int
		steps        steps
		want         string
	}{
		"dead for an hour":         {5, 1, steps{crash(1), anHour}, `\+host n1 does not answer.*`},
		"a rack dies host by host": {8, 4, steps{crash(1), crash(5)}, `\+host n1 does not answer.*\n\+group r1 does not answer.*`},
		"lossy, then dead":         {12, 3, steps{lossy(1, 0.3), crash(1)}, `\+host n1 loses.*\n\+host n1 does not answer`},
		"one more of many":         {24, 1, steps{crash(1, 2, 3, 4, 5, 6, 7, 8, 9), crash(10)}, `\+9 hosts.*\n\+10 hosts.*`},
		"mild loss among few":      {5, 1, steps{lossy(1, 0.1), anHour}, `\+host n1 loses.*`},
		"slow in a small rack":     {12, 3, steps{slow}, `\+host n1 is slow.*`},
		"slow in its own rack":     {12, 12, steps{slow, anHour}, `\+host n1 is slow.*`},
		"no UDP to the collector": {12, 3, steps{func(m *mapped) { m.bothWays([]int{0}, nil, noUDP(m)) }, crash(1)},
			`\+this node \(n0\) loses 100%.*\n\+host n1 does not answer.*`},
		"a death behind a cut": {12, 3, steps{func(m *mapped) { m.bothWays(m.rack(0), m.rack(1), noUDP(m)) }, crash(1)},
			`\+the link between r0 and r1.*\n\+host n1 does not answer.*`},
		"a watched member": {8, 1, steps{watch, func(m *mapped) { m.oneWay([]int{1}, nil, m.lose(0.8)) }},
			`\+host n1 loses \d+% of pings; (packets from n1 to the others|the direction is not known).*`},
	} {
		m := newMapped(tt.nodes, tt.racks, 1, 0)
		m.collect(5 * time.Second)
		m.Run(5 * time.Minute)
		for _, step := range tt.steps {
			step(m)
			m.Run(5 * time.Minute)
		}
		got := ""
		for _, a := range m.alerts {
			got += map[bool]string{false: "+", true: "-"}[a.Recovered] + a.Text + "\n"
		}
		if !regexp.MustCompile(`^` + tt.want + `\n$`).MatchString(got) {
			t.Errorf("%s: the alerts are\n%swant a match for\n%s", name, got, tt.want)
		}
	}
}

func TestMapCallsNoDistantHostSlow(t *testing.T) {
	m := newMapped(10, 1, 1, 0)
	m.bothWays([]int{1}, nil, m.delay(20*time.Millisecond))
	m.collect(5 * time.Second)
	m.Run(10 * time.Minute)
	if len(m.alerts) > 0 {
		t.Errorf("alerts = %v, want none for a host that was always distant", m.alerts)
	}
}
