package serf

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	metrics "github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist/internal/test/metertest"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/serf/internal/message"
)

func TestEventLeavesAtOnceAndArrivesOnce(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(3)
		c.must(nodes[0].UserEvent("first", nil, false))
		c.must(nodes[0].UserEvent("second", nil, false))
		for _, d := range []time.Duration{20 * time.Millisecond, 5 * time.Minute} {
			pass(d)
			for _, n := range nodes {
				c.equal(n.name, n.told("user"), "[user first user second]")
			}
		}
	})
}

func TestIgnoreOldHoldsUntilTheSeedAnswers(t *testing.T) {
	run(t, func(c cluster) {
		seed, curious, prompt, late := c.start("seed"), c.start("curious"), c.start("prompt"), c.start("late")
		c.must(seed.UserEvent("old", nil, false))
		c.join(curious, seed)
		pass(10 * time.Second)
		c.must(errorOf(prompt.Join(seed.address(), true)))
		c.Cut("late", "seed")
		late.Join(seed.address(), true)
		c.Heal()
		pass(time.Minute)
		c.must(seed.UserEvent("new", nil, false))
		pass(time.Minute)
		c.equal("events", fmt.Sprint(curious.told("user"), prompt.told("user"), late.told("user")), "[user old user new] [user new] [user new]")
	})
}

// D15, SR31
func TestEqualEventsAreAllDelivered(t *testing.T) {
	run(t, func(c cluster) {
		n := c.start("a")
		var senders sync.WaitGroup
		for range 2 {
			senders.Go(func() {
				for range 1500 {
					n.UserEvent("same", nil, false)
				}
			})
		}
		senders.Wait()
		pass(0)
		c.equal("events", len(n.told("user")), 3000)
	})
}

// D11, SR7, SR22
func TestHandlerMaySendEvents(t *testing.T) {
	run(t, func(c cluster) {
		events := make(chan Event)
		n := c.start("a", func(conf *Config) { conf.EventCh = events })
		for range 20_000 { // the backlog grows with each round
			<-events
			c.must(errors.Join(n.UserEvent("a", nil, false), n.UserEvent("b", nil, false)))
		}
		if queued, _ := strconv.Atoi(n.Stats()["event_queue"]); queued > n.conf.MaxQueueDepth || len(n.Dropped()) > 0 {
			t.Errorf("%d queued, dropped %v", queued, n.Dropped())
		}
	})
}

// D11, D12, SR21, SR24
func TestSlowReaderCostsNoMemberAndItsLossesAreCounted(t *testing.T) {
	run(t, func(c cluster) {
		events := make(chan Event)
		slow := c.start("slow", withSnapshots(t), func(conf *Config) { conf.EventCh, conf.UserEventSizeLimit = events, UserEventSizeLimit })
		for range 3000 {
			c.must(slow.UserEvent("e", make([]byte, 6000), false))
		}
		other := c.start("other", noPushPull)
		c.join(other, slow)
		pass(30 * time.Second)
		c.equal("warnings", slow.logged("The program has taken no event for 30s"), 1)
		c.allSee([]*node{slow, other}, "slow", StatusAlive)
		c.allSee([]*node{slow, other}, "other", StatusAlive)

		<-events // its own join
		got := uint64(0)
		for (<-events).EventType() == EventUser {
			got++
		}
		c.equal("delivered and dropped", got+slow.Dropped()["slow program"], 3000)
		c.equal("log lines", slow.logged("[WARN] serf: Dropped (slow program)"), 1)
	})
}

// D17, SR29
func TestBurstBeyondTheBufferReachesEverybody(t *testing.T) {
	testkit.Slow(t)
	run(t, func(c cluster) {
		nodes := c.form(4, noPushPull, func(conf *Config) { conf.MemberlistConfig.RetransmitMult = 12 }) // so that no member misses an event by chance
		for i := range 2000 {
			c.must(nodes[0].UserEvent(fmt.Sprint(i), nil, false))
		}
		pass(3 * time.Minute)
		for _, n := range nodes {
			c.equal(n.name, fmt.Sprint(len(n.told("user")), n.Dropped()), "2000 map[]")
		}
	})
}

