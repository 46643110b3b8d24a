package hubtest

import (
	"context"
	"testing"
	"time"

	"github.com/swimguard/memberlist/seeds"
)

// FirstNodeIsReady checks seeds.OnReady on a first node with one other seed. It must wait only for a seed that runs.
func FirstNodeIsReady(t *testing.T, open Open) {
	for _, seedDoes := range []string{"refuse the certificate", "not listen", "stay silent", "have no route"} {
		t.Run(seedDoes, func(t *testing.T) {
			Run(t, open, func(c *Cluster) {
				first := c.Start("first", c.Authority.Config("first"))
				other := c.Start("other", NewAuthority().Config("other"))
				seed := other.Seed()
				switch seedDoes {
				case "not listen":
					other.Shutdown()
				case "stay silent":
					c.Network.Partition([]string{"other"})
				case "have no route":
					seed = []string{"other/" + NoRoute}
				}
				ctx, cancel := context.WithTimeout(c.Context(), 75*time.Second)
				defer cancel()
				ready := false
				source := Must(seeds.Parse(append(first.Seed(), seed...)...))
				seeds.Follow(ctx, first.Memberlist, source, seeds.OnReady(func() { ready = true }))
				if want := seedDoes != "refuse the certificate"; ready != want {
					c.Errorf("ready: %v, want %v", ready, want)
				}
			})
		})
	}
}
