package serfvs

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// A member's link goes down just as it calls a method. The table has the time from the end of the outage until all know.
func TestShortOutage(t *testing.T) {
	const watched = 5 * time.Second
	calls := []struct {
		name  string
		call  func(caller *member)
		knows func(m, caller *member) bool
	}{
		{"tags", func(m *member) { m.library.SetTags(map[string]string{"v": "2"}) }, func(m, caller *member) bool { return m.view()[caller.name].tags["v"] == "2" }},
		{"event", func(m *member) { m.UserEvent("e", nil, false) }, func(m, _ *member) bool { return m.count("event e ") == 1 }},
		{"query", func(m *member) { m.ask(unanswered, nil, params{}) }, func(m, _ *member) bool { return m.count("query "+unanswered) == 1 }},
	}
	for _, lasts := range []time.Duration{20 * time.Millisecond, 400 * time.Millisecond, time.Second} {
		for _, k := range []*kind{ours, theirs} {
			run(t, func(c *cluster) {
				all := c.form(5, settings{noPushPull: true}, k)
				c.troubled.Store(true)
				for i, tt := range calls {
					c.network.Partition([]string{all[i].name})
					go tt.call(all[i])
					time.Sleep(lasts)
					c.network.Heal()
					ended := time.Now()
					for time.Since(ended) < watched && slices.ContainsFunc(all, func(m *member) bool { return !tt.knows(m, all[i]) }) {
						time.Sleep(10 * time.Millisecond)
					}
					result := fmt.Sprintf("%s, %s, outage of %v: %v, of %v at most", k.name, tt.name, lasts, time.Since(ended), watched)
					c.t.Log(result)
					if k == ours && time.Since(ended) > 2*time.Second {
						c.t.Error("too late:", result)
					}
					time.Sleep(spread)
				}
			})
		}
	}
}
