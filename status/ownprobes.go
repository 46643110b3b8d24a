package status

import (
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/backport"
	"github.com/swimguard/memberlist/internal/human"
	"github.com/swimguard/memberlist/internal/probelog"
	"github.com/swimguard/memberlist/linkmap"
)

// slowRepeats is how many pings, a second apart, must be slow too before a slow probe is reported.
const slowRepeats = 3

// recheck is a slow probe that is being repeated.
type recheck struct {
	probe memberlist.Probe
	addr  string
	usual linkmap.Range
	pings int
}

// slowRun is the slow probes of a member since its last normal one. linkmap.Peer leaves them out of
// its average.
type slowRun struct {
	probes int
	rtt    time.Duration // of the newest
}

// lastingRun is how many probes in a row must be slow before a member is shown with their round trip.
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

// probeBacklog is how many probes may wait for probeLoop: those of a ProbeTimeout, with a ProbeInterval of a few milliseconds.
const probeBacklog = 128

// probeLoop takes in this node's own probes as they end, and reaps members, until Close or Shutdown. It sets a timer
// only for a recheck and for members that are gone.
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
			reap = time.After(time.Second) // many may go together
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

// recordProbe counts a probe, and adds it to its member's record. It returns a recheck if the way has just become slow.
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
		r.slow = backport.New(*r.slow) // the event has the old one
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

// repeat sends one ping, and reports whether the recheck is over.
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

// serveProbes is GET /v1/probes: this node's whole log.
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
