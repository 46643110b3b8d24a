package swim

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/wire"
)

// A push/pull can raise the incarnation without bringing the record. The old metadata must not travel
// with that incarnation, because the members would then ignore the true record.
func TestAHurriedUpdateKeepsItsIncarnation(t *testing.T) {
	b := newLoadBench(t, 40, 0, nil)
	update := b.update(1, 8)
	b.suspectByMerge(b.now, b.table.named("m1"), 3)
	b.handleSuspect(b.now, &wire.Suspect{Incarnation: 1, Node: []byte("m1"), From: []byte("m0"), Ended: true})
	if b.pass(time.Second); b.sent["alive m1 3"] > 0 || b.sent[update] == 0 {
		t.Errorf("sends %v", b.sent)
	}
}
