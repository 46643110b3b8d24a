package seeds

import (
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/problem"
)

func TestOneAnswerOfTheSourceRestartsThePatience(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s sourceFailure
		var problems problem.List
		for i, err := range []error{io.EOF, nil, io.EOF, io.EOF} {
			s.note(&problems, err, true)
			if got := problems.IsRaised(problem.JoinFailed); got != (i == 3) {
				t.Errorf("after call %d: raised is %v", i, got)
			}
			time.Sleep(problem.Restart)
		}
	})
}

func TestOnlyAFailureAfterTheDialShowsThatANodeRuns(t *testing.T) {
	for i, f := range []memberlist.JoinFailure{{Err: &net.OpError{Op: "read"}}, {Err: &net.OpError{Op: "dial"}}, {Unresolved: true}} {
		if got := hasConnected(f); got != (i == 0) {
			t.Errorf("case %d: %v", i, got)
		}
	}
}

func TestUnresolvedNameDelaysReadiness(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ready := false
		r := readiness{ready: func() { ready = true }, since: time.Now()}
		for _, want := range []bool{false, true} {
			r.update(1, map[string]bool{"seeds.invalid": false}, true, false)
			if ready != want {
				t.Errorf("after %v: ready is %v", time.Since(r.since), ready)
			}
			time.Sleep(aloneFor)
		}
	})
}
