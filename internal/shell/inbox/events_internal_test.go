package inbox

import (
	"testing"
	"testing/synctest"

	"github.com/swimguard/memberlist/internal/swim"
)

// eventProgram wants all events.
type eventProgram struct{ idleProgram }

func (eventProgram) Wants(swim.NoticeKind) bool { return true }

func TestSuspicionDoesNotOvertakeTheJoin(t *testing.T) {
	for _, inCallback := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			b := newInbox(t, false)
			b.program = eventProgram{}
			join, suspicion := notice(swim.NoticeJoin, "b", swim.Alive), notice(swim.NoticeChanged, "b", swim.Suspect)
			suspicion.Was = join.Node
			b.Notices([]swim.Notice{join})
			if inCallback {
				b.next(1)
			}
			b.Notices([]swim.Notice{suspicion})
			if got := b.Members(); len(got) > 0 {
				t.Errorf("listed before NotifyJoin has returned: %v", got)
			}
			b.Stop()
			b.show(&join)
			if got := b.Members(); len(got) > 0 {
				t.Errorf("listed after Shutdown: %v", got)
			}
		})
	}
}

func TestDeliveryStartsAgainAfterItHasFoundNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newInbox(t, false)
		b.program, b.events.active = eventProgram{}, true // the last notice was merged away
		more := true
		b.deliver(1, &more)
		if start := b.Notices([]swim.Notice{notice(swim.NoticeJoin, "b", swim.Alive)}); more || !start {
			t.Errorf("the old delivery goes on: %v; a new one starts: %v", more, start)
		}
	})
}
