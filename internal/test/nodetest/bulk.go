package nodetest

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

// BulkUser is a Delegate for large messages and states. It counts them, and keeps none.
type BulkUser struct {
	memberlist.NopDelegate
	State  []byte
	Before func(method string) // called first by each of the three callbacks; may be nil

	Messages, States atomic.Int32
	Log              LogLines
}

func (u *BulkUser) call(method string) {
	if u.Before != nil {
		u.Before(method)
	}
}

func (u *BulkUser) NotifyMsg([]byte) {
	u.call("NotifyMsg")
	u.Messages.Add(1)
}

func (u *BulkUser) LocalState(bool) []byte {
	u.call("LocalState")
	return u.State
}

func (u *BulkUser) MergeRemoteState([]byte, bool) {
	u.call("MergeRemoteState")
	u.States.Add(1)
}

// Config returns the settings of a node with this Delegate and log. It compresses nothing, and
// starts no push/pull or gossip by itself.
func (u *BulkUser) Config(network *memberlisttest.Network, name string) *memberlist.Config {
	c := memberlist.DefaultLANConfig()
	c.Name = name
	c.Transport = network.Transport(name)
	c.Delegate = u
	c.LogOutput = &u.Log
	c.EnableCompression = false
	Quiet(c)
	return c
}

// SendBurst sends n copies of msg at once with SendReliable, and returns when all calls have.
func SendBurst(t *testing.T, from, to *memberlist.Memberlist, n int, msg []byte) {
	var all sync.WaitGroup
	for range n {
		all.Go(func() {
			if err := from.SendReliable(to.LocalNode(), msg); err != nil {
				t.Errorf("one of %d calls of SendReliable: %v", n, err)
			}
		})
		time.Sleep(time.Microsecond) // memberlisttest refuses over 128 dials that arrive in one instant
	}
	all.Wait()
}
