package agent

import (
	"testing"

	"github.com/swimguard/memberlist/internal/layer"
	"github.com/swimguard/memberlist/internal/problem"
)

func TestUnsavedTagsAreReportedUntilTheChangeIsUndone(t *testing.T) {
	t.Chdir(t.TempDir())
	withTerminals(t, func(t *testing.T, open openFunc) {
		a := open("a", "-tags-file missing/tags")
		err := a.rpc.ChangeTags(t.Context(), Tags{"role": "db"}, nil)
		if err != nil || !layer.Of(a.list).Problems.IsRaised(problem.Storage) {
			t.Errorf("an RPC client gets %v, and the status is %v", err, a.list.Status())
		}
		a.answers("POST /v1/agent/tags", 200, `{"role":"db"}`)

		err = a.rpc.ChangeTags(t.Context(), nil, []string{"role"})
		if err != nil || layer.Of(a.list).Problems.IsRaised(problem.Storage) {
			t.Errorf("with the configured tags again: %v, %v", err, a.list.Status())
		}
	})
}
