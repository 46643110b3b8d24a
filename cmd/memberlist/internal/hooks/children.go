package hooks

import (
	"os"
	"os/exec"
	"sync"
)

// childSet has the processes that this one has started. Any other child is an orphan that it has inherited.
type childSet struct {
	mu    sync.Mutex // held from before a start until pids has the child, so that it never looks like an orphan
	pids  map[int]bool
	ended chan os.Signal // has a value when a child may have ended
}

// children is global, because the children belong to the whole process.
var children = childSet{pids: map[int]bool{}, ended: make(chan os.Signal, 1)}

// start is cmd.Start. Unless it fails, wait must follow.
func (c *childSet) start(cmd *exec.Cmd) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	err := cmd.Start()
	if err == nil {
		c.pids[cmd.Process.Pid] = true
	}
	return err
}

// wait is cmd.Wait.
func (c *childSet) wait(cmd *exec.Cmd) error {
	err := cmd.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.pids, cmd.Process.Pid)
	select {
	case c.ended <- nil: // this child may have hidden orphans that have ended too
	default:
	}
	return err
}
