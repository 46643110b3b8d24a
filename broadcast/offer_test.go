package broadcast

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

// These tests cover "Broadcasts from an isolated node" in docs/protocol.md.

// isolate lets m0 and the others declare each other dead. Then UDP works with that loss, but a join does not.
func (c *cluster) isolate(loss float64) *member {
	c.lose("m0", 1, 1)
	time.Sleep(3 * time.Minute)
	c.onlyUDP(loss)
	c.expectAlone(c.members[0])
	return c.members[0]
}

func (c *cluster) onlyUDP(loss float64) {
	faults := memberlisttest.Faults{Latency: link.Latency, Loss: loss, BlockStreams: true}
	c.SetLink(memberlisttest.Any, "m0", faults)
	c.SetLink("m0", memberlisttest.Any, faults)
}

func (c *cluster) expectAlone(m *member) {
	c.t.Helper()
	if running := m.Memberlist().RunningMembers(); len(running) != 1 {
		c.t.Fatalf("%s has the members %v", m.name(), running)
	}
}

func TestLossyNodeThatIsAloneFlushesNoHealthyMember(t *testing.T) {
	for _, size := range []int{2, 3} {
		inCluster(t, size, func(c *cluster) {
			m := c.isolate(0.7)
			sent := c.traffic(40*time.Second, m)
			time.Sleep(2 * time.Minute) // the offers end
			sent = append(sent, c.traffic(20*time.Millisecond, m)...)
			time.Sleep(30 * time.Second)
			c.expectAlone(m)
			c.expectAll(sent, c.members[1:]...)

			c.lose("m0", 0, 0)
			time.Sleep(2 * time.Minute)
			c.expectAll(nil, c.members...)
		})
	}
}

func TestTwoNodesThatAreAloneReachTheThird(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		c.SetFaults(memberlisttest.Faults{Loss: 1, BlockStreams: true})
		time.Sleep(3 * time.Minute)
		c.SetFaults(memberlisttest.Faults{Latency: link.Latency, Loss: 0.5, BlockStreams: true})
		sent := c.traffic(10*time.Second, c.members[:2]...)
		time.Sleep(30 * time.Second)
		c.expectAlone(c.members[2])
		c.expectAll(sent, c.members...)
	})
}

func TestNewMemberGetsTheMessagesOfANodeThatIsAlone(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		m, old, stays := c.isolate(0.7), c.members[1], c.members[2]
		pod := c.create("pod", nil)
		_, err := pod.Memberlist().Join([]string{stays.Memberlist().LocalNode().Address()})
		c.must(err)
		sent := c.traffic(5*time.Second, m)
		c.must(old.Memberlist().Leave(time.Minute))
		c.must(old.Memberlist().Shutdown())
		sent = append(sent, c.traffic(5*time.Second, m)...)
		time.Sleep(30 * time.Second)
		c.expectAll(sent, stays, pod)
	})
}

func TestBurstOfANodeThatIsAloneArrives(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		m := c.isolate(0.7)
		var sent []string
		for i := range 200 {
			text := fmt.Sprintf("%0*d", m.MaxSize(), i)
			c.must(m.Send([]byte(text)))
			sent = append(sent, "m0:"+text)
		}
		time.Sleep(keepTime)
		c.expectAll(sent, c.members[1:]...)
	})
}

func TestOtherClusterAtTheAddressOfALostMemberGetsNoMessage(t *testing.T) {
	inCluster(t, 2, func(c *cluster) {
		m := c.isolate(0)
		sent := c.traffic(2*time.Second, m)
		time.Sleep(time.Second)
		c.expectAll(sent, c.members[1])
		c.must(c.members[1].Memberlist().Shutdown())

		// The other cluster has the same names.
		heir := c.create("m1", nil)
		namesake := c.create("elsewhere", func(conf *memberlist.Config) { conf.Name = "m0" })
		_, err := namesake.Memberlist().Join([]string{heir.Memberlist().LocalNode().Address()})
		c.must(err)
		c.traffic(5*time.Second, m)
		time.Sleep(time.Minute)
		if heir.Stats().NotAnswered == 0 {
			c.t.Error("no offer was refused")
		}
		c.expectAll(nil, heir, namesake)
	})
}

