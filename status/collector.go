package status

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/httpapi"
	"github.com/swimguard/memberlist/internal/wait"
	"github.com/swimguard/memberlist/linkmap"
)

const (
	collectEvery = 100 * time.Millisecond
	viewedFor    = time.Minute // how long collecting goes on after a request
)

// collector holds the linkmap.Map and its lock. The Server sends the map's requests for probe logs,
// and calls its Judge regularly.
type collector struct {
	wake chan struct{} // wakes collectLoop when a client wants the map

	mu      sync.Mutex   // lock order: mu, then members.mu
	links   *linkmap.Map // nil while the map is not collected
	viewed  time.Time
	judged  time.Time
	members int // how many members of the map are alive or suspect
	version int // members.version at the last call of SetMembers
	past    pastFindings

	judgement atomic.Pointer[judgement] // read without mu, which a large matrix holds for long
}

// judgement is the result of one call of Map.Judge: the findings, and each member's health score.
type judgement struct {
	findings []linkmap.Finding
	health   map[string]int
}

func (c *collector) latest() judgement {
	if j := c.judgement.Load(); j != nil {
		return *j
	}
	return judgement{}
}

// Findings returns what is broken. It is empty unless the map is being collected: see MapAlways.
func (s *Server) Findings() []linkmap.Finding { return slices.Clone(s.collector.latest().findings) }

// findingsAt returns what was broken at a past time, as far as the map was collected then.
func (c *collector) findingsAt(t time.Time) []linkmap.Finding {
	c.mu.Lock()
	defer c.mu.Unlock()
	findings, _ := c.past.at(t)
	return findings
}

// signal wakes the goroutine that reads c, and never blocks. c must have a buffer of one.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// collectLoop fetches probe logs while the map is wanted, and sleeps otherwise. It ends with Close
// or Shutdown.
func (s *Server) collectLoop() {
	for s.ctx.Err() == nil {
		for s.collect() && wait.Sleep(s.ctx, collectEvery) {
		}
		select {
		case <-s.collector.wake:
		case <-s.ctx.Done():
		}
	}
}

// collect sends the requests for probe logs that are due. It reports whether the map is still
// wanted, and discards the map if it is not.
func (s *Server) collect() bool {
	c := &s.collector
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if s.o.Map != MapAlways && now.Sub(c.viewed) >= viewedFor {
		c.links = nil
		c.judgement.Store(nil)
		return false
	}
	s.judgeLocked(now, false)
	links := c.links
	for _, r := range links.Requests(now) {
		s.loops.Go(func() {
			got := r.Send(s.ctx, s.list)
			answered := time.Now()
			c.mu.Lock()
			defer c.mu.Unlock()
			links.Handle(answered, r, got)
		})
	}
	return true
}

// judgeLocked creates the map if there is none, calls its Judge if that is due or force is set, and
// publishes the alerts. Judge is due once a second up to 250 members, and less often in larger
// clusters. After a membership change the interval is a quarter as long.
func (s *Server) judgeLocked(now time.Time, force bool) {
	c := &s.collector
	if c.links == nil {
		interval, _ := time.ParseDuration(s.settingsOf(s.ctx, s.self)["ProbeInterval"])
		c.links, force = linkmap.New(now, linkmap.Options{Self: s.self, Interval: interval, Rate: s.o.MapRate}), true
	}
	interval := min(max(time.Duration(c.members)*4*time.Millisecond, time.Second), 15*time.Second)
	s.members.mu.Lock()
	version := s.members.version
	s.members.mu.Unlock()
	if version != c.version {
		interval /= 4
	}
	if !force && now.Sub(c.judged) < interval {
		return
	}
	members := s.mapMembers()
	c.version = version
	c.links.SetMembers(members)
	c.links.SetChanges(s.mapChanges())
	c.members = c.links.Coverage(now, 0).Members
	alerts := c.links.Judge(now)
	j := &judgement{c.links.Findings(), map[string]int{}}
	for _, m := range members {
		if score, ok := c.links.Health(m.Name); ok {
			j.health[m.Name] = score
		}
	}
	c.judgement.Store(j)
	c.judged = now.Add(4 * time.Since(now)) // limits Judge to a quarter of one CPU
	c.past.add(now, j.findings)
	if s.o.Map != MapAlways {
		return // otherwise merely opening the page would raise alerts
	}
	for _, a := range alerts {
		e := Event{Event: "trouble", Text: a.Text, Finding: &a.Finding}
		if a.Recovered {
			e.Event, e.Text = "recovered", "no longer found: "+a.Text
		}
		s.Publish(e)
	}
}

// mapMembers returns the members for Map.SetMembers. A member that is shown as dead only because it
// loses most packets still runs and is probed. It is passed as a suspect, so that the map reports
// its loss.
func (s *Server) mapMembers() []linkmap.Member {
	all := s.recordedMembers()
	for i, m := range all {
		if m.State != memberlist.StateDead {
			continue
		}
		if why, _ := s.list.Explain(m.Name); why.LossPercent > 0 && why.State != memberlist.StateDead {
			all[i].State = memberlist.StateSuspect
		}
	}
	return all
}

func (s *Server) recordedMembers() []linkmap.Member {
	suspects := s.suspects()
	s.members.mu.Lock()
	defer s.members.mu.Unlock()
	all := make([]linkmap.Member, 0, len(s.members.byName))
	for _, r := range s.members.byName {
		m := linkmap.Member{Name: r.Name, Group: r.Group, State: r.last().state, Since: r.last().at}
		m.Crashed = r.crashed()
		if _, ok := suspects[r.Name]; ok && !r.gone() {
			m.State = memberlist.StateSuspect
		}
		all = append(all, m)
	}
	return all
}

// readMap starts or prolongs collecting, and calls read with the map under its lock. It first
// waits, for at most timeout, until the map has the probe logs back to age.
func (s *Server) readMap(ctx context.Context, age, timeout time.Duration, read func(*linkmap.Map, Report)) error {
	if s.o.Map == MapOff {
		return httpapi.Errorf(http.StatusConflict, "the map is switched off on this member; ask another one, or start this one with -map on-demand")
	}
	c, deadline := &s.collector, time.Now().Add(timeout)
	try := func(waited bool) bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		now := time.Now()
		c.viewed = now
		s.judgeLocked(now, false)
		signal(c.wake)
		coverage := c.links.Coverage(now, age)
		if coverage.Pending > 0 && now.Before(deadline) {
			return false
		}
		s.judgeLocked(now, waited)
		findings := append([]linkmap.Finding{}, c.links.Findings()...)
		read(c.links, Report{Findings: findings, Coverage: coverage, FailuresSince: s.members.knownSince()})
		return true
	}
	for waited := false; !try(waited); waited = true {
		if !wait.Sleep(ctx, collectEvery/2) {
			return ctx.Err()
		}
	}
	return nil
}

// compute is like readMap, for expensive work that reads hours of probes. Only one request at a
// time does such work; the others wait, and can be cancelled meanwhile. After read, finish builds
// the answer without the map's lock.
func (s *Server) compute(r *http.Request, age, timeout time.Duration, read func(*linkmap.Map, Report), finish httpapi.Func) (any, error) {
	if err := s.readMap(r.Context(), age, timeout, func(*linkmap.Map, Report) {}); err != nil {
		return nil, err
	}
	return s.matrices.orWait(func(r *http.Request) (any, error) {
		s.readMap(r.Context(), age, 0, read) // cannot fail, because it does not wait
		return finish(r)
	})(r)
}
