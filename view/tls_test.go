package view_test

import (
	"crypto/tls"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/hubtest"
	"github.com/swimguard/memberlist/tlstransport"
	"github.com/swimguard/memberlist/view"
)

func TestGroupNeedsNeitherUDPNorAKeyOverMutualTLS(t *testing.T) {
	for _, plain := range []bool{false, true} {
		open := func(s *hubtest.Socket, conf *tls.Config) memberlist.NodeAwareTransport {
			if plain {
				conf = nil
			}
			return hubtest.Must(tlstransport.New(tlstransport.Config{Listener: s, Dial: s.Dial, TLS: conf, Plain: plain}))
		}
		hubtest.Run(t, open, func(c *hubtest.Cluster) {
			c.Grow(3, func(name string) *tls.Config { return c.Authority.Config(name) })
			var log journal
			var group *view.Group
			for _, m := range c.Members {
				group = hubtest.Must(view.Start(m.Memberlist, view.Config{Expect: 3, Slog: slog.New(slog.NewTextHandler(&log, nil))}))
				defer group.Shutdown()
			}
			time.Sleep(2 * lease)
			if group.Status().LeaseLeft == 0 || strings.Contains(log.String(), "anybody") != plain {
				c.Errorf("plain %v: %s", plain, &log)
			}
		})
	}
}
