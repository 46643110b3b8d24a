package ring

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist"
)

func TestOtherChangesDoNotSplitASuspicion(t *testing.T) {
	var all suspicions
	now := time.Unix(1_800_000_000, 0)
	suspect, alive := memberlist.StateSuspect, memberlist.StateAlive
	for i, state := range []memberlist.NodeStateType{suspect, suspect, suspect, suspect, alive, suspect} {
		all = all.after(now, []*memberlist.Node{{Name: "a", State: state}})
		if got := all["a"].relapsed(); got != (i == 5) {
			t.Errorf("after list %d: relapsed is %v", i, got)
		}
		now = now.Add(leastTotal / 4)
	}
}
