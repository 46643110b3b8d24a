package broadcast

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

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
			time.Sleep(2 * time.Minute) // the next message needs a new search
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

func TestOtherClusterAtTheAddressOfALostMemberGetsNoMessage(t *testing.T) {
	inCluster(t, 2, func(c *cluster) {
		m, address := c.isolate(0), c.members[1].Memberlist().LocalNode().Address()
		c.must(c.members[1].Memberlist().Shutdown())
		// The other cluster has the same names.
		heir := c.create("m1", nil)
		namesake := c.create("elsewhere", func(conf *memberlist.Config) { conf.Name = "m0" })
		_, err := namesake.Memberlist().Join([]string{address})
		c.must(err)

		c.traffic(time.Second, m)
		time.Sleep(time.Minute)
		if c.packets.Load() == 0 {
			c.t.Error("the address was not tried")
		}
		c.expectAll(nil, heir, namesake)
	})
}

func TestForgetEndsTheMessagesToALostMember(t *testing.T) {
	inCluster(t, 2, func(c *cluster) {
		m := c.isolate(0)
		sent := c.traffic(2*time.Second, m)
		time.Sleep(time.Second)
		m.Memberlist().Forget("m1")
		time.Sleep(tickPause)
		c.traffic(2*time.Second, m)
		time.Sleep(30 * time.Second)
		c.expectAll(sent, c.members[1])
	})
}

func TestFlushWaitsForALostMemberThatAnswers(t *testing.T) {
	inCluster(t, 2, func(c *cluster) {
		m := c.isolate(0)
		sent := c.traffic(2*time.Second, m)
		c.onlyUDP(1)
		sent = append(sent, c.traffic(time.Second/2, m)...)
		time.AfterFunc(time.Second, func() { c.onlyUDP(0) })
		c.must(m.Flush(c.t.Context()))
		c.must(m.Memberlist().Shutdown())
		time.Sleep(30 * time.Second)
		c.expectAll(sent, c.members[1])
	})
}

func TestFlushDoesNotWaitForASilentLostMember(t *testing.T) {
	inCluster(t, 2, func(c *cluster) {
		m, began := c.isolate(1), time.Now()
		c.must(m.Send(nil))
		c.must(m.Flush(c.t.Context()))
		if took := time.Since(began); took > 2*fullPause {
			c.t.Errorf("Flush took %v", took)
		}
	})
}

// sendSteadily sends a message in each tick, and counts the packets to each member.
func sendSteadily(c *core, from, until time.Duration) map[string]int {
	packets := map[string]int{}
	for at := from; at < until; at += tickPause {
		c.send(start.Add(at), nil)
		for _, s := range c.step(start.Add(at)) {
			packets[s.to] += len(s.packets)
		}
	}
	return packets
}

func ackFrom(c *core, name string) *control {
	return &control{sender: sender{name: name}, uptime: time.Hour, spans: []span{{sender: c.own.sender}}}
}

func TestSearchForLostMembersSlowsDownUntilOneAnswers(t *testing.T) {
	c := coreAmong("me")
	c.lost.nodes = nodesNamed("lost")
	if sends := c.step(start.Add(-time.Second)); len(sends) > 0 {
		t.Errorf("sends %v without a message", sends)
	}
	expect := func(minute time.Duration, want int) {
		t.Helper()
		if got := sendSteadily(c, minute*time.Minute, (minute+1)*time.Minute)["lost"]; got != want {
			t.Errorf("%d packets in minute %d, want %d", got, minute, want)
		}
	}
	expect(0, 720)
	expect(1, 36)

	c.handleAck(start.Add(2*time.Minute), ackFrom(c, "lost"))
	expect(3, 720)

	c.setMembers(start, nodesNamed("me", "peer"), nodesNamed("me", "peer"))
	expect(4, 0)
	c.setMembers(start, nodesNamed("me"), nodesNamed("me"))
	expect(5, 720)
}

func TestSearchGoesToTheMembersThatWereLostLast(t *testing.T) {
	var names []string
	for i := range 20 {
		names = append(names, fmt.Sprint("m", 10+i))
	}
	c := coreAmong("me")
	c.lost.nodes = nodesNamed(names...)
	if got := slices.Sorted(maps.Keys(sendSteadily(c, 0, time.Second))); !slices.Equal(got, names[11:]) {
		t.Errorf("searched %v", got)
	}
}

func TestWhichLostMemberIsATarget(t *testing.T) {
	for name, row := range map[string]struct {
		members  []string
		session  uint64
		after    time.Duration
		isTarget bool
	}{
		"after its ack":              {[]string{"me"}, 1, lostTargetTime - 1, true},
		"long after its ack":         {[]string{"me"}, 1, lostTargetTime, false},
		"an ack for another process": {[]string{"me"}, 2, 0, false},
		"the node is not alone":      {[]string{"me", "peer"}, 1, 0, false},
	} {
		c := coreAmong(row.members...)
		c.lost.nodes = nodesNamed("lost")
		ack := ackFrom(c, "lost")
		ack.spans[0].session = row.session
		c.handleAck(start, ack)
		c.step(start)
		c.step(start.Add(row.after))
		if got := c.peerNamed("lost") != nil; got != row.isTarget {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestLostMemberGetsAnAckButNoRepair(t *testing.T) {
	c := coreWithLargeMessages(1)
	c.lost.nodes = nodesNamed("lost")
	in := &control{sender: sender{name: "lost"}, uptime: time.Hour, spans: []span{{sender: c.own.sender, last: 1}}}
	c.handleDigest(start, in)
	c.handleRequest(start, in)
	if len(c.sends) != 1 || len(takeSent(t, c)) > 0 {
		t.Error("the answer is not just one ack")
	}
}
