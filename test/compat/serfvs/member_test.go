package serfvs

import (
	"bytes"
	"flag"
	"sync"
	"sync/atomic"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/serf"
)

var showLog = flag.Bool("log", false, "show the log of every member")

// kind is one of the two libraries.
type kind struct {
	name  string
	start func(*member, settings) (library, error)
}

// settings are what differs from the default configuration.
type settings struct {
	tags       map[string]string
	key        []byte
	label      string
	snapshot   string
	version    uint8
	noPushPull bool
	thorough   bool // each message is sent twice as often
}

// library is a running Serf of either kind.
type library interface {
	Join(existing []string, ignoreOld bool) (int, error)
	Leave() error
	Shutdown() error
	ShutdownCh() <-chan struct{}
	SetTags(map[string]string) error
	UserEvent(name string, payload []byte, coalesce bool) error
	RemoveFailedNode(name string) error
	RemoveFailedNodePrune(name string) error
	Stats() map[string]string

	view() map[string]entry
	ask(name string, payload []byte, p params) (replies, error) // returns at the deadline
	changeKey(verb, key string) error
	listKeys() (all, primary map[string]int, err error)
	distance(name string) time.Duration // 0 if there is no coordinate
}

type params = serf.QueryParam

// entry is what one member knows about another.
type entry struct {
	status, ip string
	tags       map[string]string
	version    uint8
}

// replies are the result of a query.
type replies struct {
	answers []serf.Answer
	acks    []string
}

func collect[R ~struct {
	From    string
	Payload []byte
}](responses <-chan R, acks <-chan string) (r replies) {
	sent := time.Now()
	for response := range responses {
		a := serf.NodeResponse(response)
		r.answers = append(r.answers, serf.Answer{From: a.From, Payload: a.Payload, Took: time.Since(sent)})
	}
	for len(acks) > 0 {
		r.acks = append(r.acks, <-acks)
	}
	return r
}

// member is a program that notes its events, and answers queries with their payload and its name.
type member struct {
	library
	c         *cluster
	name      string
	transport *memberlisttest.Transport
	closing   atomic.Bool // the incumbent logs an error if it shuts down during a probe

	mu    sync.Mutex
	notes map[string]int
}

// SetTags lets the timers of this instant run first. The incumbent's SetTags times out if they
// finish the broadcast before the call begins to wait for it.
func (m *member) SetTags(tags map[string]string) error {
	synctest.Wait()
	return m.library.SetTags(tags)
}

// eventRoom is the capacity of the event channel, as in Serf's agent.
const eventRoom = 64

// eventLoop ends with the cluster.
func eventLoop[E any](m *member, events <-chan E, handle func(E)) {
	for {
		select {
		case e := <-events:
			handle(e)
		case <-m.c.done:
			return
		}
	}
}

func (m *member) handleEvent(name string, payload []byte, coalesce bool) {
	switch {
	case m.c.onEvent != nil:
		m.c.onEvent(payload, coalesce)
	case coalesce:
		m.note("event " + name + " " + string(payload) + " coalesce")
	default:
		m.note("event " + name + " " + string(payload))
	}
}

// unanswered is the name of a query that no member answers.
const unanswered = "unanswered"

func (m *member) handleQuery(name string, payload []byte, respond func([]byte) error) {
	m.note("query " + name)
	if name == unanswered {
		return
	}
	if err := respond([]byte(string(payload) + m.name)); err != nil {
		m.c.t.Errorf("%s answers %s: %v", m.name, name, err)
	}
}

func (m *member) note(what string) {
	if m.c.measuring {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.notes[what]++
}

func (m *member) count(what string) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.notes[what]
}

// logLine is the note for each line above the level DEBUG. At that level Serf logs every message
// that it receives, reminders too.
const logLine = "log line"

// Write takes a line of the log. A warning or an error fails the test while the cluster is healthy.
func (m *member) Write(line []byte) (int, error) {
	if !bytes.Contains(line, []byte("[DEBUG]")) {
		m.note(logLine)
	}
	if bytes.Contains(line, []byte("EventMemberFailed")) || bytes.Contains(line, []byte("handler queue full")) {
		m.c.alarms.Add(1)
	}
	if bytes.Contains(line, []byte("Refuting a dead message")) && m.c.mayRefute.Swap(false) {
		return len(line), nil
	}
	if !m.c.troubled.Load() && !m.closing.Load() && (bytes.Contains(line, []byte("[WARN")) || bytes.Contains(line, []byte("[ERR"))) {
		m.c.t.Errorf("%s: %s", m.name, bytes.TrimSpace(line))
	} else if *showLog {
		m.c.t.Logf("%s: %s", m.name, bytes.TrimSpace(line))
	}
	return len(line), nil
}

func (m *member) stopped() bool {
	select {
	case <-m.ShutdownCh():
		return true
	default:
		return false
	}
}
