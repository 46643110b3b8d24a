package broadcast

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
)

// traffic lets the members send 50 messages a second in turn, and returns them as Receive notes them.
func (c *cluster) traffic(d time.Duration, senders ...*member) (sent []string) {
	const pause = 20 * time.Millisecond
	for i := range int(d / pause) {
		m, text := senders[i%len(senders)], fmt.Sprint(time.Now().UnixMilli())
		c.must(m.Send([]byte(text)))
		sent = append(sent, m.name()+":"+text)
		time.Sleep(pause)
	}
	return sent
}

func (m *member) name() string { return m.Memberlist().LocalNode().Name }

// expectAll requires that each member has got exactly the messages of the others, and no call of Missed.
func (c *cluster) expectAll(sent []string, members ...*member) {
	c.t.Helper()
	for _, m := range members {
		own := m.name() + ":"
		want := slices.DeleteFunc(slices.Clone(sent), func(s string) bool { return s[:len(own)] == own })
		slices.Sort(want)
		if got, missed := m.take(); !slices.Equal(got, want) || len(missed) > 0 {
			c.t.Errorf("%s has got %d of %d messages, and %d calls of Missed", m.name(), len(got), len(want), len(missed))
		}
	}
}

func (c *cluster) lose(name string, in, out float64) {
	c.SetLink(memberlisttest.Any, name, memberlisttest.Faults{Latency: link.Latency, Loss: in, StreamLoss: in})
	c.SetLink(name, memberlisttest.Any, memberlisttest.Faults{Latency: link.Latency, Loss: out, StreamLoss: out})
}

func TestBadLinkFlushesNoHealthyMember(t *testing.T) {
	testkit.Slow(t)
	sizes := testkit.Size([]int{3, 10}, []int{3})
	for _, size := range testkit.Sample(t, sizes, sizes[:1]) {
		inCluster(t, size, func(c *cluster) {
			c.lose("m0", 0.7, 0.7)
			sent := c.traffic(2*time.Minute, c.members...)
			time.Sleep(30 * time.Second)
			c.expectAll(sent, c.members[1:]...)
		})
	}
}

func TestOutageIsRepaired(t *testing.T) {
	testkit.Slow(t)
	outages := []time.Duration{time.Second / 2, 15 * time.Second}
	for _, outage := range testkit.SampleUnlessRace(t, outages, outages[1:]) {
		inCluster(t, 10, func(c *cluster) {
			sent := c.traffic(2*time.Second, c.members...)
			c.Partition([]string{"m3"})
			sent = append(sent, c.traffic(outage, c.members...)...)
			c.Heal()
			time.Sleep(30 * time.Second)
			c.expectAll(sent, c.members...)
		})
	}
}

func TestHiddenMemberGetsTheMessages(t *testing.T) {
	inCluster(t, 8, func(c *cluster) {
		c.lose("m0", 0, 0.8)
		time.Sleep(30 * time.Second)
		if n := c.members[1].Memberlist().NumMembers(); n != 7 {
			c.t.Fatalf("%d members are listed", n)
		}
		sent := c.traffic(5*time.Second, c.members[1:]...)
		time.Sleep(30 * time.Second)
		c.expectAll(sent, c.members...)
	})
}

func TestStartingMemberCausesNoFlush(t *testing.T) {
	inCluster(t, 10, func(c *cluster) {
		before := c.traffic(3*time.Second, c.members...)
		pod := c.create("pod", nil)
		sent := c.traffic(time.Second, append(c.members[:10:10], pod)...)
		c.join(pod)
		sent = append(sent, c.traffic(time.Second, c.members...)...)
		time.Sleep(30 * time.Second)
		c.expectAll(sent, pod)
		c.expectAll(append(before, sent...), c.members...)
	})
}

func TestMessageSurvivesAKillAfter20ms(t *testing.T) {
	inCluster(t, 10, func(c *cluster) {
		var sent []string
		for len(c.members) > 7 {
			sent = append(sent, c.traffic(3*time.Second, c.members...)...)
			sent = append(sent, c.traffic(40*time.Millisecond, c.members[0])...)
			c.must(c.members[0].Memberlist().Shutdown())
			c.members = c.members[1:]
		}
		time.Sleep(30 * time.Second)
		c.expectAll(sent, c.members...)
	})
}

func TestLossyMemberHandsItsLastMessagesOver(t *testing.T) {
	inCluster(t, 4, func(c *cluster) {
		m := c.members[0]
		sent := c.traffic(time.Second, c.members...)
		c.must(m.Memberlist().Leave(time.Second))
		c.lose("m0", 1, 1)
		sent = append(sent, c.traffic(time.Second/2, m)...)
		c.lose("m0", 0.7, 0.7)
		c.must(m.Flush(c.t.Context()))
		c.must(m.Memberlist().Shutdown())
		time.Sleep(30 * time.Second)
		c.expectAll(sent, c.members[1:]...)
	})
}

