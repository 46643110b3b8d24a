package clustertest

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// stateCounter counts the user states that arrive outside of joins.
type stateCounter struct {
	memberlist.NopDelegate
	merged atomic.Int32
}

func (s *stateCounter) LocalState(bool) []byte { return []byte("state") }

func (s *stateCounter) MergeRemoteState(_ []byte, join bool) {
	if !join {
		s.merged.Add(1)
	}
}

// Joins cause further push/pulls: a second one, those after updates from non-members, and with
// identities those of a mass join. As with v0.7.0, the user state travels only in the join itself,
// and then once in a PushPullInterval.
func TestUserStateTravelsNoMoreOftenThanInTheOriginal(t *testing.T) {
	testkit.Long(t)
	testkit.Heavy(t)
	for name, test := range map[string]struct {
		members int
		pause   time.Duration // between two regular rounds
		edit    func(*memberlist.Config)
	}{
		"two members":     {2, 30 * time.Second, func(*memberlist.Config) {}},
		"compared tables": {40, time.Minute, func(*memberlist.Config) {}},
		"identities":      {24, 30 * time.Second, firstUse.edit},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var states stateCounter
				c := newCluster(t, 1, func(conf *memberlist.Config) { test.edit(conf); conf.Delegate = &states })
				for i := range test.members {
					c.start(memberName(i), c.network.Transport(memberName(i)))
				}
				time.Sleep(25 * time.Second)
				if n := states.merged.Load(); n > 0 {
					t.Errorf("%d user states within 25 s of the joins", n)
				}
				time.Sleep(test.pause - 15*time.Second)
				if n := int(states.merged.Load()); n < 2*test.members {
					t.Errorf("%d user states within %v of the joins, want two for each of %d members", n, test.pause+10*time.Second, test.members)
				}
			})
		})
	}
}
