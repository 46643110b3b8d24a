// Package testprocess tells package memberlisttest what runs in the process of a member.
package testprocess

import (
	"slices"
	"sync"
	"sync/atomic"
)

// DropInLinked says that the program contains one of the drop-in modules.
var DropInLinked atomic.Bool

// Process holds the nodes that run on one transport of package memberlisttest, which embeds it.
// So a test cluster can end a node that the service hides, or whose constructor has not returned.
type Process struct {
	mu    sync.Mutex
	nodes []Node
}

// Node is a Memberlist or a Serf.
type Node interface{ Shutdown() error }

// process is not exported, so that embedding a Process adds nothing to a public type.
func (p *Process) process() *Process { return p }

// RunsOn adds node to the Process of a transport, if that has one.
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

// ShutDown shuts the nodes of p down, the upper layers first.
func ShutDown(p *Process) {
	p.mu.Lock()
	nodes := p.nodes
	p.nodes = nil
	p.mu.Unlock()
	for _, node := range slices.Backward(nodes) {
		node.Shutdown()
	}
}
