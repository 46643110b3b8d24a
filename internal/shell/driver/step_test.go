package driver

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
)

// A watch's Notify may read the members before the step that has queued its event is over.
func TestStepQueuesNoticesBeforeWatchEvents(t *testing.T) {
	d := Driver{
		settings: Settings{Policy: func() seal.Policy { return seal.Compatible }},
		swim:     core.New(swim.Params{}, rand.New(rand.NewPCG(1, 1))),
	}
	var got []string
	d.Connect(Outputs{
		Watch: func(swim.Watch, swim.WatchEvent) { got = append(got, "watch") },
		Notices: func([]swim.Notice) bool {
			got = append(got, "notices")
			return false
		},
	})
	d.applyEffectsLocked(&outcome{fx: swim.Effects{Notices: []swim.Notice{{}}, Watches: []swim.WatchChange{{}}}})
	if want := []string{"notices", "watch"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
