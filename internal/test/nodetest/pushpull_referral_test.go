package nodetest_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/test/nodetest"
)

func TestFailedReferralLeadsBackToTheSeed(t *testing.T) {
	for name, spoil := range map[string]func(w *nodetest.BusySeed){
		"the member has stopped": func(w *nodetest.BusySeed) { w.Member.Shutdown() },
		"its table lacks half of the members": func(w *nodetest.BusySeed) {
			for i := range 1100 {
				nodetest.Feed(w.Seed, nodetest.Alive(nodetest.CrowdMember(1000+i, 1)))
			}
		},
		"it suspects the seed": func(w *nodetest.BusySeed) {
			// A suspect message would start a probe of a random member. If that is the seed, it refutes before the join.
			nodetest.PartOf[driver.Driver](w.Member).Step(func(s *core.Core, _ time.Time) { s.Member("a").State = swim.Suspect })
		},
		"it has missed an update of the seed": func(w *nodetest.BusySeed) {
			w.Users[0].Meta = []byte("new")
			w.Seed.UpdateNode(time.Nanosecond) // without gossip it tells nobody
		},
		"it belongs to another cluster": func(w *nodetest.BusySeed) {
			nodetest.PartOf[driver.Driver](w.Member).Step(func(s *core.Core, _ time.Time) { s.Member("a").Port++ }) // with another a
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := nodetest.NewBusySeed(t)
				for range 5 {
					w.Join()
				}
				spoil(w)
				if _, _, log := w.Join(); !strings.Contains(log, "has referred this node to b, which has not sent a usable table") {
					t.Errorf("the log does not say that b, to which the seed referred, has sent no usable table:\n%s", log)
				}
			})
		})
	}
}

func TestReferralKeepsToNodeSelection(t *testing.T) {
	only := func(name string) func(*nodetest.BusySeed) {
		return func(w *nodetest.BusySeed) {
			nodetest.PartOf[driver.Driver](w.Seed).Step(func(s *core.Core, _ time.Time) { s.Select(swim.Selection{Pool: map[string]bool{name: true}}) })
		}
	}
	for name, tt := range map[string]struct {
		choose func(*nodetest.BusySeed)
		table  int // the seed's has 1007 members, and the member's 1002
	}{
		"the seed selects the member":  {only("b"), 1002},
		"the seed selects another one": {only("member-1"), 1007},
		"the new member selects":       {func(w *nodetest.BusySeed) { w.Selection = new(selectNone) }, 1007},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := nodetest.NewBusySeed(t)
			for range 5 {
				w.Join()
			}
			tt.choose(w)
			if own, _, _ := w.Join(); !slices.Contains(own, fmt.Sprint("NotifyMerge ", tt.table)) {
				t.Errorf("%s: %q, want a table of %d", name, own, tt.table)
			}
		})
	}
}

// selectNone is a NodeSelectionDelegate that selects no member.
type selectNone struct{}

func (selectNone) SelectNodes([]*memberlist.NodeState) ([]*memberlist.NodeState, *memberlist.NodeState) {
	return nil, nil
}
