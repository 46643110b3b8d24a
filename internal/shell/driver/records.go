package driver

import (
	"context"
	"slices"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
)

// recordFollower gets swim.Effects.Records.
type recordFollower struct{ tell func(*swim.Node) }

// FollowRecords implements peek.FollowRecords. tell runs under the driver's lock, so it must not wait.
func (d *Driver) FollowRecords(ctx context.Context, tell func(*swim.Node)) {
	f := &recordFollower{tell}
	d.Read(func(c *core.Core) {
		for _, n := range c.Running() {
			tell(n)
		}
		d.recordFollowers = append(d.recordFollowers, f)
	})
	context.AfterFunc(ctx, func() {
		d.Read(func(*core.Core) {
			d.recordFollowers = slices.DeleteFunc(d.recordFollowers, func(other *recordFollower) bool { return other == f })
		})
	})
}

// tellRecords needs d.mu.
func (d *Driver) tellRecords(records []*swim.Record) {
	for _, f := range d.recordFollowers {
		for _, r := range records {
			f.tell(&r.Node)
		}
	}
}
