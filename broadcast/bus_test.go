package broadcast

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/transmit"
	"github.com/swimguard/memberlist/memberlisttest"
)

func TestMain(m *testing.M) { testkit.RunWithoutLeaks(m) }

var messages = flag.Int("messages", 100, "how many messages TestNoneIsMissedWithLoss sends")

type member struct {
	*Bus
	mu     sync.Mutex
	got    []string
	missed []string
}

func (m *member) take() (got, missed []string) {
	synctest.Wait()
	m.mu.Lock()
	defer m.mu.Unlock()
	got, missed = m.got, m.missed
	m.got, m.missed = nil, nil
	slices.Sort(got)
	return got, missed
}

type cluster struct {
	*memberlisttest.Network
	t       *testing.T
	members []*member
	packets atomic.Int64 // of this package
}

var link = memberlisttest.Faults{Latency: time.Millisecond, Jitter: time.Millisecond}

func inCluster(t *testing.T, size int, f func(c *cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{t: t}
		c.Network = memberlisttest.New(memberlisttest.Options{Faults: link, Tap: func(_, _ string, packet []byte) {
			if strings.Contains(string(packet[:min(len(packet), 16)]), magic) {
				c.packets.Add(1)
			}
		}})
		t.Cleanup(c.Close)
		for i := range size {
			c.members = append(c.members, c.join(c.create(fmt.Sprint("m", i), nil)))
		}
		time.Sleep(5 * time.Second)
		f(c)
	})
}

func (c *cluster) create(name string, edit func(*memberlist.Config)) *member {
	conf, m := memberlist.DefaultLANConfig(), new(member)
	conf.Name, conf.Transport, conf.LogOutput, conf.EnableCompression = name, c.Transport(name), io.Discard, false
	if edit != nil {
		edit(conf)
	}
	note := func(to *[]string, text string) {
		m.mu.Lock()
		defer m.mu.Unlock()
		*to = append(*to, text)
	}
	bus, err := Create(conf, Options{
		Receive: func(from string, msg []byte) { note(&m.got, from+":"+string(msg)) },
		Missed:  func(from string) { note(&m.missed, from) },
	})
	c.must(err)
	c.t.Cleanup(func() { bus.Memberlist().Shutdown() })
	m.Bus = bus
	return m
}

func (c *cluster) join(m *member) *member {
	_, err := m.Memberlist().Join([]string{"10.0.0.1"})
	c.must(err)
	return m
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) expect(m *member, got, missed string) {
	c.t.Helper()
	if g, x := m.take(); strings.Join(g, " ") != got || strings.Join(x, " ") != missed {
		c.t.Errorf("%v has got %q and missed %q, want %q and %q", m.Memberlist(), g, x, got, missed)
	}
}

func TestEqualPayloadsAreDifferentMessages(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		sender := c.members[2]
		c.must(sender.Send([]byte("x")))
		c.must(sender.Send([]byte("x")))
		c.must(c.members[1].Send(nil))
		time.Sleep(time.Second)
		c.expect(sender, "m1:", "")
		sender.Memberlist().Shutdown()
		sender = c.join(c.create("m2", nil))
		c.must(sender.Send([]byte("x")))
		time.Sleep(time.Minute)
		c.expect(c.members[0], "m1: m2:x m2:x m2:x", "")
		c.expect(sender, "", "") // the message of m1 is older than this process

		time.Sleep(time.Hour)
		before := c.packets.Load()
		time.Sleep(10 * time.Minute)
		if after := c.packets.Load(); before == 0 || after != before {
			t.Errorf("%d packets, and %d after an idle time", before, after)
		}
	})
}

