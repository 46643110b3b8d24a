package hooks

import (
	"os"
	"os/exec"
	"sync"
)

// childSet tracks the child processes that the agent has started. Any other child is an orphan,
// which the agent has inherited and must reap.
type childSet struct {
	// mu is held from before a child starts until it is in pids, so that the child is never
	// mistaken for an orphan.
	mu    sync.Mutex
	pids  map[int]bool
	ended chan os.Signal // has a value when a child may have ended
}

// children is global, because the children belong to the whole process.
var children = childSet{pids: map[int]bool{}, ended: make(chan os.Signal, 1)}

// start calls cmd.Start and records the child. If it succeeds, the caller must call wait.
func (c *childSet) start(cmd *exec.Cmd) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	err := cmd.Start()
	if err == nil {
		c.pids[cmd.Process.Pid] = true
	}
	return err
}

// wait calls cmd.Wait and forgets the child.
func (c *childSet) wait(cmd *exec.Cmd) error {
	err := cmd.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.pids, cmd.Process.Pid)
	select {
	case c.ended <- nil: // wake reapOrphans, whose search stops at an ended child of ours
	default:
	}
	return err
}
