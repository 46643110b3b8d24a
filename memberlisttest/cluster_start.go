package memberlisttest

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/testprocess"
)

const (
	// serviceTimeout is how long a service may take to start or to stop.
	serviceTimeout = 5 * time.Minute

	// startGap is how long startAll waits for one constructor before it launches the next. A
	// constructor that takes longer may be waiting for other members.
	startGap = time.Second
)

// startAll starts the named members together. It reserves all addresses first, so that each member
// gets all of them as seeds.
func (c *Cluster[M]) startAll(names ...string) {
	c.t.Helper()
	others := c.running()
	var seeds []string
	for _, p := range others {
		seeds = append(seeds, p.transport.Addr())
	}
	for _, name := range names {
		seeds = append(seeds, c.Network.reserve(name).String())
	}
	for _, name := range names {
		p := c.launch(name, slices.Clone(seeds))
		c.starting = append(c.starting, p)
		if ends(p.created, startGap) {
			c.checkCreated(p)
		}
	}
	for len(c.starting) > 0 {
		p := c.starting[0]
		c.awaitStart(p)
		c.starting = c.starting[1:]
		c.put(p)
		if !c.serviceJoins && len(others) > 0 {
			c.join(p, others)
		}
	}
}

// launch calls the constructor of a member on a new goroutine, and does not wait for it.
func (c *Cluster[M]) launch(name string, seeds []string) *process[M] {
	p := &process[M]{name: name, transport: c.Network.Transport(name)}
	conf := newConfig()
	conf.Name = name
	conf.Transport = p.transport
	conf.LogOutput = c.log.of(name)
	// This error remains if the constructor never returns because it calls t.Fatal or t.Skip.
	p.err = errors.New("its constructor has ended the test")
	p.created = background(func() {
		p.member, p.err = c.create(conf, seeds)
		p.probeInterval = conf.ProbeInterval
	})
	return p
}

// awaitStart waits for the constructor of p. It fails the test unless the member has started with
// the name and address that the cluster gave it.
func (c *Cluster[M]) awaitStart(p *process[M]) {
	c.t.Helper()
	advice := "use NewClusterWithSeeds, because this cluster joins a member only afterwards"
	if c.serviceJoins {
		advice = "check that it joins the given seeds, and that enough members run"
	}
	if err := c.await(p.created, "the constructor of "+p.name, "if it waits for other members, "+advice); err != nil {
		c.t.Fatalf("%v", err)
	}
	c.checkCreated(p)
	p.list = c.listOf(p.member)
	if p.list == nil {
		p.err = fmt.Errorf("the Memberlist of %s is nil", p.name)
		c.t.Fatalf("memberlisttest: %v", p.err)
	}
	// Register the Memberlist with its transport, so that Kill can shut it down. Create could not
	// do that if the service has wrapped the transport.
	testprocess.RunsOn(p.transport, p.list)
	if self := p.list.LocalNode(); self.Name != p.name || self.Address() != p.transport.Addr() {
		c.t.Fatalf("memberlisttest: %s at %s has started as %s at %s; keep the Name and the Transport of the given Config, "+
			"and with package serf, set NodeName to that Name", p.name, p.transport.Addr(), self.Name, self.Address())
	}
}

// checkCreated fails or skips the test if the constructor of p has not succeeded. The constructor
// must have ended.
func (c *Cluster[M]) checkCreated(p *process[M]) {
	c.t.Helper()
	if p.err == nil {
		return
	}
	if c.t.Skipped() {
		c.t.SkipNow()
	}
	if old := c.processes[p.name]; slices.Contains(c.killed, old) && !ends(old.closed, instant) {
		c.t.Logf("memberlisttest: the Shutdown or Close of the killed %s still runs; if it holds a lock, "+
			"let it return when its context ends, or sleep before Restart", p.name)
	}
	c.t.Fatalf("memberlisttest: %s does not start: %v", p.name, p.err)
}

// join joins p through one member that it can reach, and through all members that it cannot reach.
// p keeps retrying the latter, so it finds the other side when a partition heals, whichever of them
// still runs.
func (c *Cluster[M]) join(p *process[M], others []*process[M]) {
	var seeds []string
	hasReachable := false
	for _, other := range others {
		reachable := c.Network.canDial(p.name, other.name)
		if reachable && hasReachable {
			continue
		}
		hasReachable = hasReachable || reachable
		seeds = append(seeds, other.name+"/"+other.transport.Addr())
	}
	_, err := p.list.Join(seeds)
	c.logError(p, "Join", err)
}

// await waits until done is closed, which means that a call into the service has returned. On a
// timeout, a cluster from NewClusterWithSeeds returns an error. Other clusters log the advice and
// keep waiting.
func (c *Cluster[M]) await(done <-chan struct{}, what, advice string) error {
	c.t.Helper()
	timeout := max(serviceTimeout, c.Timeout)
	if ends(done, timeout) {
		return nil
	}
	err := fmt.Errorf("memberlisttest: %s has not returned after %v; %s", what, timeout, advice)
	if c.serviceJoins {
		return err
	}
	c.t.Logf("%v", err)
	fmt.Fprintln(os.Stderr, err) // also to stderr, because a test that times out loses its log
	<-done
	return nil
}

// background runs f on a new goroutine, because the service's code may never return. The returned
// channel is closed when f has ended.
func background(f func()) <-chan struct{} {
	done := make(chan struct{})
	go func() {
		defer close(done)
		f()
	}()
	return done
}

// ends reports whether done is closed within the timeout.
func ends(done <-chan struct{}, timeout time.Duration) bool {
	select {
	case <-done:
		return true
	case <-time.After(timeout):
		return false
	}
}
