package nodetest

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
)

// X12: round trip times do not wait in the queue of events if no PingDelegate is set.
func TestNothingWaitsThatNobodyWants(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		a, _ := Pair(t, func(i int, c *memberlist.Config) {
			if i == 0 {
				c.Events = JoinFunc(func(n *memberlist.Node) {
					if n.Name == "b" {
						<-release
					}
				})
			}
		})
		time.Sleep(time.Minute) // a probes b once a second
		if n := a.Status().EventBacklog; n != 0 {
			t.Errorf("%d notices wait, although Config.Ping is nil", n)
		}
		close(release)
	})
}

// A ConflictDelegate or PingDelegate that blocks does not hold up Members.
func TestMembersChangeWhileAnotherDelegateBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		var network memberlist.MockNetwork
		c := MockConfig(&network, "a")
		c.Ping = pongFunc(func() { <-release })
		a := Start(t, c)
		Join(t, Start(t, MockConfig(&network, "b")), a)
		time.Sleep(10 * time.Second) // a is inside NotifyPingComplete
		Join(t, Start(t, MockConfig(&network, "c")), a)
		time.Sleep(time.Second)
		if n := a.NumMembers(); n != 3 || a.Status().EventBacklog == 0 {
			t.Errorf("%d members, %d notices wait", n, a.Status().EventBacklog)
		}
		close(release)
	})
}

type pongFunc func()

func (f pongFunc) AckPayload() []byte { return nil }

func (f pongFunc) NotifyPingComplete(*memberlist.Node, time.Duration, []byte) { f() }

// X13: Members shows a change before its event is in the channel. Programs rely on this when they
// rebuild a hash ring from Members at each event.
func TestMembersAreNeverBehindAChannel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		events := make(chan memberlist.NodeEvent)
		var network memberlist.MockNetwork
		c := MockConfig(&network, "a")
		c.Events = struct {
			*memberlist.ChannelEventDelegate
		}{&memberlist.ChannelEventDelegate{Ch: events}} // programs embed it, to add a VerdictDelegate for example
		ready := make(chan *memberlist.Memberlist, 1)
		seen := make(chan string, 10)
		go func() {
			var m *memberlist.Memberlist
			for e := range events {
				if m == nil {
					m = <-ready // Create returns after the first event
				}
				if listed := Find(m, e.Node.Name) != nil; listed != (e.Event != memberlist.NodeLeave) {
					t.Errorf("event %v of %s, in Members: %v", e.Event, e.Node, listed)
				}
				seen <- e.Node.Name
			}
		}()
		a := Start(t, c)
		ready <- a
		b := Start(t, MockConfig(&network, "b"))
		Join(t, b, a)
		time.Sleep(time.Second) // otherwise b may have left Members before its join is read
		b.Leave(0)
		time.Sleep(time.Second)
		if len(seen) != 3 {
			t.Errorf("%d events", len(seen))
		}
		a.Shutdown()
		close(events)
	})
}

// R79 (ml#306): the race detector checks that programs and the protocol share no memory.
func TestMembersCanBeReadWhileTheyChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network memberlist.MockNetwork
		delegates := make([]*UserDelegate, 4)
		nodes := Group(t, &network, len(delegates), func(i int, c *memberlist.Config) {
			delegates[i] = &UserDelegate{Meta: []byte{0}}
			c.Delegate, c.Events = delegates[i], delegates[i]
		})
		stop := make(chan struct{})
		read := func(n *memberlist.Node) string { return fmt.Sprint(n.Name, n.Address(), n.State, n.Meta, n.PMax) }
		var readers sync.WaitGroup
		for range 2 {
			readers.Go(func() {
				for {
					select {
					case <-stop:
						return
					default:
					}
					for _, n := range nodes[0].Members() {
						read(n)
					}
					read(nodes[0].LocalNode())
					nodes[0].NumMembers()
					time.Sleep(time.Millisecond)
				}
			})
		}
		for i := range 50 {
			delegates[i%3].SetMeta(string(rune(i)))
			nodes[i%3].UpdateNode(time.Second)
			accuse(nodes[1], nodes[0], 1)
			if i == 25 {
				nodes[3].Shutdown()
			}
			time.Sleep(100 * time.Millisecond)
		}
		close(stop)
		readers.Wait()
	})
}

func TestSubscriptionBeginsWithTheMembersAndMissesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network memberlist.MockNetwork
		a := Start(t, MockConfig(&network, "a"))
		early := Follow(t.Context(), a)
		d := &UserDelegate{}
		cb := MockConfig(&network, "b")
		cb.Delegate = d
		b := Start(t, cb)
		Join(t, b, a)
		synctest.Wait()
		late := Follow(t.Context(), a)
		d.SetMeta("new")
		b.UpdateNode(time.Minute)
		b.Leave(time.Minute)
		time.Sleep(time.Minute) // until a accepts the leave message
		a.Leave(time.Minute)
		a.Shutdown()
		synctest.Wait()
		slices.Sort((*late)[:2])
		for got, want := range map[*[]string][]string{
			early: {"a", "+b", "=b", "-b", "-a", memberlist.ErrShutdown.Error()},
			late:  {"a", "b", "=b", "-b", "-a", memberlist.ErrShutdown.Error()},
		} {
			if !slices.Equal(*got, want) {
				t.Errorf("got %q, expected %q", *got, want)
			}
		}
		got := Follow(t.Context(), a)
		synctest.Wait()
		if want := []string{memberlist.ErrShutdown.Error()}; !slices.Equal(*got, want) {
			t.Errorf("after Shutdown: got %q, expected %q", *got, want)
		}
	})
}
