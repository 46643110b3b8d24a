package sim

import (
	"flag"
	"testing"

	"github.com/swimguard/memberlist/internal/testkit"
)

// TestMain leaves most tests to make norace. A simulation runs in one goroutine, so the race
// detector can find something only in Search, which runs several at a time. With -run, other tests run under the detector too.
func TestMain(m *testing.M) {
	flag.Parse()
	if testkit.RaceEnabled && flag.Lookup("test.run").Value.String() == "" {
		flag.Set("test.run", "^TestSimRandom$")
	}
	m.Run()
}
