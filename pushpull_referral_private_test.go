package memberlist

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/wire"
)

// busySeed is a seed with more than 1,000 members. Only one has been a member long enough to take referrals.
type busySeed struct {
	t            *testing.T
	network      MockNetwork
	seed, member *Memberlist
	users        [2]userDelegate
	newcomers    int
	selection    NodeSelectionDelegate // of the next newcomers
}

func newBusySeed(t *testing.T) *busySeed {
	w := &busySeed{t: t}
	nodes := group(t, &w.network, 2, func(i int, c *Config) {
		quiet(c)
		w.users[i].state = []byte{byte(i)}
		c.ProbeInterval, c.Delegate, c.Merge = time.Minute, &w.users[i], &w.users[i]
	})
	w.seed, w.member = nodes[0], nodes[1]
	time.Sleep(time.Minute)
	for i := range 1000 {
		w.seed.feed(crowdMember(i, 1))
		w.member.feed(crowdMember(i, 1))
	}
	return w
}

// join starts a newcomer. It returns the calls of the newcomer's delegates and of the seed's, and the newcomer's log.
func (w *busySeed) join() (own, seeds []string, log string) {
	w.t.Helper()
	w.newcomers++
	c, user, lines := testConfig(&w.network, fmt.Sprint("new-", w.newcomers)), &userDelegate{state: []byte{9}}, new(logLines)
	quiet(c)
	c.Delegate, c.Merge, c.Logger, c.LogOutput = user, user, nil, lines
	c.NodeSelection = w.selection
	w.users[0].take()
	m := start(w.t, c)
	join(w.t, m, w.seed)
	if seed := find(m, w.seed.name); m.NumMembers() < 1003 || seed == nil || !bytes.Equal(seed.Meta, w.seed.LocalNode().Meta) {
		w.t.Errorf("%s has %d members, and the seed as %#v", m.name, m.NumMembers(), seed)
	}
	if synctest.Wait(); find(w.seed, m.name) == nil || find(w.member, m.name) != nil {
		w.t.Errorf("%s has not joined the seed, or has joined the member", m.name)
	}
	return user.take(), w.users[0].take(), lines.text()
}

func TestFailedReferralLeadsBackToTheSeed(t *testing.T) {
	for name, spoil := range map[string]func(w *busySeed){
		"the member has stopped": func(w *busySeed) { w.member.Shutdown() },
		"its table lacks half of the members": func(w *busySeed) {
			for i := range 1100 {
				w.seed.feed(crowdMember(1000+i, 1))
			}
		},
		"it suspects the seed": func(w *busySeed) {
			w.member.feed(&swim.Message{Type: wire.TypeSuspect, Suspect: wire.Suspect{Node: []byte("a"), Incarnation: 9, From: []byte("member-1")}})
		},
		"it has missed an update of the seed": func(w *busySeed) {
			w.users[0].meta = []byte("new")
			w.seed.UpdateNode(time.Nanosecond) // without gossip it tells nobody
		},
		"it belongs to another cluster": func(w *busySeed) {
			w.member.step(func(s *core.Core, _ time.Time) { s.Member("a").Port++ }) // with another a
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newBusySeed(t)
				for range 5 {
					w.join()
				}
				spoil(w)
				if _, _, log := w.join(); !strings.Contains(log, "has referred this node to b, which has not sent a usable table") {
					t.Error(log)
				}
			})
		})
	}
}

func TestReferralKeepsToNodeSelection(t *testing.T) {
	only := func(name string) func(*busySeed) {
		return func(w *busySeed) {
			w.seed.step(func(s *core.Core, _ time.Time) { s.Select(swim.Selection{Pool: map[string]bool{name: true}}) })
		}
	}
	for name, tt := range map[string]struct {
		choose func(*busySeed)
		table  int // the seed's has 1007 members, and the member's 1002
	}{
		"the seed selects the member":  {only("b"), 1002},
		"the seed selects another one": {only("member-1"), 1007},
		"the newcomer selects":         {func(w *busySeed) { w.selection = new(selectOne) }, 1007},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newBusySeed(t)
			for range 5 {
				w.join()
			}
			tt.choose(w)
			if own, _, _ := w.join(); !slices.Contains(own, fmt.Sprint("NotifyMerge ", tt.table)) {
				t.Errorf("%s: %q, want a table of %d", name, own, tt.table)
			}
		})
	}
}
