package logs

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/problem"
)

func TestRecurringFaultOfALayerIsAProblemEvenWithoutALog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, layer := new(problem.List), New(slog.New(slog.DiscardHandler), nil, nil)
		layer.BelongTo(node)
		for range 10 {
			layer.Write(SerfSnapshotFailed, "snap", "disk\nfull")
			time.Sleep(30 * time.Second)
			if got := node.Update(nil); len(got) != 1 || got[0].Kind != problem.Storage || strings.Count(got[0].Text, `disk\nfull`) != 1 {
				t.Fatalf("problems = %v, want one storage problem that quotes the error once, with its newline escaped", got)
			}
		}
		time.Sleep(30 * time.Second)
		if node.Update(nil) != nil {
			t.Error("the problem outlasts its fault")
		}
	})
}
