package hubtest

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
)

// Loopback makes transports on real sockets. The network in memory has no kernel buffers, which
// take a whole message from a sender whether the receiver reads it or not.
type Loopback struct {
	// Open makes the transport of a member.
	Open func(name string) memberlist.Transport

	// Refuses reports whether SendReliable may return this error. It may be nil.
	Refuses func(error) bool
}

// patience is how long a test waits for the next message.
const patience = 30 * time.Second

// workload is what one member sends to another with SendReliable.
type workload struct {
	name             string
	goroutines, each int
	size             int
	work             time.Duration // of NotifyMsg
	mutex            bool          // NotifyMsg handles one message at a time
}

// Backlogs checks that all messages arrive, although they come faster than the program takes them.
func (l Loopback) Backlogs(t *testing.T) {
	for _, w := range []workload{
		{name: "a loop of small messages", goroutines: 1, each: 20_000, size: 1000, work: time.Millisecond, mutex: true},
		{name: "a loop of medium messages", goroutines: 1, each: 2000, size: 100 << 10, work: 5 * time.Millisecond, mutex: true},
		{name: "a loop of large messages", goroutines: 1, each: 200, size: 1e6, work: 12 * time.Second},
		{name: "small messages at once", goroutines: 2000, each: 1, size: 1000},
		{name: "large messages at once", goroutines: 1500, each: 1, size: 300_000},
	} {
		t.Run(w.name, func(t *testing.T) { l.run(t, w) })
	}
}

// slowProgram is a Member whose NotifyMsg takes the time of a workload.
type slowProgram struct {
	Member
	workload
	turn    sync.Mutex
	greeted chan struct{} // closed by the empty message
}

func (p *slowProgram) NotifyMsg(msg []byte) {
	if len(msg) == 0 {
		close(p.greeted)
		return
	}
	if p.mutex {
		p.turn.Lock()
		defer p.turn.Unlock()
	}
	time.Sleep(p.work)
	if len(msg) == p.size {
		p.Member.NotifyMsg(msg)
	}
}

func (l Loopback) start(t *testing.T, name string, w workload) *slowProgram {
	p := &slowProgram{workload: w, greeted: make(chan struct{})}
	conf := memberlist.DefaultLANConfig()
	conf.Name = name
	conf.Transport = l.Open(name)
	conf.EnableCompression = false
	conf.TCPTimeout = time.Minute // the speed of the machine is not under test
	conf.Delegate = p
	conf.LogOutput = p
	p.Memberlist = Must(memberlist.Create(conf))
	t.Cleanup(func() { p.Shutdown() })
	return p
}

func (l Loopback) run(t *testing.T, w workload) {
	from := l.start(t, "from", w)
	to := l.start(t, "to", w)
	if _, err := from.Join([]string{"to/" + to.LocalNode().Address()}); err != nil {
		t.Fatal(err)
	}
	// The first packet lifts the rate limit of TLS handshakes.
	from.SendBestEffort(to.LocalNode(), nil)
	select {
	case <-to.greeted:
	case <-time.After(patience):
		t.Fatal("no packet has arrived")
	}
	msg := make([]byte, w.size)
	var sent atomic.Int32
	var first sync.Once
	var all sync.WaitGroup
	for range w.goroutines {
		all.Go(func() {
			for range w.each {
				err := from.SendReliable(to.LocalNode(), msg)
				if err == nil {
					sent.Add(1)
				} else if l.Refuses == nil || !l.Refuses(err) {
					first.Do(func() { t.Errorf("SendReliable has returned %v, want nil", err) })
				}
			}
		})
	}
	all.Wait()
	arrived := 0
	for last := time.Now(); arrived < int(sent.Load()) && time.Since(last) < patience; {
		time.Sleep(10 * time.Millisecond)
		if n := to.TakeMessages(); n > 0 {
			arrived += n
			last = time.Now()
		}
	}
	t.Logf("%d of %d calls have returned nil", sent.Load(), w.goroutines*w.each)
	if arrived < int(sent.Load()) || arrived == 0 {
		t.Errorf("%d messages have arrived, want %d. The log:\n%s", arrived, sent.Load(), to.Log())
	}
}