func TestSenderIsToldOfAFullQueue(t *testing.T) {
	sink := metertest.NewSink(t)
	run(t, func(c cluster) {
		nodes := c.form(2, noPushPull, func(conf *Config) { conf.MaxQueueDepth, conf.MetricLabels = 64, []metrics.Label{sink.Label} })
		refused := 0
		for sent := 0; sent < 1000; {
			if err := nodes[0].UserEvent("e", nil, false); errors.Is(err, ErrBacklog) {
				refused++
				pass(100 * time.Millisecond)
			} else {
				sent++
			}
		}
		pass(time.Minute)
		c.equal("events", len(nodes[1].told("user")), 1000)
		c.equal("the metric", strings.Count(strings.Join(sink.Lines(), "\n"), "serf.refused "), max(1, refused))
	})
}

// D16, SR32
func TestEventLargerThanAPacketArrives(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(3, noPushPull, func(conf *Config) { conf.UserEventSizeLimit = UserEventSizeLimit })
		c.must(nodes[0].UserEvent("large", make([]byte, 9000), false))
		pass(time.Second)
		c.equal("events", nodes[2].told("user"), "[user large]")
	})
}

// SR33
func TestEventSizeDoesNotDependOnTheClock(t *testing.T) {
	run(t, func(c cluster) {
		n := c.start("a")
		for _, ltime := range []uint64{0, 1 << 40} {
			n.below().NotifyMsg((&message.Event{LTime: ltime}).Encode())
			c.must(n.UserEvent("", make([]byte, 482), false))
			if err, ok := errors.AsType[*SizeError](n.UserEvent("", make([]byte, 483), false)); !ok || err.Size != 513 {
				t.Errorf("at time %d: %v", ltime, err)
			}
		}
	})
}

// D2, SR61
func TestForgedTimeSilencesNobody(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(3, noPushPull)
		limit := 1<<48 + uint64(time.Now().UnixMicro())
		for _, ltime := range []uint64{1 << 62, limit + 1, limit} {
			nodes[0].below().NotifyMsg((&message.Event{LTime: ltime}).Encode())
		}
		for _, n := range nodes {
			c.must(n.UserEvent("honest "+n.name, nil, false))
		}
		pass(time.Second)
		for _, n := range nodes {
			c.equal(n.name, len(n.told("honest")), 3)
		}
		c.equal("dropped", nodes[0].Dropped(), "map[time too high:2]")
	})
}

// D9
func TestMetricNamesAreBounded(t *testing.T) {
	sink := metertest.NewSink(t)
	run(t, func(c cluster) {
		n := c.start("a", func(conf *Config) { conf.MetricLabels = append(conf.MetricLabels, sink.Label) })
		sink.Forget()
		for i := range 1000 {
			n.UserEvent(fmt.Sprint("e", i), nil, false)
		}
		c.equal("first metrics", sink.Lines()[:2], "[counter serf.events 1 counter serf.events.e0 1]")
		c.equal("metrics", len(sink.Lines()), 1000+maxMetricNames)
	})
}

// Gossip brings each event about ten times.
func TestCopyOfAnEventCostsNoAllocation(t *testing.T) {
	run(t, func(c cluster) {
		d, event := c.start("a").below(), (&message.Event{LTime: 1, Name: []byte("deploy"), Payload: []byte("v42")}).Encode()
		if n := testing.AllocsPerRun(1000, func() { d.NotifyMsg(event) }); n > 0 && !testkit.RaceEnabled {
			t.Errorf("%v allocations", n)
		}
	})
}

