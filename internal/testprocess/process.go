// Package testprocess lets package memberlisttest find the nodes that run in a member's simulated
// process.
package testprocess

import (
	"slices"
	"sync"
	"sync/atomic"
)

// DropInLinked says that the program contains one of the drop-in modules.
var DropInLinked atomic.Bool

// Process lists the nodes that use one memberlisttest transport, which embeds it. With the list, a
// test cluster can shut down a node that the service under test does not expose, or whose
// constructor has not returned yet.
type Process struct {
	mu    sync.Mutex
	nodes []Node
}

// Node is a Memberlist or a Serf.
type Node interface{ Shutdown() error }

// process is not exported, so that embedding a Process adds nothing to a public type.
func (p *Process) process() *Process { return p }

// RunsOn registers node with transport, if the transport embeds a Process.
func RunsOn(transport any, node Node) {
	if t, ok := transport.(interface{ process() *Process }); ok {
		p := t.process()
		p.mu.Lock()
		defer p.mu.Unlock()
		if !slices.Contains(p.nodes, node) {
			p.nodes = append(p.nodes, node)
		}
	}
}

// IsSimulated reports whether transport embeds a Process.
func IsSimulated(transport any) bool {
	_, ok := transport.(interface{ process() *Process })
	return ok
}

// ShutDown shuts down the nodes of p, the newest first, so a Serf stops before its Memberlist.
func ShutDown(p *Process) {
	p.mu.Lock()
	nodes := p.nodes
	p.nodes = nil
	p.mu.Unlock()
	for _, node := range slices.Backward(nodes) {
		node.Shutdown()
	}
}
