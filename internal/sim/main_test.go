package sim

import (
	"flag"
	"testing"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

// Under the race detector TestMain runs only TestSimRandom, unless -run is given; "make test" and "make long"
// run the other tests. A simulation runs in one goroutine, so the detector can find something only in Search,
// which runs several at a time.
func TestMain(m *testing.M) {
	flag.Parse()
	if testkit.RaceEnabled && flag.Lookup("test.run").Value.String() == "" {
		flag.Set("test.run", "^TestSimRandom$")
	}
	m.Run()
}
