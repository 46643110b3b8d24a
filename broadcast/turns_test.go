package broadcast

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

// callCounter counts the calls of Receive, and notes that count at a direct message and at a leave.
type callCounter struct {
	memberlist.NopDelegate
	received, atDirect, atLeave atomic.Int32
}

func (d *callCounter) NotifyMsg([]byte)              { d.atDirect.Store(d.received.Load()) }
func (d *callCounter) NotifyLeave(*memberlist.Node)  { d.atLeave.Store(d.received.Load()) }
func (d *callCounter) NotifyJoin(*memberlist.Node)   {}
func (d *callCounter) NotifyUpdate(*memberlist.Node) {}

// slowAtN2 is a cluster in which n1 broadcasts, n2 has a slow Receive, and n3 sends direct messages.
type slowAtN2 struct {
	*memberlisttest.Cluster[*Bus]
	callCounter
	t *testing.T
}

func newSlowAtN2(t *testing.T, takes time.Duration, changes ...func(*memberlist.Config)) *slowAtN2 {
	c := &slowAtN2{t: t}
	c.Cluster = memberlisttest.NewClusterOf(t, 3, func(conf *memberlist.Config) (*Bus, error) {
		if conf.Name != "n2" {
			return Create(conf, Options{})
		}
		conf.Delegate, conf.Events = &c.callCounter, &c.callCounter
		for _, change := range changes {
			change(conf)
		}
		return Create(conf, Options{Receive: func(string, []byte) {
			c.received.Add(1)
			time.Sleep(takes)
		}})
	})
	return c
}

func (c *slowAtN2) broadcast(count int) {
	for range count {
		if err := c.Member("n1").Send(make([]byte, 20)); err != nil {
			c.t.Fatal(err)
		}
	}
}

func (c *slowAtN2) sendDirect() {
	to := c.Member("n2").Memberlist().LocalNode()
	if err := c.Member("n3").Memberlist().SendBestEffort(to, []byte("direct")); err != nil {
		c.t.Fatal(err)
	}
}

func TestDirectMessageDoesNotHoldUpTheBroadcastsBeforeALeave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newSlowAtN2(t, time.Millisecond/2)
		c.broadcast(100)
		time.Sleep(25 * time.Millisecond)
		go c.Member("n1").Memberlist().Leave(time.Second)
		time.Sleep(time.Millisecond)
		c.sendDirect()
		time.Sleep(5 * time.Second)
		if got := c.atLeave.Load(); got != 100 {
			t.Errorf("NotifyLeave has come after %d of 100 messages", got)
		}
	})
}

func TestDirectMessageOvertakesARepairOverTCP(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newSlowAtN2(t, 20*time.Millisecond)
		c.broadcast(1000)
		time.Sleep(time.Second)
		c.Network.SetLink(memberlisttest.Any, "n2", memberlisttest.Faults{Loss: 1})
		c.broadcast(3000)
		time.Sleep(9 * time.Second)
		c.Network.ResetLink(memberlisttest.Any, "n2")
		before := c.received.Load()
		c.sendDirect()
		time.Sleep(100 * time.Second)
		if waited := c.atDirect.Load() - before; waited < 0 || waited > 3 || c.received.Load() != 4000 {
			t.Errorf("the direct message has waited for %d of %d calls", waited, c.received.Load())
		}
	})
}

// busyDelegate takes a fixed time for each direct message.
type busyDelegate struct {
	memberlist.NopDelegate
	takes time.Duration
	calls atomic.Int32
}

func (d *busyDelegate) install(conf *memberlist.Config) { conf.Delegate = d }

func (d *busyDelegate) NotifyMsg([]byte) {
	d.calls.Add(1)
	time.Sleep(d.takes)
}

// load sends direct messages and broadcasts at these rates a second, which are multiples of ten.
func (c *slowAtN2) load(seconds, directRate, broadcastRate int) {
	for i := range seconds * directRate {
		if i%(directRate/10) == 0 {
			c.broadcast(broadcastRate / 10)
		}
		c.sendDirect()
		time.Sleep(time.Second / time.Duration(directRate))
	}
}

func TestBusyNotifyMsgLeavesTimeForReceive(t *testing.T) {
	const seconds = 30
	for name, row := range map[string]struct{ directRate, broadcastRate, mayWait int }{
		// A broadcast waits for the direct messages before it, whose full queue takes 2.4 s.
		"NotifyMsg falls behind":  {600, 150, 3 * 150},
		"NotifyMsg just keeps up": {480, 400, 8200},
	} {
		synctest.Test(t, func(t *testing.T) {
			direct := &busyDelegate{takes: 2 * time.Millisecond}
			c := newSlowAtN2(t, time.Millisecond, direct.install)
			c.load(seconds, row.directRate, row.broadcastRate)
			if waiting := seconds*row.broadcastRate - int(c.received.Load()); waiting > row.mayWait {
				t.Errorf("%s: %d broadcasts wait", name, waiting)
			}
			if calls := direct.calls.Load(); calls < seconds*400 {
				t.Errorf("%s: only %d calls of NotifyMsg", name, calls)
			}
		})
	}
}

// NotifyMsg needs 70 % of the time, and the broadcasts can wait.
func TestBulkSendDisplacesNoDirectMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		direct := &busyDelegate{takes: 2 * time.Millisecond}
		c := newSlowAtN2(t, 5*time.Millisecond, direct.install)
		c.broadcast(3000)
		c.load(20, 350, 0)
		time.Sleep(15 * time.Second)
		if direct.calls.Load() != 20*350 || c.received.Load() != 3000 {
			t.Errorf("%d direct messages and %d broadcasts have arrived", direct.calls.Load(), c.received.Load())
		}
	})
}

func TestBlockedNotifyMsgDelaysTheNextMessageBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		direct := &busyDelegate{takes: 10 * time.Second}
		c := newSlowAtN2(t, 20*time.Millisecond, direct.install)
		c.broadcast(1000)
		time.Sleep(time.Second)
		c.sendDirect()
		time.Sleep(time.Second)
		c.load(2, 1000, 0) // overflows the queue
		time.Sleep(direct.takes - time.Second)
		if calls := direct.calls.Load(); calls != 2 {
			t.Errorf("%d calls of NotifyMsg 2 s after the first has returned, want 2", calls)
		}
	})
}