func TestNoneIsMissedWithLoss(t *testing.T) {
	testkit.Long(t)
	for _, size := range testkit.Size([]int{8, 128}, []int{8}) {
		inCluster(t, size, func(c *cluster) {
			lossy := link
			lossy.Loss = 0.1
			c.SetFaults(lossy)
			c.must(c.members[0].Send(nil))
			took := time.Duration(0)
			for slices.ContainsFunc(c.members[1:], func(m *member) bool { return m.Stats().Received == 0 }) && took <= time.Second/10 {
				time.Sleep(time.Millisecond)
				took += time.Millisecond
			}
			for i := range *messages {
				c.must(c.members[i%size].Send(fmt.Appendf(nil, "products/%011d", i)))
				time.Sleep(time.Second / 20)
			}
			packets := float64(c.packets.Load()) * 20 / float64(size**messages)
			time.Sleep(5 * time.Second)
			for _, m := range c.members {
				got, missed := m.take()
				if want := 1 + *messages - int(m.Stats().Sent); len(got) != want || len(slices.Compact(got)) != want || len(missed) > 0 {
					t.Errorf("%v has got %d of %d, and missed %q", m.Memberlist(), len(got), want, missed)
				}
			}
			t.Logf("%d members: one message at all in %v; %d more with %.0f packets a second from each member", size, took, *messages, packets)
			if took > time.Second/10 || packets > 70 {
				t.Error("too slow, or too many packets")
			}
		})
	}
}

func TestLastMessageIsRepairedOrMissed(t *testing.T) {
	for _, outage := range []time.Duration{time.Second, 3 * time.Second, 5 * time.Minute} {
		inCluster(t, 4, func(c *cluster) {
			c.Partition([]string{"m3"})
			c.must(c.members[1].Send([]byte("x")))
			time.Sleep(outage)
			c.Heal()
			time.Sleep(2 * time.Minute)
			if outage < keepTime {
				c.expect(c.members[3], "m1:x", "")
			} else {
				c.expect(c.members[3], "", "m1")
			}
			c.must(c.members[1].Send([]byte("y")))
			time.Sleep(time.Minute)
			c.expect(c.members[3], "m1:y", "")
			c.expect(c.members[2], "m1:x m1:y", "")
		})
	}
}

func TestMessageBeforeJoinCountsAsMissed(t *testing.T) {
	inCluster(t, 2, func(c *cluster) {
		late := c.create("late", nil)
		c.must(late.Send([]byte("x")))
		time.Sleep(time.Minute)
		c.join(late)
		time.Sleep(3 * time.Second)
		c.expect(c.members[1], "", "late")
	})
}

func TestErrorsOfSend(t *testing.T) {
	inCluster(t, 2, func(c *cluster) {
		m := c.members[1]
		longest := make([]byte, 1124-len("m1"))
		if err := m.Send(append(longest, 0)); !errors.Is(err, memberlist.ErrMessageTooLarge) {
			t.Error("too long:", err)
		}
		sent := 0
		for sent < 1000 && m.Send(longest) == nil {
			sent++
		}
		synctest.Wait()
		m.Send(longest) // the first packet may have left only now
		if err := m.Send(nil); !errors.Is(err, ErrQueueFull) || sent < 200 {
			t.Errorf("after %d messages: %v", sent, err)
		}
		c.must(m.Flush(c.t.Context()))
		m.Memberlist().Shutdown()
		if err := m.Send(nil); !errors.Is(err, memberlist.ErrShutdown) || m.Flush(c.t.Context()) == nil {
			t.Error("after Shutdown:", err)
		}
		time.Sleep(time.Second)
		if got, want := c.members[0].Stats().Received, m.Stats().Sent; got != want {
			t.Errorf("%d of %d messages have arrived", got, want)
		}
	})
}

type program struct {
	memberlist.NopDelegate
	direct         chan string
	polls, digests atomic.Int64
}

func (*program) NodeMeta(int) []byte  { return []byte("meta") }
func (p *program) NotifyMsg(b []byte) { p.direct <- string(b) }

func (p *program) GetBroadcasts(int, int) [][]byte {
	p.polls.Add(1)
	return nil
}

