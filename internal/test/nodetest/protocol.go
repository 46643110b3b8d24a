package nodetest

import (
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/wire"
)

// Feed gives messages to the protocol of m in one step, without a packet and its checks.
func Feed(m *memberlist.Memberlist, messages ...*swim.Message) {
	PartOf[driver.Driver](m).Step(func(s *core.Core, now time.Time) {
		for _, in := range messages {
			s.Handle(now, in)
		}
	})
}

// Alive returns a record as a message for Feed.
func Alive(a wire.Alive) *swim.Message { return &swim.Message{Type: wire.TypeAlive, Alive: a} }

// Table returns every entry of the member table of m.
func Table(m *memberlist.Memberlist) []swim.Entry {
	return driver.Get(PartOf[driver.Driver](m), func(s *core.Core) []swim.Entry { return s.AppendEntries(nil) })
}

// IncarnationInTable is IncarnationOf without a stream.
func IncarnationInTable(m *memberlist.Memberlist, name string) uint32 {
	for _, r := range Table(m) {
		if r.Node.Name == name {
			return r.Incarnation
		}
	}
	return 0
}
