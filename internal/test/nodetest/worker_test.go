package nodetest

import (
	"fmt"
	"io"
	"log"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// onEvent is an EventDelegate that treats all events alike.
type onEvent func(n *memberlist.Node)

func (f onEvent) NotifyJoin(n *memberlist.Node)   { f(n) }
func (f onEvent) NotifyLeave(n *memberlist.Node)  { f(n) }
func (f onEvent) NotifyUpdate(n *memberlist.Node) { f(n) }

// startWith starts the quiet node a, which calls f for each event after its own join.
func startWith(t *testing.T, f onEvent) *memberlist.Memberlist {
	c := MockConfig(new(memberlist.MockNetwork), "a")
	Quiet(c)
	created := false
	c.Delegate = new(UserDelegate)
	c.Events = onEvent(func(n *memberlist.Node) {
		if created {
			f(n)
		}
		created = true
	})
	return Start(t, c)
}

// Goroutines run in parallel in a bubble too, so the first two callbacks race with the worker.
func TestWokenWorkerSeesTheChange(t *testing.T) {
	testkit.Slow(t)
	logger := log.New(struct{ io.Writer }{io.Discard}, "", log.LstdFlags|log.Lshortfile)
	for name, afterwards := range map[string]func(){
		"returns":   func() {},
		"logs":      func() { logger.Print("the members have changed") },
		"takes 1ms": func() { time.Sleep(time.Millisecond) },
		"takes 1s":  func() { time.Sleep(time.Second) },
	} {
		synctest.Test(t, func(t *testing.T) {
			wake := make(chan *memberlist.Node)
			a := startWith(t, func(n *memberlist.Node) {
				wake <- n
				afterwards()
			})
			stale := 0
			for i := range uint32(100) {
				b := Friend
				b.Incarnation = 2*i + 1
				updated := b
				updated.Incarnation, updated.Meta = 2*i+2, []byte("new")
				for _, step := range []func(){
					func() { Feed(a, Alive(b)) },
					func() { Feed(a, Alive(updated)) },
					func() { Tell(a, wire.Dead{Incarnation: updated.Incarnation, Node: b.Node, From: b.Node}) },
				} {
					step()
					want, count := <-wake, 2
					if want.State == memberlist.StateLeft {
						want, count = nil, 1
					}
					if i%2 == 0 && a.NumMembers() != count || Find(a, "friend") != want {
						stale++
					}
				}
			}
			if stale > 0 {
				t.Errorf("the callback %s: %d of 300 lists were stale", name, stale)
			}
			time.Sleep(time.Minute)
		})
	}
}

func TestGoroutineOfACallbackSeesTheChangeOfThisNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var a *memberlist.Memberlist
		var inside, outside []byte
		a = startWith(t, func(*memberlist.Node) {
			var reader sync.WaitGroup
			reader.Go(func() { outside = a.LocalNode().Meta })
			reader.Wait()
			inside = a.LocalNode().Meta
		})
		ConfigOf(a).Delegate.(*UserDelegate).SetMeta("new")
		if err := a.UpdateNode(0); err != nil || string(outside) != "new" || len(inside) != 0 {
			t.Errorf("the callback saw %q, its goroutine %q; %v", inside, outside, err)
		}
	})
}

// The worker reads the list while the next callback waits for the worker.
func TestBlockedCallbacksDelayReadersOncePerBurst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		wake := make(chan *memberlist.Node)
		a := startWith(t, func(n *memberlist.Node) { wake <- n })
		for burst, want := range []time.Duration{1000, 100, 0, 0, 1000} {
			time.Sleep(25 * time.Second)
			for i := range 20 {
				Feed(a, Alive(CrowdMember(20*burst+i, 1)))
			}
			began := time.Now()
			for range 20 {
				n := <-wake
				synctest.Wait()
				if Find(a, n.Name) == nil || a.NumMembers() != len(a.Members()) {
					t.Fatalf("after the join of %s: %d members, %v", n, a.NumMembers(), a.Members())
				}
			}
			if took := time.Since(began); took != want*time.Millisecond {
				t.Errorf("burst %d took %v", burst, took)
			}
		}
	})
}

