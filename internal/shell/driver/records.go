package driver

import (
	"context"
	"slices"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/wait"
)

// FollowRecords lets a layer such as serf learn of hidden members, which cause no events. The
// result starts with the records of all running members. Until ctx ends, it receives a member's
// record whenever the record changes or the member is hidden. A record arrives before the event for
// the same change is delivered.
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

// notifyRecordFollowers passes changed records to the callers of FollowRecords. The caller must
// hold d.mu.
func (d *Driver) notifyRecordFollowers(records []*swim.Record) {
	for _, f := range d.recordFollowers {
		for _, r := range records {
			f.Put(r.Name, &r.Node)
		}
	}
}
