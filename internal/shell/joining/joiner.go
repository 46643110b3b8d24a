// Package joining takes a node from its seeds into a cluster.
package joining

import (
	"context"
	"errors"

	"github.com/swimguard/memberlist/internal/resolve"
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/shell/inbox"
	"github.com/swimguard/memberlist/internal/shell/life"
	"github.com/swimguard/memberlist/internal/shell/pushpull"
	"github.com/swimguard/memberlist/internal/shell/report"
	"github.com/swimguard/memberlist/internal/swim/core"
)

// Settings are read at each use.
type Settings struct {
	Port      func() uint16 // of seeds that name none
	DNSConfig func() string // the path of resolv.conf
	Transport any           // for resolve.On
}

// Joiner performs the joins of one node. Any goroutine may use it.
type Joiner struct {
	settings Settings
	pushPull *pushpull.Exchanger
	driver   *driver.Driver
	inbox    *inbox.Inbox
	report   *report.Reporter
	life     *life.Life

	readiness readiness
}

// New returns the Joiner of a node.
func New(settings Settings, e *pushpull.Exchanger, d *driver.Driver, b *inbox.Inbox, rep *report.Reporter, l *life.Life) *Joiner {
	return &Joiner{settings: settings, pushPull: e, driver: d, inbox: b, report: rep, life: l}
}

// UntilShutdown returns a context that also ends with the node, with the cause ErrShutdown.
// Look-ups with that context know the names of a network in memory.
func (j *Joiner) UntilShutdown(ctx context.Context) (context.Context, context.CancelFunc) {
	return j.life.Bind(resolve.On(ctx, j.settings.Transport))
}

// ErrNobodyElse is why a node is alone although no address has failed: only the node
// itself has answered, or JoinUntil got no address. Join succeeds then, because programs rely
// on that.
var ErrNobodyElse = errors.New("joining has found no other member")

// NoteJoin keeps for Status why this node is still alone after an attempt to join. The inbox
// clears the error when another member appears.
func (j *Joiner) NoteJoin(failures []error) {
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