func TestReaderMayHoldALockThatTheCallbackNeeds(t *testing.T) {
	run := func(t *testing.T) {
		var mu sync.Mutex
		entered := make(chan struct{})
		a := startWith(t, func(*memberlist.Node) {
			close(entered)
			mu.Lock()
			defer mu.Unlock()
		})
		mu.Lock()
		defer mu.Unlock()
		Feed(a, Alive(Friend))
		<-entered
		if n := a.NumMembers(); n != 2 {
			t.Errorf("%d members", n)
		}
	}
	t.Run("real clock", run)
	synctest.Test(t, run)
}

// countingAcks is a PingDelegate that reads the list from the bottom of a deep stack.
type countingAcks struct {
	memberlist.NopDelegate
	list   *memberlist.Memberlist
	counts []int
}

func (d *countingAcks) AckPayload() []byte {
	d.count(200)
	return nil
}

func (d *countingAcks) count(depth int) {
	if depth > 0 {
		d.count(depth - 1)
		return
	}
	d.counts = append(d.counts, d.list.NumMembers(), len(d.list.Members()))
}

func TestDelegatesDoNotWaitForACallback(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := TapConfig("a")
		d := new(countingAcks)
		c.Ping = d
		c.Events = JoinFunc(func(*memberlist.Node) { time.Sleep(time.Second) })
		d.list = Start(t, c)
		Befriend(d.list)
		Deliver(d.list, PingPacket("a", 1))
		if !slices.Equal(d.counts, []int{1, 1}) {
			t.Errorf("before any time has passed, AckPayload has counted %v", d.counts)
		}
		time.Sleep(time.Minute)
	})
}

func TestRefutationIsAnUpdateIfAWorkerMayHaveDroppedTheSuspect(t *testing.T) {
	// e: an event; r: the program reads the list; w: ten seconds pass; s: the suspicion begins; b: a callback blocks.
	for steps, update := range map[string]bool{
		"ser":   true,  // the worker runs during the suspicion
		"ewsr":  true,  // it runs long after its event
		"ersr":  true,  // another goroutine reads before it
		"serb":  true,  // the refutation waits in the queue
		"sr":    false, // the program polls
		"erwsr": false, // the worker has run long before
		"se":    false, // the program keeps a map
	} {
		synctest.Test(t, func(t *testing.T) {
			var told []string
			a := startWith(t, func(n *memberlist.Node) {
				if n.Name == "friend" {
					told = append(told, fmt.Sprint(n.State))
				}
				time.Sleep(time.Millisecond)
			})
			Befriend(a)
			subscribed := Follow(t.Context(), a)
			a.Members()
			time.Sleep(time.Minute)
			for i, step := range steps {
				time.Sleep(10 * time.Millisecond)
				switch step {
				case 'e', 'b':
					Tell(a, CrowdMember(i, 1))
				case 'r':
					a.Members()
				case 'w':
					time.Sleep(10 * time.Second)
				case 's':
					Tell(a, wire.Suspect{Incarnation: 1, Node: Friend.Node, From: []byte("accuser")})
				}
			}
			refutation := Friend
			refutation.Incarnation++
			Tell(a, refutation)
			time.Sleep(time.Second)
			synctest.Wait()
			want := []string{"alive"}
			if update {
				want = append(want, "alive")
			}
			if !slices.Equal(told, want) || slices.Contains(*subscribed, "=friend") != update || Find(a, "friend").State != memberlist.StateAlive {
				t.Errorf("%s: the callbacks got %q, the subscription %q", steps, told, *subscribed)
			}
		})
	}
}

// Behind a long queue of events, the join and the suspicion are merged into one event.
func TestCallbacksSeeASuspectAsAliveWithHideSuspicions(t *testing.T) {
	for hide, want := range map[bool]memberlist.NodeStateType{false: memberlist.StateSuspect, true: memberlist.StateAlive} {
		synctest.Test(t, func(t *testing.T) {
			var told []memberlist.NodeStateType
			a := startWith(t, func(n *memberlist.Node) {
				if n.Name == "friend" {
					told = append(told, n.State)
				}
				time.Sleep(time.Microsecond)
			})
			ConfigOf(a).HideSuspicions = hide
			for i := range 1100 {
				Feed(a, Alive(CrowdMember(i, 1)))
			}
			Feed(a, Alive(Friend))
			Tell(a, wire.Suspect{Incarnation: 1, Node: Friend.Node, From: []byte("accuser")})
			time.Sleep(time.Second)
			synctest.Wait()
			if !slices.Equal(told, []memberlist.NodeStateType{want}) {
				t.Errorf("HideSuspicions %v: the callbacks got %v", hide, told)
			}
		})
	}
}
