//go:build !linux

package hooks

// reapOrphans does nothing here, because the agent is process 1 only in a Linux container.
func reapOrphans() (stop func()) { return func() {} }
