package agent

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/layer"
	"github.com/swimguard/memberlist/internal/problem"
)

func TestProblemOfASlowHandlerEndsWithItsBacklog(t *testing.T) {
	withTerminals(t, func(t *testing.T, open openFunc) {
		a := open("a", "")
		layer.Of(a.list).Problems.Raise("handlers", problem.SlowProgram, "events wait", 0)
		time.Sleep(20 * time.Second)
		if got := a.list.Status().Problems(); len(got) > 0 {
			t.Errorf("no event waits, but the problems are %v", got)
		}
	})
}