func TestSenderThatWasCutOffTellsWithin30s(t *testing.T) {
	testkit.Slow(t)
	inCluster(t, testkit.SampleUnlessRace(t, 32, 8), func(c *cluster) {
		c.Partition([]string{"m0"})
		c.must(c.members[0].Send(nil))
		time.Sleep(130 * time.Second)
		c.Heal()
		time.Sleep(30 * time.Second)
		for _, m := range c.members[1:] {
			c.expect(m, "", "m0")
		}
	})
}

func TestMemberWithoutUDPSendsAndReceives(t *testing.T) {
	testkit.Long(t)
	inCluster(t, 6, func(c *cluster) {
		time.Sleep(30 * time.Second)
		c.SetLink(memberlisttest.Any, "m2", memberlisttest.Faults{Loss: 1})
		c.SetLink("m2", memberlisttest.Any, memberlisttest.Faults{Loss: 1})
		sent := c.traffic(70*time.Second, c.members...)
		time.Sleep(30 * time.Second)
		c.expectAll(sent, c.members...)
	})
}

func TestSenderLeavesWhileAReceiverIsCutOff(t *testing.T) {
	for outage, want := range map[time.Duration][2]string{10 * time.Second: {"m1:x", ""}, 10 * time.Minute: {"", "m1"}} {
		inCluster(t, 5, func(c *cluster) {
			c.Partition([]string{"m3"})
			c.must(c.members[1].Send([]byte("x")))
			c.must(c.members[1].Memberlist().Leave(time.Minute))
			c.must(c.members[1].Memberlist().Shutdown())
			time.Sleep(outage)
			c.Heal()
			time.Sleep(30 * time.Second)
			c.expect(c.members[3], want[0], want[1])
		})
	}
}

func TestBurstsOfOthersLeaveRoomForAQuietMember(t *testing.T) {
	testkit.Long(t)
	inCluster(t, 10, func(c *cluster) {
		for range 100 {
			for _, m := range c.members[1:4] {
				for m.Send(make([]byte, 1000)) == nil {
				}
			}
			c.traffic(20*time.Millisecond, c.members[0])
		}
		time.Sleep(30 * time.Second)
		var sent uint64
		for _, m := range c.members {
			sent += m.Stats().Sent
		}
		for _, m := range c.members {
			if s := m.Stats(); s.Sent+s.Received != sent || s.Missed > 0 {
				c.t.Errorf("%s: %+v, of %d messages", m.name(), s, sent)
			}
		}
	})
}

func TestShortLivedSendersCauseNoFlush(t *testing.T) {
	testkit.Long(t)
	inCluster(t, 3, func(c *cluster) {
		sent := c.traffic(time.Second, c.members...)
		for i := range testkit.Size(400, 20) {
			job := c.join(c.create(fmt.Sprint("job", i), nil))
			sent = append(sent, c.traffic(20*time.Millisecond, job)...)
			c.must(job.Memberlist().Leave(time.Minute))
			c.must(job.Flush(c.t.Context()))
			c.must(job.Memberlist().Shutdown())
		}
		sent = append(sent, c.traffic(time.Second, c.members...)...)
		time.Sleep(30 * time.Second)
		c.expectAll(sent, c.members...)
	})
}

func TestDeliveryStaysQuickUnderLoad(t *testing.T) {
	inCluster(t, 16, func(c *cluster) {
		c.expectAll(c.traffic(3*time.Second, c.members...), c.members...) // 20 ms after the last message
	})
}

func TestMemberWithoutUDPHandsItsLastMessagesOver(t *testing.T) {
	inCluster(t, 4, func(c *cluster) {
		m := c.members[0]
		c.SetLink("m0", memberlisttest.Any, memberlisttest.Faults{Loss: 1})
		sent := c.traffic(time.Second/2, m)
		c.must(m.Flush(c.t.Context()))
		c.must(m.Memberlist().Shutdown())
		time.Sleep(30 * time.Second)
		c.expectAll(sent, c.members[1:]...)
	})
}

func TestMessagesWaitForABlockedReceive(t *testing.T) {
	testkit.Slow(t)
	inCluster(t, 3, func(c *cluster) {
		receive, unblocked := c.members[0].options.Receive, make(chan struct{})
		c.members[0].options.Receive = func(from string, msg []byte) {
			<-unblocked
			receive(from, msg)
		}
		sent := c.traffic(40*time.Second, c.members[1:]...)
		close(unblocked)
		time.Sleep(30 * time.Second)
		c.expectAll(sent, c.members...)
	})
}

func TestFirstMessageAfterLeaveIsConfirmed(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		m := c.members[0]
		c.must(m.Memberlist().Leave(time.Second))
		c.must(m.Send(nil))
		began := time.Now()
		c.must(m.Flush(c.t.Context()))
		if took := time.Since(began); took > time.Second {
			c.t.Errorf("Flush took %v", took)
		}
	})
}
