package timing

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

var (
	output = flag.String("output", "", "only run the scenarios, and write the samples to this file")
	only   = flag.String("only", "", "run only the scenarios whose names begin with this")
)

var scenarios = map[string]func(*world){
	"alone":            alone,
	"join 1":           joining(1, 0),
	"join 7":           joining(7, 0),
	"join 7 later":     joining(7, 2*time.Second),
	"restart":          restarting,
	"first node":       beingJoined,
	"2 members":        updatingAndLeaving(2),
	"8 members":        updatingAndLeaving(8),
	"24 members":       updatingAndLeaving(24),
	"visit":            visiting,
	"shutdown":         shuttingDown,
	"Meta before Join": writingMeta(true),
	"Meta after Join":  writingMeta(false),
	"serf":             serfLife,
}

func TestTiming(t *testing.T) {
	original := samples{}
	for name, scenario := range scenarios {
		if strings.HasPrefix(name, *only) {
			original.repeat(t, name, scenario)
		}
	}
	if *output != "" {
		writeJSON(t, *output, original)
		return
	}
	ours := migrated(t)
	t.Logf("%-70s %31s %31s", "first decile, median, last decile, mean", "original", "this library")
	for _, figure := range slices.Sorted(maps.Keys(original)) {
		a, b := spreadOf(original[figure]), spreadOf(ours[figure])
		t.Logf("%-70s %31v %31v", figure, a, b)
		if !*loopback && !asSafe(figure, a, b) {
			t.Errorf("%s: this library is less safe than the original", figure)
		}
	}
}

// byChance matches the callbacks that come at a random time with both libraries, because that time depends on a timer
// which began long before Join. They only must not follow from the join, which takes less than joinEcho milliseconds.
var byChance = regexp.MustCompile(`^(join|restart).* (AckPayload|NotifyMsg)$|later.* NotifyPingComplete$`)

const joinEcho = 30

// samplingError is in percentage points. With both libraries, a user broadcast misses a member now and then.
const samplingError = 2

func asSafe(figure string, original, ours spread) bool {
	switch {
	case byChance.MatchString(figure):
		return ours.median >= min(original.median, joinEcho)
	case strings.Contains(figure, firstCall) && original.high == 0:
		return ours.high == 0 // a program may rely on the callback having come
	case strings.Contains(figure, firstCall):
		return ours.low >= original.median
	case strings.Contains(figure, share):
		return ours.median >= original.median && ours.mean >= original.mean-samplingError
	}
	return true
}

// spread is the first decile, the median, the last decile and the mean of a figure.
type spread struct{ low, median, high, mean float64 }

func spreadOf(values []float64) spread {
	slices.Sort(values)
	n := len(values) - 1
	sum := 0.0
	for _, v := range values {
		sum += v
	}
	return spread{values[n/10], values[n/2], values[n-n/10], sum / float64(len(values))}
}

func (s spread) String() string {
	return fmt.Sprintf("%6.0f %6.0f %6.0f %8.2f", s.low, s.median, s.high, s.mean)
}

var migrate = strings.NewReplacer(
	`"github.com/hashicorp/memberlist"`, `"github.com/swimguard/memberlist"`,
	`"github.com/hashicorp/serf/serf"`, `"github.com/swimguard/memberlist/serf"`,
)

// migrated runs the scenarios with the import paths of this library.
func migrated(t *testing.T) (s samples) {
	dir, replace := t.TempDir(), map[string]string{}
	for _, file := range []string{"world_test.go", "memberlist_test.go", "serf_test.go", "../../internal/theirnet/theirnet.go"} {
		source, err := os.ReadFile(file)
		must(t, err)
		replace[file] = filepath.Join(dir, filepath.Base(file))
		must(t, os.WriteFile(replace[file], []byte(migrate.Replace(string(source))), 0o600))
	}
	overlay, result := filepath.Join(dir, "overlay.json"), filepath.Join(dir, "samples.json")
	writeJSON(t, overlay, map[string]any{"Replace": replace})
	out, err := exec.Command("go", "test", "-vet=off", "-overlay", overlay, "-run", "^TestTiming$", ".",
		"-output", result, "-only", *only, fmt.Sprint("-runs=", *runs), fmt.Sprint("-loopback=", *loopback)).CombinedOutput()
	if err != nil {
		t.Fatalf("on this library: %v\n%s", err, out)
	}
	data, err := os.ReadFile(result)
	must(t, err)
	must(t, json.Unmarshal(data, &s))
	return s
}

func writeJSON(t *testing.T, file string, v any) {
	data, err := json.Marshal(v)
	must(t, err)
	must(t, os.WriteFile(file, data, 0o600))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
