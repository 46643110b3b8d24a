package agent

import (
	"strings"
	"testing"

	"github.com/swimguard/memberlist/internal/problem"
)

func TestUnsavedTagsAreReportedUntilTheChangeIsUndone(t *testing.T) {
	t.Chdir(t.TempDir())
	withTerminals(t, func(t *testing.T, open openFunc) {
		a := open("a", "-tags-file missing/tags")
		err := a.rpc.ChangeTags(t.Context(), Tags{"role": "db"}, nil)
		if err == nil || !strings.Contains(err.Error(), "the tags are not saved") {
			t.Errorf("an RPC client gets %v", err)
		}
		a.answers("POST /v1/agent/tags", 200, `{"role":"db"}`)

		err = a.rpc.ChangeTags(t.Context(), nil, []string{"role"})
		if err != nil || problem.Of(a.list).IsRaised(problem.Storage) {
			t.Errorf("with the configured tags again: %v, %v", err, a.list.Status())
		}
	})
}
