package broadcast

import (
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
)

func TestShutdownSendsWhatIsQueued(t *testing.T) {
	for _, size := range []int{2, 12} {
		inCluster(t, size, func(c *cluster) {
			m := c.members[0]
			c.must(m.Memberlist().Leave(5 * time.Second))
			for range 200 {
				c.must(m.Send(make([]byte, 1000)))
			}
			go func() { // a steady sender must get an error, and not prolong Shutdown
				err := m.Send(nil)
				for ; err == nil; err = m.Send(nil) {
					time.Sleep(time.Millisecond)
				}
				if !errors.Is(err, memberlist.ErrShutdown) {
					c.t.Errorf("Send = %v during Shutdown, want ErrShutdown", err)
				}
			}()
			c.must(m.Memberlist().Shutdown())
			time.Sleep(30 * time.Second)
			for _, other := range c.members[1:] {
				if got, want := other.Stats().Received, m.Stats().Sent; got != want {
					c.t.Errorf("%s of %d members has got %d messages, want %d", other.name(), size, got, want)
				}
			}
		})
	}
}

func TestShutdownDeliversOnlyWhatHasArrived(t *testing.T) {
	inCluster(t, 1, func(c *cluster) {
		conf := memberlist.DefaultLANConfig()
		conf.Name = "slow"
		conf.Transport = c.Transport(conf.Name)
		conf.LogOutput = io.Discard
		var handled atomic.Int64
		bus, err := Create(conf, Options{Receive: func(string, []byte) {
			time.Sleep(20 * time.Millisecond)
			handled.Add(1)
		}})
		c.must(err)
		list := c.join(&member{Bus: bus}).Memberlist()
		time.Sleep(5 * time.Second)
		for range 60 {
			c.must(c.members[0].Send(nil))
		}
		c.must(list.Leave(5 * time.Second))
		late := append([]byte(magic), record{sender: sender{name: "m0"}, number: 1, made: time.Now()}.encode(time.Now())...)
		time.AfterFunc(time.Millisecond, func() { c.members[0].Memberlist().SendBestEffort(list.LocalNode(), late) })
		c.must(list.Shutdown())
		if got, arrived := handled.Load(), bus.Stats().Received; got != 60 || arrived != 61 {
			c.t.Errorf("Receive has returned for %d of %d messages, want 60 of 61", got, arrived)
		}
		time.Sleep(time.Second)
	})
}
