package broadcast

import (
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

// proxy accepts the connections from and to a member that is cut off, and discards their bytes.
type proxy struct {
	*memberlisttest.Transport
	cutOff *atomic.Value // the member's name
}

func (p proxy) DialAddressTimeout(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	if name := p.cutOff.Load(); name != to.Name && name != p.Name() {
		return p.Transport.DialAddressTimeout(to, timeout)
	}
	near, far := net.Pipe()
	go io.Copy(io.Discard, far)
	return near, nil
}

func TestOutageBehindAProxyIsRepaired(t *testing.T) {
	inCluster(t, 0, func(c *cluster) {
		var cutOff atomic.Value
		for i := range 4 {
			c.members = append(c.members, c.join(c.create(fmt.Sprint("m", i), func(conf *memberlist.Config) {
				conf.Transport = proxy{conf.Transport.(*memberlisttest.Transport), &cutOff}
				conf.SuspicionMult = 60 // the member stays listed, so no event restarts its digests
			})))
		}
		time.Sleep(5 * time.Second)

		cutOff.Store("m3")
		c.Partition([]string{"m3"})
		sender := c.members[1]
		c.must(sender.Send([]byte("x")))
		c.must(sender.Flush(c.t.Context()))
		c.must(sender.Memberlist().Shutdown())
		time.Sleep(20 * time.Second)
		c.expect(c.members[3], "", "")

		cutOff.Store("nobody")
		c.Heal()
		time.Sleep(30 * time.Second)
		c.expect(c.members[3], "m1:x", "")
	})
}
