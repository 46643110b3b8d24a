// Package joining takes a node from its seeds into a cluster. A seed such as "db.example:7946" goes
// through these stages:
//
//  1. A seeds.Source returns it (AskSource), or the program passes it to Join.
//  2. lookup.go turns the text into addresses, with package resolve.
//  3. check.go reads the member list at an address, and merges nothing. Such a check comes
//     first if other seeds are slow, or if many members would join the same one.
//  4. join.go exchanges member lists and user states, with package pushpull. The seed is now
//     a member.
//  5. readiness.go makes the node ready, once package firststate allows it. It also decides when a
//     lone node is the first member. fetch.go gets the user state for a node that no seed answers.
//
// If the seed does not answer, or is lost later, it is retried by:
//
//   - The node itself, for each address that Join was given, until Forget, HealTimeout or a refused
//     merge. Package heal decides when, and retry.go dials.
//   - JoinUntil, while the node is alone, at intervals that grow from about 1 to about 30 s.
//   - seeds.Follow, for as long as it runs, about every 15 s.
//   - The agent, through Follow. With -retry-interval it first retries by itself until a seed
//     answers. Run under the name serf, it does only that, and makes the node forget each address.
package joining

import (
	"context"
	"errors"

	"github.com/swimguard/memberlist/internal/resolve"
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/shell/firststate"
	"github.com/swimguard/memberlist/internal/shell/inbox"
	"github.com/swimguard/memberlist/internal/shell/life"
	"github.com/swimguard/memberlist/internal/shell/pushpull"
	"github.com/swimguard/memberlist/internal/shell/report"
	"github.com/swimguard/memberlist/internal/swim/core"
)

// Settings give access to the current configuration. The Joiner reads them at each use.
type Settings struct {
	Port      func() uint16 // default port of seeds
	DNSConfig func() string // the path of resolv.conf
	Transport any           // the node's transport, which may resolve names itself
}

// Joiner performs the joins of one node. Any goroutine may use it.
type Joiner struct {
	settings Settings
	pushPull *pushpull.Exchanger
	driver   *driver.Driver
	inbox    *inbox.Inbox
	states   *firststate.Wait
	report   *report.Reporter
	life     *life.Life

	readiness readiness
}

// New returns the Joiner of a node.
func New(settings Settings, e *pushpull.Exchanger, d *driver.Driver, b *inbox.Inbox, rep *report.Reporter, l *life.Life) *Joiner {
	return &Joiner{settings: settings, pushPull: e, driver: d, inbox: b, states: b.FirstStates, report: rep, life: l}
}

// UntilShutdown returns a child of ctx that also ends at Shutdown, with the cause ErrShutdown. If
// the transport is an in-memory network, look-ups with this context resolve that network's names.
func (j *Joiner) UntilShutdown(ctx context.Context) (context.Context, context.CancelFunc) {
	return j.life.Bind(resolve.On(ctx, j.settings.Transport))
}

// ErrNobodyElse explains why a node is alone although no address has failed: only the node itself
// has answered, or JoinUntil got no address. Join still succeeds in this case, because programs
// rely on that.
var ErrNobodyElse = errors.New("joining has found no other member")

// RecordJoin stores, for Status, why this node is still alone after an attempt to join. The inbox
// clears the error when another member appears.
func (j *Joiner) RecordJoin(failures []error) {
	if len(failures) == 0 {
		failures = []error{ErrNobodyElse}
	}
	j.driver.Read(func(s *core.Core) {
		if s.Alone() {
			j.report.JoinFailed(errors.Join(failures...))
		} else {
			j.report.Joined()
		}
	})
}

// JoinError returns the error behind Status.JoinError, or nil.
func (j *Joiner) JoinError() error { return j.report.JoinError() }
