package pushpull

import (
	"context"
	"time"

	"github.com/swimguard/memberlist/internal/backport"
	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/peek"
	"github.com/swimguard/memberlist/internal/resolve"
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/swim/core"
)

// UntilShutdown implements peek.Seeds.
func (e *Exchanger) UntilShutdown(ctx context.Context) (context.Context, context.CancelFunc) {
	return e.life.Bind(resolve.On(ctx, e.settings.Transport))
}

// IsOwnAddress implements peek.Seeds.
func (e *Exchanger) IsOwnAddress(address string) bool {
	at, _ := resolve.IPAddress(address, e.settings.Port()) // Join reports the error
	return driver.Get(e.driver, func(s *core.Core) bool { return s.Search().IsOwnAddress(at) })
}

// Answers implements peek.Seeds.
func (e *Exchanger) Answers(ctx context.Context, address string) bool {
	found, err := e.resolve(ctx, address)
	if err != nil || len(found) == 0 {
		return false
	}
	to := found[0]
	remote, err := e.readTable(ctx, to)
	if err != nil && ctx.Err() == nil {
		e.report.Seeds.Tried(to.Addr, &Failure{Address: to.String(), Err: err})
	}
	return err == nil && !remote.sighting(to).HasLeft()
}

// IsOnlySeed implements peek.Seeds.
func (e *Exchanger) IsOnlySeed() bool { return driver.Get(e.driver, (*core.Core).IsOnlySeed) }

// LastRefusal implements peek.Seeds.
func (e *Exchanger) LastRefusal() time.Time { return e.report.Seeds.LastRefusal() }

// JoinError implements peek.Seeds.
func (e *Exchanger) JoinError() error { return e.report.JoinError() }

// HasJoined implements peek.Seeds.
func (e *Exchanger) HasJoined() bool {
	delivered := e.firstMerge.Load()
	return delivered != nil && (*delivered)() && e.inbox.HasListedOthers()
}

// KnowsOthers implements peek.Seeds.
func (e *Exchanger) KnowsOthers() bool { return !driver.Get(e.driver, (*core.Core).Alone) }

// noteMerge follows the last part of a merge. The first one that leaves this node with another member is its join.
func (e *Exchanger) noteMerge() {
	if e.firstMerge.Load() == nil && e.KnowsOthers() {
		e.firstMerge.CompareAndSwap(nil, backport.New(e.inbox.Delivered()))
	}
}

// Readiness implements peek.Seeds.
func (e *Exchanger) Readiness() *peek.Readiness { return &e.readiness }

// WarnNotReady implements peek.Seeds.
func (e *Exchanger) WarnNotReady() { e.report.Log.Write(logs.NotReady) }
