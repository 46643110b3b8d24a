package memberlist

import (
	"context"
	"errors"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/wire"
)

// A busy seed answers a newcomer with a referral: see internal/swim/core/pushpull.go.

// referralMessage returns the seed's answer, or false if the newcomer gets the table.
func (m *Memberlist) referralMessage() (streamMessage, bool) {
	m.mu.Lock()
	turn := m.swim.Refer(m.clock.now())
	m.mu.Unlock()
	if turn.Sync.Kind == 0 {
		return streamMessage{}, false
	}
	return m.turnMessage(&tableState{join: true, records: turn.Entries, cluster: turn.Cluster, user: m.localState(true)}, &turn.Sync), true
}

// followReferral returns what the seed would have answered: the table of the member that the seed names, with the
// seed's user state and cluster ids. It returns nil if that fails.
func (m *Memberlist) followReferral(ctx context.Context, answer *remoteState) *remoteState {
	referral, err := core.Referral{}, wire.ErrSync
	answer.batches(false, func(states []wire.NodeState) bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		referral, err = m.swim.ReadReferral(answer.sync, states)
		return false
	})
	if err != nil {
		m.meter.ReportDropped(dropReason(err))
		return nil
	}
	var table *remoteState
	if err = m.config.IPAllowed(referral.Member.Addr.Addr().AsSlice()); err == nil {
		table, err = m.readTable(ctx, referral.Member)
	}
	if err == nil {
		err = errNotTheSeedsTable
		table.batches(false, func(states []wire.NodeState) bool {
			m.mu.Lock()
			defer m.mu.Unlock()
			if m.swim.Serves(referral, table.count(), states) {
				err = nil
			}
			return err != nil
		})
	}
	if err != nil {
		m.log.Write(logs.ReferralFailed, referral.Member.Name, err, referral.Member)
		return nil
	}
	table.user, table.cluster, table.join = answer.user, answer.cluster, answer.join
	table.referrer = referral.Seed.Name
	return table
}

var errNotTheSeedsTable = errors.New("its table lacks the present record of the seed, or half of the members")
