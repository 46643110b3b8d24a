package scenario

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

var (
	list      = flag.Bool("operations", false, "print the names of the operations")
	operation = flag.String("operation", "", "the operation to run")
	layer     = flag.String("layer", "broadcast", "broadcast or serf")
	size      = flag.Int("size", 3, "the number of members")
	seed      = flag.Uint64("seed", 1, "the seed of the network and of the service's choices")
)

// TestOperation prints a line of JSON for the command compare.
func TestOperation(t *testing.T) {
	var result any
	switch {
	case *list:
		result = slices.Sorted(maps.Keys(operations))
	case *operation == "":
		t.Skip("make compare runs this")
	case operations[*operation] == nil:
		t.Fatalf("unknown operation %q", *operation)
	default:
		result = measure(t, operations[*operation], *layer, *size)
	}
	text, err := json.Marshal(result)
	if err != nil {
		t.Fatal(err)
	}
	fmt.Printf("%s\n", text)
}

func TestOnlyFaultsCountAsHarm(t *testing.T) {
	for _, layer := range []string{"broadcast", "serf"} {
		lost := func(operation func(*cluster)) (n float64) {
			for name, f := range measure(t, operation, layer, 3) {
				if strings.HasPrefix(name, "lost") || name == "false positives" {
					n += f.Value
				}
			}
			return n
		}
		if n := lost(rest); n != 0 {
			t.Errorf("%s: %v messages or members were lost at rest", layer, n)
		}
		pauseForEver := func(c *cluster) {
			c.begin()
			c.network.Pause("n2")
			time.Sleep(10 * time.Second)
		}
		if lost(pauseForEver) == 0 {
			t.Errorf("%s: nothing was lost in a pause without an end", layer)
		}
	}
}

func measure(t *testing.T, operation func(*cluster), layer string, size int) (f map[string]figure) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, layer, size, *seed)
		defer c.close()
		operation(c)
		c.silent.Store(true)
		time.Sleep(10 * time.Second)
		f = c.figures()
	})
	return f
}