func TestLeaveSendsWaitingEventsOrSaysSo(t *testing.T) {
	const count = 3000
	for timeout, inTime := range map[time.Duration]bool{5 * time.Second: true, 100 * time.Millisecond: false} {
		run(t, func(c cluster) {
			nodes := c.form(2, noPushPull, func(conf *Config) { conf.LeavePropagateDelay, conf.BroadcastTimeout = 0, timeout })
			for range count {
				c.must(nodes[0].UserEvent("e", nil, false))
			}
			err := nodes[0].LeaveContext(c.Context())
			nodes[0].Shutdown()
			pass(time.Second)
			c.equal("all arrived, ErrBacklog", []bool{len(nodes[1].told("user")) == count, errors.Is(err, ErrBacklog)}, []bool{inTime, !inTime})
		})
	}
}

// SR29
func TestEveryMissedEventOfABurstIsCounted(t *testing.T) {
	testkit.Heavy(t)
	const burst = 2000
	size := 12
	if *large {
		size = 300 // half a minute
	}
	run(t, func(c cluster) {
		nodes := c.form(size, noPushPull)
		// A node counts only the gaps between two events that it has got. So each node gets
		// an event before the burst and an event after it.
		mark := func(ltime uint64) {
			for _, n := range nodes {
				n.below().NotifyMsg((&message.Event{LTime: ltime, Name: []byte("mark")}).Encode())
			}
		}
		mark(1)
		for i := range burst {
			c.must(nodes[0].UserEvent(fmt.Sprint("burst ", i), nil, false))
			pass(time.Second / burst)
		}
		mark(burst + 2)
		for _, wait := range []time.Duration{5 * time.Second, time.Minute} {
			pass(wait)
			total := 0
			for _, n := range nodes {
				missed := burst - len(n.told("user burst"))
				c.equal("gaps at "+n.name, n.Stats()["event_gaps"], missed)
				total += missed
			}
			c.Logf("%v later, %d of %d deliveries are missing", wait, total, burst*size)
		}
	})
}

func TestFloodOfLargeAndSmallEventsArrivesOnce(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(4, noPushPull, func(conf *Config) { conf.UserEventSizeLimit = UserEventSizeLimit })
		for i := range 1000 {
			c.must(nodes[i%len(nodes)].UserEvent("e", fmt.Appendf(make([]byte, i%100/99*5000), "%d", i), false))
			time.Sleep(time.Millisecond)
		}
		pass(2 * time.Second)
		for _, n := range nodes {
			c.equal(n.name, fmt.Sprint(len(n.told("user")), n.Dropped(), " ", n.Stats()["event_queue"]), "1000 map[] 0")
		}
	})
}

func TestOutageInAFloodLosesNoEvent(t *testing.T) {
	const events = 1000
	for name, outage := range map[string]struct {
		of   string
		from int // it lasts until the last event
	}{
		"a sender": {"n0", 400}, "a receiver": {"n2", 400}, "all": {memberlisttest.Any, 400}, "a sender, from the start": {"n0", 0},
	} {
		run(t, func(c cluster) {
			nodes := c.form(3, noPushPull)
			for i := range events {
				if dead := (memberlisttest.Faults{Loss: 1}); i == outage.from { // streams work, so all stay members
					c.SetLink(outage.of, memberlisttest.Any, dead)
					c.SetLink(memberlisttest.Any, outage.of, dead)
				}
				c.must(nodes[i%2].UserEvent(fmt.Sprint(i), make([]byte, 16), false))
				time.Sleep(2 * time.Millisecond)
			}
			c.ResetLink(outage.of, memberlisttest.Any)
			c.ResetLink(memberlisttest.Any, outage.of)
			pass(30 * time.Second)
			for _, n := range nodes {
				c.equal(n.name+" after an outage of "+name, fmt.Sprint(len(n.told("user")), n.Dropped(), " ", n.Stats()["event_queue"]), "1000 map[] 0")
			}
		})
	}
}