func (p *program) StateDigest() []byte {
	p.digests.Add(1)
	return []byte("same")
}

func TestProgramKeepsItsDelegate(t *testing.T) {
	for _, noBroadcasts := range []bool{false, true} {
		inCluster(t, 2, func(c *cluster) {
			p := &program{direct: make(chan string, 100)}
			m := c.join(c.create("p", func(conf *memberlist.Config) { conf.Delegate, conf.NoBroadcasts = p, noBroadcasts }))
			time.Sleep(time.Second)
			node, other := m.Memberlist().LocalNode(), c.members[0]
			c.must(other.Memberlist().SendBestEffort(node, []byte("direct")))
			c.must(other.Memberlist().SendBestEffort(node, []byte(magic+"\x05junk")))
			c.must(other.Send([]byte("x")))
			time.Sleep(2 * time.Minute)
			c.expect(m, "m0:x", "")
			if len(p.direct) != 1 {
				t.Errorf("the program's delegate got %d messages, want 1", len(p.direct))
			} else if got := <-p.direct; got != "direct" {
				t.Errorf("the program's delegate got %q, want direct", got)
			}
			if string(node.Meta) != "meta" {
				t.Errorf(`metadata = %q, want the program's "meta"`, node.Meta)
			}
			if p.digests.Load() == 0 {
				t.Error("the program's delegate was never asked for a digest")
			}
			if m.Stats().Malformed != 1 {
				t.Errorf("%d malformed messages, want 1", m.Stats().Malformed)
			}
			if polls := p.polls.Load(); noBroadcasts != (polls == 0) {
				t.Errorf("NoBroadcasts %v: %d calls of GetBroadcasts", noBroadcasts, polls)
			}
		})
	}
}

func TestConfigThatIsUsedAgainPollsANewDelegate(t *testing.T) {
	inCluster(t, 2, func(c *cluster) {
		var used *memberlist.Config
		c.create("first", func(conf *memberlist.Config) { used = conf }).Memberlist().Shutdown()
		if transmit.MayBroadcast(used.Delegate) {
			t.Error("a node without a Delegate is polled")
		}
		p := new(program)
		c.join(c.create("second", func(conf *memberlist.Config) {
			name, transport := conf.Name, conf.Transport
			*conf = *used
			conf.Name, conf.Transport, conf.Delegate = name, transport, p
		}))
		time.Sleep(time.Second)
		if p.polls.Load() == 0 {
			t.Error("GetBroadcasts is not called")
		}
	})
}

// stuck is a transport that takes a minute for each packet of this package to m0.
type stuck struct{ *memberlisttest.Transport }

func (s stuck) WriteToAddress(b []byte, to memberlist.Address) (time.Time, error) {
	if to.Name == "m0" && strings.Contains(string(b), magic) {
		time.Sleep(time.Minute)
	}
	return s.Transport.WriteToAddress(b, to)
}

func TestTransportThatBlocksForOneMemberDelaysNoOther(t *testing.T) {
	inCluster(t, 2, func(c *cluster) {
		m := c.join(c.create("s", func(conf *memberlist.Config) { conf.Transport = stuck{conf.Transport.(*memberlisttest.Transport)} }))
		for range 2 * maxWrites {
			c.must(m.Send(nil))
			time.Sleep(batchInterval)
		}
		if got := c.members[0].Stats().Received; got != 2*maxWrites || m.Stats().NotWritten == 0 {
			t.Errorf("%d messages have arrived; %+v", got, m.Stats())
		}
		m.Memberlist().Shutdown()
		time.Sleep(time.Minute)
	})
}

// Send asks whether the node still runs, so that question must not copy the member list.
func TestCheckForShutdownAllocatesNothing(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		bus := c.members[0].Bus
		if allocations := testing.AllocsPerRun(100, func() { bus.isShutDown() }); allocations > 0 {
			c.t.Errorf("%v allocations", allocations)
		}
	})
}
