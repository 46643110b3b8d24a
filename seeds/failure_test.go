package seeds

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/layer"
	"github.com/swimguard/memberlist/internal/problem"
)

func TestOneAnswerOfTheSourceRestartsTheTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s sourceFailure
		var problems problem.List
		for i, err := range []error{io.EOF, nil, io.EOF, io.EOF} {
			s.observe(&problems, err, true)
			if got := problems.IsRaised(problem.JoinFailed); got != (i == 3) {
				t.Errorf("after call %d: raised is %v", i, got)
			}
			time.Sleep(problem.Restart)
		}
	})
}

func TestUnresolvedNameDelaysReadiness(t *testing.T) {
	inWorld(t, func(w *world) {
		r := layer.Of(w.start(0)).Joiner.NewReadyWait()
		began := time.Now()
		for _, want := range []bool{false, true} {
			ready := r.Update(1, map[string]bool{"seeds.invalid": false}, true, false)
			if ready != want {
				t.Errorf("after %v: ready is %v", time.Since(began), ready)
			}
			time.Sleep(time.Minute)
		}
	})
}
