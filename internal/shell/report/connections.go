package report

import (
	"cmp"
	"sync"
	"time"

	"github.com/swimguard/memberlist/internal/human"
)

// staleAfter is how long a finding lasts if nothing confirms or disproves it, for example because
// push/pulls are off.
const staleAfter = 10 * time.Minute

// Connections records the evidence that TCP is blocked or push/pulls fail, for the node's list of
// problems.
type Connections struct {
	mu                      sync.Mutex // leaf lock
	reached                 time.Time
	inbound, outbound, sync finding
	failedSync              string // peer of the last push/pull, if it failed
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

// UseTLS records that the transport uses TLS. If only new connections fail, the likely cause is
// then a bad certificate renewal: the open connections still carry packets.
func (c *Connections) UseTLS() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.overTLS = true
}

// Reached records that a request has arrived over a stream.
func (c *Connections) Reached() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.reached = time.Now()
	c.inbound = finding{}
}

// ReachedWithin reports whether a request has arrived over a stream within d. This distinguishes
// blocked UDP, where TCP pings still arrive, from a wrong advertised address.
func (c *Connections) ReachedWithin(d time.Duration) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Since(c.reached) < d
}

func (c *Connections) notReachedBy(member string) {
	c.set(&c.inbound, human.Name(member)+" cannot open a TCP connection to it")
}

// Opened records that this node has opened a stream.
func (c *Connections) Opened() { c.set(&c.outbound, "") }

// CannotOpen records that this node could not open a stream to member, or to any other that it
// tried.
func (c *Connections) CannotOpen(member string) {
	c.set(&c.outbound, "it cannot open TCP connections to "+human.Name(member)+" or any other member")
}

// Synced records the result of a push/pull with member. Repeated failures become a finding only if
// they involve different members, because a single member may be at fault itself. If only is true,
// there is no other peer, so failures with this one are enough.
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

// Forget drops the findings. It is called when a fault of the whole network explains them.
func (c *Connections) Forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.inbound = finding{}
	c.outbound = finding{}
	c.sync = finding{}
	c.failedSync = ""
}

// Findings returns texts that say why TCP seems blocked, and why push/pulls fail. Each may be
// empty.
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
