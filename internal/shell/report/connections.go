package report

import (
	"cmp"
	"sync"
	"time"

	"github.com/swimguard/memberlist/internal/human"
)

// staleAfter ends a finding that nothing has repeated or disproved, as without push/pulls.
const staleAfter = 10 * time.Minute

// Connections is what a node has seen of its streams, for its list of problems.
type Connections struct {
	mu                      sync.Mutex // leaf
	reached                 time.Time
	inbound, outbound, sync finding
	failedSync              string // the partner of the last push/pull, if that has failed
	overTLS                 bool
}

type finding struct {
	text string
	at   time.Time
}

func (f finding) current() string {
	if time.Since(f.at) > staleAfter {
		return ""
	}
	return f.text
}

func (c *Connections) set(f *finding, text string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	*f = finding{text, time.Now()}
}

// UseTLS says that all traffic needs certificates. After a bad renewal new connections fail, while
// the open ones still carry packets.
func (c *Connections) UseTLS() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.overTLS = true
}

// Reached says that a request has arrived over a stream.
func (c *Connections) Reached() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.reached = time.Now()
	c.inbound = finding{}
}

// ReachedWithin tells blocked UDP from a wrong address. Only in the first case do the members' pings arrive over streams.
func (c *Connections) ReachedWithin(d time.Duration) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Since(c.reached) < d
}

func (c *Connections) notReachedBy(member string) {
	c.set(&c.inbound, human.Name(member)+" cannot open a TCP connection to it")
}

// Opened says that this node has opened a stream.
func (c *Connections) Opened() { c.set(&c.outbound, "") }

// CannotOpen says that streams to this member and to others have failed.
func (c *Connections) CannotOpen(member string) {
	c.set(&c.outbound, "it cannot open TCP connections to "+human.Name(member)+" or any other member")
}

// Synced takes the result of a push/pull. Failures with one member may be its fault, unless it is the only other one.
func (c *Connections) Synced(member string, only bool, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err == nil {
		c.sync, c.failedSync = finding{}, ""
		return
	}
	if c.failedSync != "" && (c.failedSync != member || only) {
		c.sync = finding{"its member-list syncs keep failing, the last with " + human.Name(member) + ": " + err.Error(), time.Now()}
	}
	c.failedSync = member
}

// Forget drops the findings, because a fault of the whole network explains them.
func (c *Connections) Forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.inbound = finding{}
	c.outbound = finding{}
	c.sync = finding{}
	c.failedSync = ""
}

// Findings says why TCP seems blocked, and why push/pulls fail. Each may be empty.
func (c *Connections) Findings() (blocked, syncs string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	blocked = cmp.Or(c.outbound.current(), c.inbound.current())
	switch {
	case blocked == "":
	case c.overTLS:
		blocked += ", although older connections work; its TLS certificate or authorities may be wrong"
	default:
		blocked += ", although UDP works"
	}
	return blocked, c.sync.current()
}
