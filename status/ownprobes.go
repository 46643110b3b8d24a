package status

import (
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/human"
	"github.com/swimguard/memberlist/internal/probelog"
	"github.com/swimguard/memberlist/linkmap"
)

// slowRepeats is how many extra pings, a second apart, must confirm a slow probe before the
// link-slow event is published.
const slowRepeats = 3

// recheck is the state of the extra pings that confirm a slow probe.
type recheck struct {
	probe memberlist.Probe
	addr  string
	usual linkmap.Range
	pings int
}

// slowRun counts a member's consecutive slow probes. linkmap.Peer leaves these out of its average,
// so Member.RTT would otherwise hide a slowdown.
type slowRun struct {
	probes int
	rtt    time.Duration // the round trip of the newest slow probe
}

// lastingRun is how many probes in a row must be slow before Member.RTT shows the slow round trip
// instead of the average.
const lastingRun = 3

func (run *slowRun) add(p memberlist.Probe, slow bool) {
	if slow {
		run.probes++
		run.rtt = p.RTT
	} else if p.Result == memberlist.ProbeFirst {
		*run = slowRun{}
	}
}

// rtt returns the member's average round trip, or the newest one while the path is slow.
func (r *record) rtt() time.Duration {
	switch {
	case r.slow != nil:
		return r.slow.RTT
	case r.slowRun.probes >= lastingRun:
		return r.slowRun.rtt
	}
	return r.peer.RTT
}

// probeBacklog is how many finished probes may wait for probeLoop. A recheck blocks that loop for
// up to a ProbeTimeout, and the probes of that time must fit even if ProbeInterval is a few
// milliseconds.
const probeBacklog = 128

// probeLoop records this node's own probes as they end, rechecks slow ones, and reaps failed and
// left members, until Close or Shutdown. It sets a timer only while a recheck runs or such members
// exist.
func (s *Server) probeLoop(ended <-chan probelog.Ended) {
	var check *recheck
	var repeat, reap <-chan time.Time
	wentAway := s.members.wentAway // nil while a reap is due within a second
	for {
		select {
		case e := <-ended:
			p := memberlist.Probe{At: time.Now(), Node: e.Node, Result: e.Result, RTT: e.RTT}
			if slow := s.recordProbe(p); slow != nil && check == nil && s.o.SlowLinks {
				check = slow
				repeat = time.After(time.Second)
			}
		case <-repeat:
			repeat = time.After(time.Second)
			if s.repeat(check) {
				check, repeat = nil, nil
			}
		case <-wentAway:
			wentAway = nil
			reap = time.After(time.Second) // one reap for many members that go at once
		case now := <-reap:
			wentAway, reap = s.members.wentAway, nil
			if next := s.members.reap(now); !next.IsZero() {
				reap = time.After(next.Sub(now))
			}
		case <-s.ctx.Done():
			return
		}
	}
}

// recordProbe adds a probe to the metrics and to its target's record. It returns a recheck if the
// probe was slow and the path to the target is not yet reported as slow.
func (s *Server) recordProbe(p memberlist.Probe) *recheck {
	s.probes.add(p)
	s.members.mu.Lock()
	defer s.members.mu.Unlock()
	r := s.members.byName[p.Node]
	if r == nil || p.At.Before(r.last().at) {
		return nil
	}
	slow := r.peer.Add(p)
	r.slowRun.add(p, slow)
	switch {
	case slow && r.slow == nil:
		return &recheck{probe: p, addr: r.Addr, usual: r.peer.Usual()}
	case slow:
		r.slow = new(*r.slow) // copy it, because an event shares the old one
		r.slow.RTT = p.RTT
	case r.slow != nil && p.Result == memberlist.ProbeFirst:
		f := *r.slow
		f.RTT = p.RTT
		f.Samples = 1
		r.slow = nil
		s.publishLink("link-ok", "is normal again", r, &f)
	}
	return nil
}

// repeat sends one ping of the recheck c, and reports whether the recheck is over. After
// slowRepeats slow pings it publishes link-slow.
func (s *Server) repeat(c *recheck) (over bool) {
	addr, _ := netip.ParseAddrPort(c.addr)
	rtt, err := s.list.PingContext(s.ctx, c.probe.Node, net.UDPAddrFromAddrPort(addr))
	if err != nil || rtt <= c.usual.High {
		return true
	}
	c.pings++
	if c.pings < slowRepeats {
		return false
	}
	s.members.mu.Lock()
	defer s.members.mu.Unlock()
	if r, self := s.members.byName[c.probe.Node], s.members.byName[s.self]; r != nil && self != nil {
		r.slow = &linkmap.Finding{
			ID: "slow way " + r.Name, Kind: linkmap.Link, Symptom: linkmap.Slow, Since: c.probe.At, Samples: 1 + slowRepeats, RTT: rtt, Usual: c.usual,
			Where: []linkmap.Place{{Group: self.Group, Member: self.Name}}, Other: []linkmap.Place{{Group: r.Group, Member: r.Name}},
		}
		s.publishLink("link-slow", "is slow", r, r.slow)
	}
	return true
}

func (s *Server) publishLink(event, state string, r *record, f *linkmap.Finding) {
	f.Text = fmt.Sprintf("the path from %s to %s %s: %s, usually %v", human.Name(s.self), human.Name(r.Name), state, human.Duration(f.RTT), f.Usual)
	s.Publish(Event{Event: event, Name: r.Name, Addr: r.Addr, Text: f.Text, Finding: f})
}

// serveProbes is GET /v1/probes, which returns this node's whole probe log.
func (s *Server) serveProbes(*http.Request) (any, error) {
	type probe struct {
		At     time.Time     `json:"at"`
		Member string        `json:"member"`
		Result string        `json:"result"`
		RTT    time.Duration `json:"rtt_ns,omitempty"`
		Health int           `json:"health,omitempty"`
	}
	log, _ := s.list.Probes(0)
	all := make([]probe, len(log))
	for i, p := range log {
		all[i] = probe{p.At, p.Node, p.Result.String(), p.RTT, p.Health}
	}
	return all, nil
}
