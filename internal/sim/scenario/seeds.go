package scenario

import (
	"sync"
	"time"
)

// Seeds hands the seeds of random cases to a test, one after the other, until maxFailures
// cases have failed.
type Seeds struct {
	First uint64    // the first seed
	Most  uint64    // the maximum number of seeds; 0: no limit
	Until time.Time // when to stop; zero: never

	mu       sync.Mutex
	begun    uint64
	failures int
}

const maxFailures = 3

// SeedsFor returns the seeds that the flags of a test ask for. If minutes is positive, the seeds
// count up from seed until that time has passed. Otherwise there is only seed, or the seeds 1 to
// defaultRuns if seed is 0. If runs is positive, it replaces the limit on the number of seeds.
func SeedsFor(seed uint64, minutes float64, runs, defaultRuns uint64) *Seeds {
	s := &Seeds{First: max(seed, 1), Most: defaultRuns}
	switch {
	case minutes > 0:
		s.Most = 0
		s.Until = time.Now().Add(time.Duration(minutes * float64(time.Minute)))
	case seed != 0:
		s.Most = 1
	}
	if runs > 0 {
		s.Most = runs
	}
	return s
}

// Run calls try with each seed. Up to workers calls run at the same time.
func (s *Seeds) Run(workers int, try func(seed uint64)) {
	var all sync.WaitGroup
	for range workers {
		all.Go(func() {
			for seed, ok := s.next(); ok; seed, ok = s.next() {
				try(seed)
			}
		})
	}
	all.Wait()
}

func (s *Seeds) next() (seed uint64, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	allBegun := s.Most > 0 && s.begun == s.Most
	timeIsUp := !s.Until.IsZero() && time.Now().After(s.Until)
	if s.failures >= maxFailures || allBegun || timeIsUp {
		return 0, false
	}
	s.begun++
	return s.First + s.begun - 1, true
}

// Failed counts a case that has failed. The function given to Run calls it before it
// explains the failure, which can take long.
func (s *Seeds) Failed() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failures++
}

// Begun returns how many seeds were handed out so far.
func (s *Seeds) Begun() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.begun
}