func TestForgetOnEitherSideEndsTheMessages(t *testing.T) {
	for side := range 2 {
		inCluster(t, 2, func(c *cluster) {
			m := c.isolate(0)
			sent := c.traffic(2*time.Second, m)
			time.Sleep(time.Second)
			c.members[side].Memberlist().Forget(c.members[1-side].name())
			time.Sleep(time.Second)
			c.traffic(2*time.Second, m)
			time.Sleep(30 * time.Second)
			c.expectAll(sent, c.members[1])
		})
	}
}

func TestFlushEndsWhenALostMemberHasTheMessage(t *testing.T) {
	inCluster(t, 2, func(c *cluster) {
		m := c.isolate(0)
		began := time.Now()
		c.must(m.Send(nil))
		c.must(m.Flush(c.t.Context()))
		if took := time.Since(began); took > 2*tickInterval {
			c.t.Errorf("Flush took %v", took)
		}
		c.expect(c.members[1], "m0:", "")
	})
}

func TestFlushWaitsForALostMember(t *testing.T) {
	inCluster(t, 2, func(c *cluster) {
		m := c.isolate(1)
		c.must(m.Send([]byte("expires")))
		time.Sleep(2 * keepTime)
		began := time.Now()
		time.AfterFunc(time.Second, func() { c.onlyUDP(0) })
		c.must(m.Send(nil))
		c.must(m.Flush(c.t.Context()))
		if took := time.Since(began); took < time.Second {
			c.t.Errorf("Flush took %v", took)
		}
		c.must(m.Memberlist().Shutdown())
		time.Sleep(30 * time.Second)
		c.expect(c.members[1], "m0:", "m0")
	})
}

func TestFlushWaitsOnlyOnceForSilentLostMembers(t *testing.T) {
	inCluster(t, 2, func(c *cluster) {
		m := c.isolate(1)
		began := time.Now()
		for range 5 {
			c.must(m.Send(nil))
			c.must(m.Flush(c.t.Context()))
		}
		if took := time.Since(began); took > confirmTime {
			c.t.Errorf("the calls of Flush took %v", took)
		}
	})
}

// foreign counts the packets that it is given.
type foreign struct {
	memberlist.Transport
	packets *atomic.Int32
}

func (f foreign) WriteTo(b []byte, addr string) (time.Time, error) {
	f.packets.Add(1)
	return f.Transport.WriteTo(b, addr)
}

func TestOffersEndOnAForeignTransport(t *testing.T) {
	inCluster(t, 1, func(c *cluster) {
		var packets atomic.Int32
		m := c.join(c.create("m1", func(conf *memberlist.Config) { conf.Transport = foreign{conf.Transport, &packets} }))
		time.Sleep(5 * time.Second)
		c.lose("m0", 1, 1)
		c.traffic(2*time.Minute, m)
		c.expectAlone(m)
		packets.Store(0)
		c.traffic(time.Minute, m)
		if n := packets.Load(); n > 0 {
			t.Errorf("%d packets went to the lost member after two minutes, want none", n)
		}
		time.Sleep(2 * time.Minute)
		c.must(m.Send([]byte("after an idle time")))
		began := time.Now()
		c.must(m.Flush(c.t.Context()))
		if took := time.Since(began); took >= confirmTime {
			t.Errorf("Flush has taken %v, want no wait for the answer to an offer", took)
		}
	})
}

func TestRareMessagesOfALoneNodeArriveOnAForeignTransport(t *testing.T) {
	inCluster(t, 1, func(c *cluster) {
		m := c.join(c.create("m1", func(conf *memberlist.Config) { conf.Transport = foreign{conf.Transport, new(atomic.Int32)} }))
		time.Sleep(5 * time.Second)
		c.lose("m0", 1, 1)
		time.Sleep(3 * time.Minute)
		c.onlyUDP(0.5)
		var sent []string
		for range 5 {
			sent = append(sent, c.traffic(20*time.Millisecond, m)...)
			time.Sleep(30 * time.Second)
		}
		c.expectAlone(m)
		c.expectAll(sent, c.members[0])
	})
}
