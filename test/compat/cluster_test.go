package compat

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"
)

// cluster is nodes of both kinds on one medium.
type cluster struct {
	t      *testing.T
	medium medium
	mode   mode
	pace   pace
	nodes  []node // the running nodes
	plan   []setup
	kinds  []kind
	unit   time.Duration // timeouts are multiples of this; it is the PushPullInterval
	words  int           // a counter that makes the texts of user messages unique
}

// proportion is how many nodes of each kind there are, and which kind starts.
type proportion struct {
	ours, theirs int
	first        kind
}

func (p proportion) String() string {
	if p.first == ours {
		return fmt.Sprintf("%d ours + %d theirs", p.ours, p.theirs)
	}
	return fmt.Sprintf("%d theirs + %d ours", p.theirs, p.ours)
}

// kinds returns the kind of each node. The kinds alternate as long as possible.
func (p proportion) kinds() (kinds []kind) {
	left := [2]int{p.ours, p.theirs}
	next := p.first
	for left[0]+left[1] > 0 {
		if left[next] == 0 {
			next = next.other()
		}
		kinds = append(kinds, next)
		left[next]--
		next = next.other()
	}
	return kinds
}

func newCluster(t *testing.T, m medium, md mode, pc pace, p proportion) *cluster {
	c := &cluster{t: t, medium: m, mode: md, pace: pc, kinds: p.kinds(), unit: pc.pushPull}
	counts := [2]int{}
	for i, k := range c.kinds {
		// While the kinds alternate, every second node of each kind has already migrated.
		c.plan = append(c.plan, c.setup(fmt.Sprintf("%s-%d", k, counts[k]), counts[k]%2 == 0 != (i%2 == 0)))
		counts[k]++
	}
	return c
}

// setup returns the setup of a node in the cluster's mode.
func (c *cluster) setup(name string, migrated bool) setup {
	s := setup{name: name, meta: "meta of " + name, compress: true, protocol: 2, verifyIn: true, verifyOut: true, pace: c.pace}
	c.mode.configure(&s, migrated)
	return s
}

// start starts all nodes. They do not join yet.
func (c *cluster) start() {
	c.t.Helper()
	for i, s := range c.plan {
		c.add(c.kinds[i], s)
	}
}

func (c *cluster) add(k kind, s setup) node {
	c.t.Helper()
	n, err := c.medium.start(k, s)
	if err != nil {
		c.t.Fatalf("start %s: %v", s.name, err)
	}
	c.nodes = append(c.nodes, n)
	return n
}

// joinFirst lets these nodes join the first one.
func (c *cluster) joinFirst(nodes ...node) {
	c.t.Helper()
	for _, n := range nodes {
		if err := n.join(c.nodes[0].addr()); err != nil {
			c.t.Fatalf("%s joins: %v", n.name(), err)
		}
	}
}

// close stops everything. Streams in flight may take TCPTimeout to end.
func (c *cluster) close() {
	for _, n := range c.nodes {
		n.shutdown()
	}
	c.medium.close()
}

// remove takes a node out of c.nodes. The others must then stop listing it.
func (c *cluster) remove(n node) {
	c.nodes = slices.DeleteFunc(c.nodes, func(m node) bool { return m == n })
}

// of returns the living nodes of a kind.
func (c *cluster) of(k kind) (found []node) {
	for _, n := range c.nodes {
		if n.kind() == k {
			found = append(found, n)
		}
	}
	return found
}

// mixed reports whether there are nodes of both kinds.
func (c *cluster) mixed() bool { return len(c.of(ours)) > 0 && len(c.of(theirs)) > 0 }

// speakers returns one running node of each kind.
func (c *cluster) speakers() (found []node) {
	for _, k := range []kind{ours, theirs} {
		if of := c.of(k); len(of) > 0 {
			found = append(found, of[len(of)-1])
		}
	}
	return found
}

// wait lets time pass.
func (c *cluster) wait(d time.Duration) { <-time.After(d) }

// eventually waits until why returns "". Otherwise it fails the test with the text that why returns.
// On the real clock it waits up to a minute longer, because the machine may be busy.
func (c *cluster) eventually(within time.Duration, what string, why func() string) {
	c.t.Helper()
	within = min(within*c.pace.patience, within+time.Minute)
	deadline := time.Now().Add(within)
	for {
		reason := why()
		if reason == "" {
			return
		}
		if time.Now().After(deadline) {
			c.t.Errorf("%s: not within %v: %s", what, within, reason)
			c.dump()
			c.t.FailNow()
		}
		c.wait(c.pace.gossip / 2)
	}
}

// dump logs each node's members and the end of its log.
func (c *cluster) dump() {
	for _, n := range c.nodes {
		log := n.book().logSince(mark{}, "")
		log = log[max(0, len(log)-60):]
		c.t.Logf("%s sees %v\n%v", n.name(), slices.Sorted(maps.Keys(n.members())), log)
	}
}

// truth is what every node should list. It does not hold a book's lock while it calls a library,
// because the incumbent holds its own lock while it logs to the book.
func truth(nodes []node) map[string]string {
	want := map[string]string{}
	for _, n := range nodes {
		want[n.name()] = n.addr().String() + " " + string(n.book().NodeMeta(0))
	}
	return want
}

// agree returns a function for eventually. That function says which node's view differs from the
// truth about these nodes.
func agree(nodes []node) func() string {
	want := truth(nodes)
	return func() string {
		for _, n := range nodes {
			if got := n.members(); !maps.Equal(got, want) {
				return fmt.Sprintf("%s sees %v, not %v", n.name(), got, want)
			}
		}
		return ""
	}
}

// marks returns the current end of each node's record.
func (c *cluster) marks() map[node]mark {
	m := map[node]mark{}
	for _, n := range c.nodes {
		m[n] = n.book().mark()
	}
	return m
}

// nobodyLeft explains which living node was reported as gone.
func (c *cluster) nobodyLeft(since map[node]mark) string {
	return c.left(since, func(string) bool { return true })
}

// left explains which node was reported as gone. It looks only at names for which meant is true.
func (c *cluster) left(since map[node]mark, meant func(name string) bool) string {
	for n, m := range since {
		for _, e := range n.book().eventsSince(m) {
			if e.kind == "leave" && meant(e.name) {
				return fmt.Sprintf("%s was told that %s is gone", n.name(), e.name)
			}
		}
	}
	return ""
}

func first(keys [][]byte) []byte {
	if len(keys) == 0 {
		return nil
	}
	return keys[0]
}

// joined is the result of joining one address.
func joined(n int, err error) error {
	if err == nil && n != 1 {
		err = errors.New("joined nobody")
	}
	return err
}
