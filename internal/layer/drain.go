package layer

import "context"

// Sender is a Delegate that queues messages of its own, which a Shutdown after Leave sends.
type Sender interface {
	// SendQueued stops accepting messages, so that a steady sender cannot prolong it. It reports
	// whether the queued ones are sent before ctx ends.
	SendQueued(ctx DrainContext) bool
}

// DrainContext ends when Shutdown waits no longer.
type DrainContext context.Context

// Drain does the waiting of a Shutdown after Leave, for a layer that stops before its node.
func (n *Node) Drain() { n.life.Drain() }

// DrainHasBegun reports whether Drain or Shutdown has been called.
func (n *Node) DrainHasBegun() bool { return n.life.DrainHasBegun() }
