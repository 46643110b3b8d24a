package tlstransport

import (
	"crypto/tls"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/hubtest"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// Seven members take each step of the move, one member after the other, and keep their addresses. They
// exchange messages after each change. Certificates last 10 s, and the move takes about a minute.
func TestMoveFromUDPToTLSAndBack(t *testing.T) {
	testkit.Long(t)
	udp := func(s *hubtest.Socket, _ *tls.Config) memberlist.NodeAwareTransport { return s.Node }
	hubtest.Run(t, udp, func(c *hubtest.Cluster) {
		renewing := func(name string) *tls.Config { return c.Authority.Renewing(name, 10*time.Second) }
		c.Grow(7, renewing)
		sendOld := map[string]*atomic.Bool{}
		both := func(old bool) hubtest.Open {
			return func(s *hubtest.Socket, conf *tls.Config) memberlist.NodeAwareTransport {
				send := new(atomic.Bool)
				send.Store(old)
				sendOld[s.Node.Name()] = send
				return hubtest.Must(New(Config{Old: s.Node, SendOld: send.Load, Dial: s.Dial, TLS: conf, Verify: VerifyName}))
			}
		}
		restartAll := func(with hubtest.Open) {
			c.Open = with
			for i, m := range c.Members {
				m.Shutdown()
				time.Sleep(100 * time.Millisecond)
				c.Members[i] = c.Start(m.Name, renewing(m.Name))
				c.Join(c.Members[i], c.Members[(i+1)%7])
				time.Sleep(time.Second) // the pause after a failed dial
				c.Talk(1)
			}
		}
		switchAll := func(old bool) {
			for _, m := range c.Members {
				sendOld[m.Name].Store(old)
				c.Talk(1)
			}
		}
		restartAll(both(true))
		if log := c.Members[0].Log(); !strings.Contains(log, "without a certificate can still join") {
			c.Errorf("no warning in\n%s", log)
		}
		switchAll(false)
		before := c.Network.Stats().Sent
		restartAll(open)
		restartAll(both(false))
		if n := c.Network.Stats().Sent - before; n > 0 {
			c.Errorf("%d packets went by UDP", n)
		}
		switchAll(true)
		restartAll(udp)
		time.Sleep(time.Minute)
		c.AllSee(c.Members)
		c.NoneLeft()
	})
}
