package hubtest

import (
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/swimguard/memberlist"
)

// Bursts checks that bursts of large messages arrive whole, without and with a key.
func Bursts(c *Cluster) {
	for i, burst := range []struct {
		messages, size int
		key            []byte
	}{{32, 1 << 20, nil}, {32, 200 << 10, make([]byte, 16)}} {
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

// UnreadStreams checks that streams which wait unread, as for memory, stop no other stream.
func UnreadStreams(c *Cluster) {
	from, _ := c.Transport("from", c.Authority.Config("from"))
	to, socket := c.Transport("to", c.Authority.Config("to"))
	msg := make([]byte, 256<<10)
	var last net.Conn
	for i := range 40 {
		conn, err := from.DialAddressTimeout(memberlist.Address{Addr: socket.Node.Addr(), Name: "to"}, time.Second)
		if err != nil {
			c.Fatalf("stream %d was not opened: %v", i, err)
		}
		defer conn.Close()
		last = <-to.StreamCh()
		defer last.Close()
		go conn.Write(msg)
		time.Sleep(100 * time.Millisecond)
	}
	last.SetDeadline(time.Now().Add(time.Second))
	if n, err := io.ReadFull(last, make([]byte, len(msg))); err != nil {
		c.Errorf("the last stream has carried %d of %d bytes: %v", n, len(msg), err)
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
