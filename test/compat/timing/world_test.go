package timing

import (
	"flag"
	"io"
	"math/rand/v2"
	"reflect"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/test/internal/theirnet"
)

var (
	loopback = flag.Bool("loopback", false, "use real sockets and the real clock, and only print the figures")
	runs     = flag.Int("runs", 41, "how often each scenario runs")
)

// world is one run of a scenario.
type world struct {
	t       *testing.T
	network *memberlisttest.Network // nil with -loopback
	record  func(what string, value float64)
	stops   []func() error
}

// samples holds the values of all runs for each figure.
type samples map[string][]float64

// repeat runs a scenario, and adds what it records to s.
func (s samples) repeat(t *testing.T, name string, scenario func(*world)) {
	var mu sync.Mutex
	run := func(t *testing.T) {
		w := &world{t: t, record: func(what string, value float64) {
			mu.Lock()
			defer mu.Unlock()
			s[name+": "+what] = append(s[name+": "+what], value)
		}}
		if !*loopback {
			faults := memberlisttest.Faults{Latency: time.Millisecond / 2, Jitter: time.Millisecond / 2}
			w.network = memberlisttest.New(memberlisttest.Options{Seed: rand.Uint64(), Faults: faults})
		}
		defer w.close()
		scenario(w)
	}
	var real sync.WaitGroup
	for range *runs {
		if *loopback {
			real.Go(func() { run(t) })
			time.Sleep(100 * time.Millisecond)
		} else {
			synctest.Test(t, run)
		}
	}
	real.Wait()
}

func (w *world) close() {
	for _, stop := range w.stops {
		stop()
	}
	if w.network != nil {
		w.network.Close()
		time.Sleep(time.Minute) // some goroutines of the original end only with their timers
	}
}

func (w *world) must(err error) { w.t.Helper(); must(w.t, err) }

func (w *world) config(name string) *memberlist.Config {
	c := memberlist.DefaultLANConfig()
	c.Name, c.BindAddr, c.BindPort, c.LogOutput = name, "127.0.0.1", 0, io.Discard
	c.EnableCompression = false // it would take most of the test's CPU time
	if w.network != nil {
		c.Transport = theirnet.Adapt(w.network.Transport(name))
		if wires := reflect.ValueOf(c).Elem().FieldByName("Wires"); wires.IsValid() {
			wires.SetInt(2) // the default with real sockets
		}
	}
	return c
}

// settle is how long a new cluster runs before a scenario uses it. This library has other rules for the first 10 s.
const settle = 12 * time.Second

// watched is how long a scenario waits for callbacks. A callback that has not come by then counts as coming then.
const watched = 2 * time.Second

// journal notes when each thing first happens to a member.
type journal struct {
	mu    sync.Mutex
	first map[string]time.Time
}

func (j *journal) note(what string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.first == nil {
		j.first = map[string]time.Time{}
	}
	if j.first[what].IsZero() {
		j.first[what] = time.Now()
	}
}

func (j *journal) when(what string) time.Time {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.first[what]
}

func (j *journal) has(what string) bool { return !j.when(what).IsZero() }

// The first word of a figure says how the two libraries are compared.
const (
	firstCall = "ms to the first " // this library must not be sooner
	share     = "% "               // this library must not have less
	duration  = "ms for "          // only printed
)

// firstCalls records how long after now each callback first comes. One that has come already counts as 0.
func (w *world) firstCalls(j *journal, callbacks ...string) {
	began := time.Now()
	time.Sleep(watched)
	for _, callback := range callbacks {
		after := watched
		if j.has(callback) {
			after = max(0, j.when(callback).Sub(began))
		}
		w.record(firstCall+callback, after.Seconds()*1000)
	}
}

// call calls a method, and records how long it takes.
func (w *world) call(method string, f func() error) {
	began := time.Now()
	w.must(f())
	w.record(duration+method, time.Since(began).Seconds()*1000)
}

// count records for what share of the members a condition holds.
func count[M any](w *world, what string, members []M, holds func(M) bool) {
	n := 0
	for _, m := range members {
		if holds(m) {
			n++
		}
	}
	w.record(share+what, 100*float64(n)/float64(len(members)))
}
