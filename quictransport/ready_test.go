package quictransport

import (
	"context"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/hubtest"
	"github.com/swimguard/memberlist/seeds"
)

func TestFirstNodeIsReadyUnlessASeedRefusesIt(t *testing.T) {
	for _, runs := range []bool{false, true} {
		hubtest.Run(t, open, func(c *hubtest.Cluster) {
			first := c.Start("first", c.Authority.Config("first"))
			other := c.Start("other", hubtest.NewAuthority().Config("other"))
			source := hubtest.Must(seeds.Parse(append(first.Seed(), other.Seed()...)...))
			if !runs {
				other.Shutdown()
			}
			ctx, cancel := context.WithTimeout(c.Context(), 75*time.Second)
			defer cancel()
			ready := false
			seeds.Follow(ctx, first.Memberlist, source, seeds.OnReady(func() { ready = true }))
			if ready == runs {
				c.Errorf("the other seed runs: %v; ready: %v", runs, ready)
			}
		})
	}
}
