package memberlisttest

import (
	"context"
	"fmt"
	"time"

	"github.com/swimguard/memberlist/internal/layer"
	"github.com/swimguard/memberlist/internal/testprocess"
)

const (
	// leaveTimeout is how long [Cluster.Stop] lets Leave take.
	leaveTimeout = 5 * time.Second

	// stopTimeout is the timeout of the context that a service's Shutdown or Close gets.
	stopTimeout = time.Minute

	// instant is the shortest sleep. In virtual time it returns once all other goroutines are
	// blocked.
	instant = time.Nanosecond
)

// Kill lets a member crash: its connections close, it sends nothing more, and its view.Group stops
// without a handover. For a host that loses power, call [Network.Partition] first.
//
// Go cannot kill goroutines, so Kill then calls the Shutdown or Close of the service, which can
// still write files. With [NewClusterOf], the Memberlist runs until that method returns, and Kill
// waits for it.
//
// With [NewClusterWithSeeds], the Memberlist and Serf stop first, and Kill lets no virtual time
// pass. The method must end its goroutines, although Leave fails and its context has ended.
func (c *Cluster[M]) Kill(name string) {
	c.t.Helper()
	p := c.named(name)
	if p.closed != nil {
		return
	}
	if c.serviceJoins {
		c.exitThenClose(p)
	} else {
		p.transport.kill()
		_, stopGroup := layer.Of(p.list).GroupContext()
		stopGroup()
		c.shutDown(p)
	}
	// Let the goroutines finish that end with the Memberlist, such as the one that holds the lock
	// on a view's Dir.
	time.Sleep(instant)
}

// exitThenClose kills the Memberlist first, and then calls the service's Shutdown or Close. In a
// synctest bubble it does not wait for that call.
func (c *Cluster[M]) exitThenClose(p *process[M]) {
	c.t.Helper()
	c.exit(p)
	c.beginClose(p, 0)
	if c.end.bubble == "" {
		c.awaitClose(p)
		return
	}
	c.killed = append(c.killed, p)
	ends(p.closed, instant) // let a quick Close finish, so that the test sees what it has written
}

// Stop ends a member gracefully: it leaves the cluster, and shuts down.
// In a cluster from [NewClusterWithSeeds], leaving is up to the Shutdown or Close of the service.
func (c *Cluster[M]) Stop(name string) {
	c.t.Helper()
	p := c.named(name)
	if !c.serviceJoins && p.transport.isOpen() {
		c.logError(p, "Leave", p.leave())
	}
	if c.serviceJoins && p.closed == nil && len(closersOf(p.member)) == 0 {
		c.t.Logf("memberlisttest: %s stops without leaving, because %T has no method Close or Shutdown", name, p.member)
	}
	if p.transport.isOpen() {
		p.stopped = true
	}
	c.shutDown(p)
}

func (p *process[M]) leave() error {
	if member, ok := any(p.member).(interface{ Leave() error }); ok {
		return member.Leave()
	}
	return p.list.Leave(leaveTimeout)
}

// shutDown calls the service's Shutdown or Close, and then stops whatever the service has left
// running.
func (c *Cluster[M]) shutDown(p *process[M]) {
	c.t.Helper()
	if p.closed != nil {
		return
	}
	c.beginClose(p, stopTimeout)
	c.awaitClose(p)
	c.exit(p)
}

// exit simulates the exit of the member's process: it closes the sockets, shuts down the Memberlist
// and its layers, and undoes any Network.Pause of the member.
func (c *Cluster[M]) exit(p *process[M]) {
	p.transport.kill()
	testprocess.ShutDown(&p.transport.nodes)
	c.Network.Resume(p.name)
}

// beginClose calls the service's Shutdown or Close methods in the background, once the service's
// constructor has succeeded. Their context ends after timeout, which is zero after a kill.
func (c *Cluster[M]) beginClose(p *process[M], timeout time.Duration) {
	p.closed = background(func() {
		<-p.created
		if p.err != nil {
			return
		}
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		for _, method := range c.closers(p) {
			err := method.call(ctx)
			if err != nil {
				c.end.recordCloseError(fmt.Errorf("the %s of %s has returned: %w", method.name, p.name, err))
			}
			if timeout > 0 { // errors are expected after a kill, so they are not logged
				c.logError(p, method.name, err)
			}
		}
	})
}

func (c *Cluster[M]) awaitClose(p *process[M]) {
	c.t.Helper()
	const advice = "it must also return if no member answers, and if its Memberlist is shut down; " +
		"if it is only slow, raise Cluster.Timeout"
	if err := c.await(p.closed, "the Shutdown or Close of "+p.name, advice); err != nil {
		c.t.Errorf("%v", err)
	}
}

// close is the cleanup after the test.
func (c *Cluster[M]) close() {
	c.t.Helper()
	c.log.close() // stop logging, so that a failure is the last thing in the test's output
	if unknown := c.Network.unknownInFaults(); len(unknown) > 0 {
		c.t.Logf("memberlisttest: the test has set a fault for %q, but the members were %q", unknown, c.names)
	}
	for _, p := range c.starting {
		c.exit(p)
		c.beginClose(p, 0)
	}
	for _, p := range c.all() {
		c.shutDown(p)
	}
	c.Network.Close()
	for _, p := range c.killed {
		c.awaitClose(p)
	}
}
