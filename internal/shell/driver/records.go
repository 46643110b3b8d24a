package driver

import (
	"context"
	"slices"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/wait"
)

// FollowRecords is how a layer learns of hidden members, which cause no event. Until ctx ends, the
// result gets a member's record whenever that changes or the member is hidden. At first it has those
// of all running members. A record is there before the event for the same change is delivered.
func (d *Driver) FollowRecords(ctx context.Context) *wait.Latest[*swim.Node] {
	f := wait.NewLatest[*swim.Node]()
	d.Read(func(c *core.Core) {
		for _, n := range c.Running() {
			f.Put(n.Name, n)
		}
		d.recordFollowers = append(d.recordFollowers, f)
	})
	context.AfterFunc(ctx, func() {
		d.Read(func(*core.Core) {
			d.recordFollowers = slices.DeleteFunc(d.recordFollowers, func(other *wait.Latest[*swim.Node]) bool { return other == f })
		})
	})
	return f
}

// notifyRecordFollowers needs d.mu.
func (d *Driver) notifyRecordFollowers(records []*swim.Record) {
	for _, f := range d.recordFollowers {
		for _, r := range records {
			f.Put(r.Name, &r.Node)
		}
	}
}
