package pushpull

import (
	"context"
	"errors"
	"time"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/shell/envelope"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/wire"
)

// When many nodes join at once, sending the whole member list to each would overload the seed. So a
// busy seed answers with a referral: it names another member, from which the joining node reads the
// list.

// referralMessage returns a referral for a joining node, or false if this node must send the member
// list itself.
func (e *Exchanger) referralMessage() (envelope.Message, bool) {
	var step swim.SyncStep
	e.driver.ReadAt(func(s *core.Core, now time.Time) { step = s.Refer(now) })
	if step.Sync.Kind == 0 {
		return envelope.Message{}, false
	}
	return e.stepMessage(&tableState{join: true, records: step.Entries, cluster: step.Cluster, user: e.program.LocalState(true)}, &step.Sync), true
}

// followReferral returns what the seed would have answered: the member list of the member that the
// seed names, with the seed's user state and cluster ids. It returns nil if that fails.
//
// User messages wait until the list has arrived, and those beyond HandoffQueueDepth are dropped.
// After a failure this node joins the seed again, so the seed's delegates are called twice.
func (e *Exchanger) followReferral(ctx context.Context, answer *Remote) *Remote {
	referral, err := core.Referral{}, wire.ErrSync
	answer.batches(false, func(states []wire.NodeState) bool {
		e.driver.Read(func(s *core.Core) { referral, err = s.ReadReferral(answer.sync, states) })
		return false
	})
	if err != nil {
		e.report.Meter.ReportDropped(e.report.ReasonOf(err))
		return nil
	}
	var table *Remote
	err = e.settings.AllowIP(referral.Member.Addr.Addr().AsSlice())
	if err == nil {
		table, err = e.ReadTable(ctx, referral.Member)
	}
	if err == nil {
		err = errNotTheSeedsTable
		table.batches(false, func(states []wire.NodeState) bool {
			if driver.Get(e.driver, func(s *core.Core) bool { return s.Serves(referral, table.count(), states) }) {
				err = nil
			}
			return err != nil
		})
	}
	if err != nil {
		e.report.Log.Write(logs.ReferralFailed, referral.Member.Name, err, referral.Member)
		return nil
	}
	table.user = answer.user
	table.cluster = answer.cluster
	table.Join = answer.Join
	table.referrer = referral.Seed.Name
	return table
}

var errNotTheSeedsTable = errors.New("its table lacks the present record of the seed, or half of the members")
