package broadcast_test

import (
	"flag"
	"fmt"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/broadcast"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/serf"
)

var rateMembers = flag.Int("rate.members", 0, "run TestHighestRate among this many members")

// inbox has the messages that one member has sent or received.
type inbox struct {
	mu    sync.Mutex
	seen  map[string]bool
	onNew func(msg []byte) // may be nil; called under mu
}

func (in *inbox) add(msg []byte) (isNew bool) {
	in.mu.Lock()
	defer in.mu.Unlock()
	isNew = !in.seen[string(msg)]
	in.seen[string(msg)] = true
	if isNew && in.onNew != nil {
		in.onNew(msg)
	}
	return isNew
}

func (in *inbox) size() int {
	in.mu.Lock()
	defer in.mu.Unlock()
	return len(in.seen)
}

// method starts a member that lives until the end of the test.
type method func(*testing.T, *memberlist.Config, *inbox) (list *memberlist.Memberlist, send func([]byte) error)

func byBus(t *testing.T, conf *memberlist.Config, in *inbox) (*memberlist.Memberlist, func([]byte) error) {
	bus, err := broadcast.Create(conf, broadcast.Options{Receive: func(_ string, msg []byte) { in.add(msg) }})
	must(t, err)
	t.Cleanup(func() { bus.Memberlist().Shutdown() })
	return bus.Memberlist(), bus.Send
}

func bySerf(t *testing.T, conf *memberlist.Config, in *inbox) (*memberlist.Memberlist, func([]byte) error) {
	sc := serf.DefaultConfig()
	sc.NodeName, sc.MemberlistConfig, sc.LogOutput = conf.Name, conf, io.Discard
	sc.OnUserEvent = func(e serf.UserEvent) { in.add(e.Payload) }
	s, err := serf.Create(sc)
	must(t, err)
	t.Cleanup(func() { s.Shutdown() })
	return s.Memberlist(), func(msg []byte) error { return s.UserEvent("e", msg, false) }
}

type queued string

func (q queued) Message() []byte                     { return []byte(q) }
func (queued) Invalidates(memberlist.Broadcast) bool { return false }
func (queued) Finished()                             {}
func (queued) UniqueBroadcast()                      {}

type queueDelegate struct {
	memberlist.NopDelegate
	queue    memberlist.TransmitLimitedQueue
	in       *inbox
	forwards bool
}

func (d *queueDelegate) GetBroadcasts(overhead, limit int) [][]byte {
	return d.queue.GetBroadcasts(overhead, limit)
}

func (d *queueDelegate) NotifyMsg(msg []byte) {
	if isNew := d.in.add(msg); isNew && d.forwards {
		d.queue.QueueBroadcast(queued(msg))
	}
}

func byQueue(retransmitMult int, forwards bool) method {
	return func(t *testing.T, conf *memberlist.Config, in *inbox) (*memberlist.Memberlist, func([]byte) error) {
		d := &queueDelegate{in: in, forwards: forwards}
		d.queue.RetransmitMult, d.queue.NumNodes = retransmitMult, func() int { return *rateMembers }
		conf.Delegate = d
		list, err := memberlist.Create(conf)
		must(t, err)
		t.Cleanup(func() { list.Shutdown() })
		return list, func(msg []byte) error {
			d.queue.QueueBroadcast(queued(msg))
			return nil
		}
	}
}

// missedAt returns the share of the deliveries that a new cluster misses at this rate. The members send in turn.
func missedAt(t *testing.T, start method, rate int) float64 {
	const seconds, grace = 10, 2 * time.Second
	link := memberlisttest.Faults{Latency: time.Millisecond}
	network := memberlisttest.New(memberlisttest.Options{Seed: 1, Faults: link})
	t.Cleanup(network.Close)
	size := *rateMembers
	inboxes, senders := make([]inbox, size), make([]func([]byte) error, size)
	for i := range size {
		inboxes[i].seen = map[string]bool{}
		conf := config(network, podName(i))
		conf.PushPullInterval, conf.EnableCompression = 0, false
		list, send := start(t, conf, &inboxes[i])
		_, err := list.Join([]string{"10.0.0.1"})
		must(t, err)
		senders[i] = send
	}
	time.Sleep(10 * time.Second)
	link.Loss = 0.1
	network.SetFaults(link)

	messages, refused, missed := seconds*rate, 0, 0
	for i := range messages {
		msg := fmt.Appendf(nil, "products/%023d", i)
		inboxes[i%size].add(msg)
		if senders[i%size](msg) != nil {
			refused++
		}
		time.Sleep(time.Second / time.Duration(rate))
	}
	time.Sleep(grace)
	for i := range inboxes {
		missed += messages - inboxes[i].size()
	}
	t.Logf("%d a second: %d of %d deliveries missed, %d messages refused", rate, missed, messages*(size-1), refused)
	return float64(missed) / float64(messages*(size-1))
}

// TestHighestRate raises the rate until a message is missed.
func TestHighestRate(t *testing.T) {
	if *rateMembers < 2 {
		t.Skip("needs -rate.members, 2 or more")
	}
	goal := 20
	if *rateMembers <= 8 {
		goal = 2000
	}
	fmt.Printf("| | highest rate among %d | missed at the next rate among %[1]d |\n|---|--:|--:|\n", *rateMembers)
	for _, m := range []struct {
		name    string
		start   method
		atLeast int
	}{
		{"queue, factor 4, no forwarding", byQueue(4, false), 0},
		{"queue, factor 4", byQueue(4, true), 0},
		{"queue, factor 12", byQueue(12, true), 0},
		{"package broadcast", byBus, goal},
		{"package serf", bySerf, 0},
		{"SendBestEffort to all", byBestEffort, 0},
	} {
		t.Run(m.name, func(t *testing.T) {
			highest, missed := 0, 0.0
			for _, rate := range []int{20, 50, 100, 200, 500, 1000, 2000, 5000, 10000, 20000} {
				synctest.Test(t, func(t *testing.T) { missed = missedAt(t, m.start, rate) })
				if missed > 0 {
					break
				}
				highest = rate
			}
			fmt.Printf("| %s | %d | %.2g %% |\n", m.name, highest, 100*missed)
			if highest < m.atLeast {
				t.Error("want at least", m.atLeast)
			}
		})
	}
}
