package seeds

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
)

// store is a shared state that is either empty or full.
type store struct {
	memberlist.NopDelegate
	full      atomic.Bool
	readTime  time.Duration // of LocalState in a join
	mergeTime time.Duration
}

func (s *store) LocalState(join bool) []byte {
	if !s.full.Load() {
		return nil
	}
	if join {
		time.Sleep(s.readTime)
	}
	return []byte("state")
}

func (s *store) MergeRemoteState(state []byte, _ bool) {
	if len(state) > 0 {
		time.Sleep(s.mergeTime)
		s.full.Store(true)
	}
}

// startWith starts a node that shares s. The test waits for its last callbacks.
func (w *world) startWith(i int, s *store, changes ...func(*memberlist.Config)) *memberlist.Memberlist {
	w.t.Cleanup(func() { time.Sleep(s.readTime + s.mergeTime) })
	return w.start(i, append(changes, func(c *memberlist.Config) { c.Delegate = s })...)
}

func fullStore() *store {
	s := new(store)
	s.full.Store(true)
	return s
}

// expectReadyWithState polls Ready, which must pass as soon as s is full and no sooner.
func (w *world) expectReadyWithState(list *memberlist.Memberlist, s *store) {
	w.t.Helper()
	began := time.Now()
	for !s.full.Load() && time.Since(began) < time.Minute {
		if Ready(list) == nil && !s.full.Load() {
			w.t.Fatalf("Ready passes after %v with an empty store, want an error", time.Since(began))
		}
		time.Sleep(10 * time.Millisecond)
	}
	w.expectReady(time.Millisecond, list, "")
}

func TestReadyWaitsForTheFirstState(t *testing.T) {
	for name, join := range map[string]func(w *world, list *memberlist.Memberlist, startSeed func() *memberlist.Memberlist){
		"Follow": func(w *world, list *memberlist.Memberlist, startSeed func() *memberlist.Memberlist) {
			startSeed()
			w.follow(list, fixed(addressOf(0), addressOf(1)))
		},
		"a retry of Join": func(_ *world, list *memberlist.Memberlist, startSeed func() *memberlist.Memberlist) {
			list.Join(addresses(1, 2))
			startSeed()
		},
		"the Join of another node": func(_ *world, _ *memberlist.Memberlist, startSeed func() *memberlist.Memberlist) {
			startSeed().Join(addresses(0, 1))
		},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				s := &store{mergeTime: 3 * time.Second}
				list := w.startWith(0, s)
				join(w, list, func() *memberlist.Memberlist { return w.startWith(1, fullStore()) })
				w.expectReadyWithState(list, s)
			})
		})
	}
}

// The members still list the address, so they may send their lists before the join brings a state.
func TestReadyWaitsForTheStateAfterAQuickRestart(t *testing.T) {
	for _, members := range []int{2, 3, 5, 12} {
		inWorld(t, func(w *world) {
			for i := 1; i < members; i++ {
				s := fullStore()
				s.readTime = 4 * time.Second
				w.startWith(i, s).Join(addresses(1, 2))
			}
			crashed := w.start(0)
			crashed.Join(addresses(1, 2))
			time.Sleep(time.Minute)
			crashed.Shutdown()

			s := new(store)
			list := w.startWith(0, s)
			w.follow(list, fixed(addresses(0, 2)...))
			w.expectReadyWithState(list, s)
		})
	}
}

func TestOnReadyWaitsForAStateThatAnotherNodeBrings(t *testing.T) {
	inWorld(t, func(w *world) {
		s := &store{mergeTime: 5 * time.Second}
		list := w.startWith(0, s)
		w.startWith(1, fullStore()).Join(addresses(0, 1))
		var calls atomic.Int32
		w.follow(list, fixed(addressOf(1)), OnReady(func() { calls.Add(1) }))
		time.Sleep(4 * time.Second)
		if n := calls.Load(); n != 0 {
			t.Errorf("OnReady was called %d times during the merge, want 0", n)
		}
		time.Sleep(time.Second + shortInterval)
		if n := calls.Load(); n != 1 {
			t.Errorf("OnReady was called %d times within a round of the merge, want 1", n)
		}
	})
}

func TestReadyIgnoresLaterMerges(t *testing.T) {
	inWorld(t, func(w *world) {
		w.startWith(1, fullStore(), func(c *memberlist.Config) { c.PushPullInterval = time.Second })
		list := w.startWith(0, &store{mergeTime: 10 * time.Second}) // so some merge always runs
		list.Join(addresses(1, 2))
		w.expectReady(time.Minute, list, "")
	})
}

func TestFirstMemberWithAStateIsReadyAtOnce(t *testing.T) {
	inWorld(t, func(w *world) {
		list := w.startWith(0, fullStore())
		w.follow(list, fixed(addressOf(0)))
		w.expectReady(time.Second, list, "")
	})
}
