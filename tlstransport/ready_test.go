package tlstransport

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/sockets"
	"github.com/swimguard/memberlist/internal/test/hubtest"
)

func TestFirstNodeIsReadyUnlessASeedRefusesIt(t *testing.T) { hubtest.FirstNodeIsReady(t, open) }

func TestSeedThatAcceptsAndStallsIsSomebody(t *testing.T) {
	for _, open := range []hubtest.Open{open, openPlain} {
		hubtest.Run(t, open, func(c *hubtest.Cluster) {
			transport, _ := c.Transport("first", c.Authority.Config("first"))
			defer transport.Shutdown()
			_, err := transport.DialTimeout(c.Network.Transport("stalled").Addr(), time.Second)
			if !errors.Is(err, context.DeadlineExceeded) || sockets.FoundNobody(err) {
				c.Errorf("%v: nobody is there: %v", err, sockets.FoundNobody(err))
			}
		})
	}
}
