package ring

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestWhoHasRelapsed(t *testing.T) {
	for lists, want := range map[string]string{ // 4 s apart
		"abC abC abc":                     "abc",
		"abC abc abC abC abc":             "ab",
		"abC abc abc abc abC abc":         "abc",
		"abC abc abC abc abc abc":         "ab",
		"abC abc abC abc abc abc abc":     "abc",
		"abC abc abC abc abc abc abC abc": "abc",
		"abC abc abC ab abc":              "abc",
		"abCd abcd abCD abcd":             "abcd",
		"A a A a":                         "a",
	} {
		var recent suspicions
		var got string
		for i, list := range strings.Fields(lists) {
			members := nodes(list)
			for _, m := range members {
				m.Name = strings.ToLower(m.Name)
			}
			recent = recent.after(time.Unix(4*int64(i), 0), members)
			got = letters(recent.withoutRelapsed(Options{}.choose(members), len(list)))
		}
		if got != want {
			t.Errorf("%s: %q, want %q", lists, got, want)
		}
	}
}

func TestQuickRefutationsAreNoRelapse(t *testing.T) {
	var recent suspicions
	for i, list := range strings.Fields("A a A a A a") {
		members := nodes(list)
		members[0].Name = "a"
		recent = recent.after(time.UnixMilli(300*int64(i)), members)
	}
	if s := recent["a"]; s.count != 3 || s.relapsed() {
		t.Errorf("count = %d, relapsed = %v; want 3, false", s.count, s.relapsed())
	}
}

// stutter stops "0" for 3 s and runs it for 0.2 s in turn, for two minutes. It returns the share of that time for
// which the other rings avoid "0".
func (c *cluster) stutter() float64 {
	const ticks = 38 * 32
	avoided := 0
	for tick := range ticks {
		switch tick % 32 {
		case 0:
			c.network.Pause("0")
		case 30:
			c.network.Resume("0")
		}
		time.Sleep(100 * time.Millisecond)
		for _, r := range c.rings[1:] {
			if r.Snapshot().members[0].Name != "0" {
				avoided++
			}
		}
	}
	return float64(avoided) / float64(ticks*len(c.rings[1:]))
}

func TestMemberThatKeepsPausingIsAvoided(t *testing.T) {
	run(t, 8, Options{}, func(c *cluster) {
		if share := c.stutter(); share < 0.9 || len(c.events.All()) > 0 {
			c.Errorf("avoided for %.2f of the time; events: %v", share, c.events.All())
		}
		if back := c.untilOthersHave(8); back > quietTime+time.Second {
			c.Errorf("its keys are back after %v", back)
		}
	})
}

func TestKeepSuspectsMovesNoKeyInRepeatedPauses(t *testing.T) {
	run(t, 8, Options{KeepSuspects: true}, func(c *cluster) {
		if share := c.stutter(); share > 0 {
			c.Errorf("avoided for %.2f of the time", share)
		}
	})
}

// TestRepeatedPausesTable prints for how long the rings avoid a member that keeps pausing.
func TestRepeatedPausesTable(t *testing.T) {
	if *runs == 0 {
		t.Skip("needs -runs")
	}
	for _, members := range []int{8, 128} {
		for range *runs {
			run(t, members, Options{}, func(c *cluster) {
				share := c.stutter()
				fmt.Printf("%d members: avoided for %.1f %% of the time, %d events\n", members, 100*share, len(c.events.All()))
				if share < 0.9 {
					c.Errorf("%d members: the stuttering member is avoided for %.1f %% of the time, want at least 90 %%", members, 100*share)
				}
			})
		}
	}
}
