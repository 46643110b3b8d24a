package inbox

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

func TestWhichRefutationsAreEvents(t *testing.T) {
	for script, want := range map[string]bool{
		"join read":                        false,
		"join read suspect read":           true,
		"join read wait suspect read":      false,
		"join read wait suspect subscribe": true,
		"join read wait suspect update":    true,
		"join suspect refute read suspect": false,
	} {
		synctest.Test(t, func(t *testing.T) {
			var v view
			notices := map[string]swim.Notice{
				"join": notice(swim.NoticeJoin, "b", swim.Alive), "update": notice(swim.NoticeUpdate, "b", swim.Suspect),
				"refute": notice(swim.NoticeChanged, "b", swim.Alive), "suspect": notice(swim.NoticeChanged, "b", swim.Suspect),
			}
			for step := range strings.FieldsSeq(script) {
				switch n := notices[step]; step {
				case "read":
					v.members(true)
				case "subscribe":
					v.subscribed()
					v.members(true)
				case "wait":
					time.Sleep(reactionTime)
				default:
					v.suspects.record(&n)
				}
			}
			for name, n := range notices {
				if got := v.suspects.needsEvent(&n); got != (want && name == "refute") {
					t.Errorf("%s, and then %s: %v", script, name, got)
				}
			}
		})
	}
}

// The second event comes while the worker waits to read for the first. So its read comes after twice the delay.
func TestDebouncedWorkerGetsASuspectBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const delay = 5 * time.Second
		var v view
		publish := func(kind swim.NoticeKind, name string, state swim.State) {
			n := notice(kind, name, state)
			v.suspects.record(&n)
		}
		publish(swim.NoticeJoin, "b", swim.Alive)
		publish(swim.NoticeJoin, "c", swim.Alive)
		time.Sleep(delay)
		v.members(true)
		time.Sleep(delay - time.Millisecond)
		publish(swim.NoticeChanged, "b", swim.Suspect)
		v.members(true)
		if refutation := notice(swim.NoticeChanged, "b", swim.Alive); !v.suspects.needsEvent(&refutation) {
			t.Error("the refutation is no event")
		}
	})
}
