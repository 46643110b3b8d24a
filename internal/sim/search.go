package sim

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist/internal/sim/scenario"
)

// Search runs the random cases of Seeds. Set its exported fields before Run.
type Search struct {
	*scenario.Seeds

	// OnFailure is called with each case that fails, and OnTrace with the trace of each
	// case. Several goroutines may call them at the same time. OnTrace may be nil.
	OnFailure func(*Case, Result)
	OnTrace   func(*Trace)

	namesakes atomic.Int64 // runs that ruleNamesake has ended

	mu    sync.Mutex
	began time.Time
	twice int    // how many cases ran twice
	total Result // sums and maxima; Components counts the clusters that fell apart
}

// One in twiceEvery cases runs twice, to check that both runs have the same trace.
const twiceEvery = 16

// Run runs the cases, up to workers at a time.
func (s *Search) Run(workers int) {
	s.began = time.Now()
	s.Seeds.Run(workers, s.try)
}

// try runs the case of a seed.
func (s *Search) try(seed uint64) {
	c := RandomCase(seed)
	trace := new(Trace)
	if s.OnTrace != nil {
		trace.Keep = 1 << 20
	}
	r := c.Run(trace)
	if s.OnTrace != nil {
		s.OnTrace(trace)
	}
	twice := seed%twiceEvery == 0
	if twice && r.Err == nil {
		if again := c.Run(nil); again.Hash != r.Hash || again.Events != r.Events {
			r.Rule = "twice"
			r.Err = fmt.Errorf("two runs differ: traces %x and %x, %d and %d events", r.Hash, again.Hash, r.Events, again.Events)
		}
	}
	if r.Rule == ruleNamesake {
		s.namesakes.Add(1)
		r.Err = nil
	}
	s.add(r, twice)
	if r.Err != nil {
		s.OnFailure(c, r)
	}
}

func (s *Search) add(r Result, twice bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.total.Events += r.Events
	s.total.Lasted += r.Lasted
	s.total.Deaths += r.Deaths
	if r.Components > 1 {
		s.total.Components++
	}
	s.total.Healed = max(s.total.Healed, r.Healed)
	s.total.Joined = max(s.total.Joined, r.Joined)
	if twice {
		s.twice++
	}
	if r.Err != nil {
		s.Failed()
	}
}

// String says what the search has done so far.
func (s *Search) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	begun := s.Begun()
	return fmt.Sprintf("%d runs, seeds %d to %d, %d of them twice: %v of cluster life, %d events in %.1f s, %d false deaths; components agreed within %v; %d clusters had fallen apart and agreed within %v of joining; %d runs ended early because of a namesake",
		begun, s.First, s.First+begun-1, s.twice, s.total.Lasted.Round(time.Second), s.total.Events, time.Since(s.began).Seconds(),
		s.total.Deaths, s.total.Healed, s.total.Components, s.total.Joined, s.namesakes.Load())
}

// Explain describes why c failed with the result r. It shows the smallest case that violates the
// same rule, and the end of that case's trace. It runs c many times.
func (c *Case) Explain(r Result) string {
	small := c
	if r.Rule != "twice" { // nondeterminism is not caused by a particular fault
		small = c.Minimise(func(c *Case) bool {
			again := c.Run(nil)
			return again.Err != nil && again.Rule == r.Rule
		})
	}
	trace := &Trace{Keep: 60}
	err := small.Run(trace).Err
	return fmt.Sprintf("seed %d: %v\n\nafter minimising: %v\n%s\nThis is the case; with an empty line before and \"----\" after it, it is a script for internal/sim/testdata:\n\n%v",
		c.Seed, r.Err, err, strings.Join(trace.Lines(), "\n"), small)
}
