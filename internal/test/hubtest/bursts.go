package hubtest

import (
	"fmt"
	"sync"
	"time"

	"github.com/swimguard/memberlist"
)

// Bursts checks that bursts of large messages arrive whole, without and with a key. The last one
// exceeds the memory for large frames, so some streams wait unread.
func Bursts(c *Cluster) {
	for i, burst := range []struct {
		messages, size int
		key            []byte
	}{{32, 1 << 20, nil}, {32, 200 << 10, make([]byte, 16)}, {48, 4 << 20, nil}} {
		c.Change = func(conf *memberlist.Config) {
			conf.EnableCompression = false
			conf.SecretKey = burst.key
		}
		from := c.Start(fmt.Sprint("from", i), c.Authority.Config(fmt.Sprint("from", i)))
		to := c.Start(fmt.Sprint("to", i), c.Authority.Config(fmt.Sprint("to", i)))
		c.Join(from, to)
		msg := make([]byte, burst.size)
		var all sync.WaitGroup
		for range burst.messages {
			all.Go(func() { from.SendReliable(to.LocalNode(), msg) })
		}
		all.Wait()
		time.Sleep(time.Second)
		if got := to.TakeMessages(); got != burst.messages {
			c.Errorf("%d of %d messages of %d bytes have arrived\n%s", got, burst.messages, burst.size, to.Log())
		}
	}
}

// StreamAfterKill checks that the first stream to a member that was killed reaches its successor.
func StreamAfterKill(c *Cluster) {
	c.Grow(2, c.Authority.Config)
	old := c.Members[1]
	old.Kill()
	restarted := c.Start(old.Name, c.Authority.Config(old.Name))
	err := c.Members[0].SendReliable(restarted.LocalNode(), []byte("x"))
	time.Sleep(time.Second)
	if got := restarted.TakeMessages(); err != nil || got != 1 {
		c.Errorf("%d of 1 messages have arrived: %v", got, err)
	}
}
