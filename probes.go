package memberlist

import (
	"math"
	"time"

	"github.com/swimguard/memberlist/internal/probelog"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
)

// Probe is a probe that this node has made, or a ping that it has received.
type Probe struct {
	At time.Time // when the probe ended, up to 0.1 s too early

	// Node is the other member. The log has only a hash of its name. So Node is empty if this node
	// has forgotten the member, or knows two with that hash.
	Node string

	Result ProbeResult
	RTT    time.Duration // exact to 3 %; zero unless Result is ProbeFirst
	Health int           // this node's health score at that time
}

// ProbeResult says how a probe has ended.
type ProbeResult = probelog.Result

// The results of a Probe.
const (
	ProbeFirst    ProbeResult = probelog.First    // the first ping was answered
	ProbeAgain    ProbeResult = probelog.Again    // only a repeated ping was answered
	ProbeHelper   ProbeResult = probelog.Helper   // only an indirect ping was answered
	ProbeStream   ProbeResult = probelog.Stream   // only a TCP ping was answered
	ProbeNone     ProbeResult = probelog.None     // no ping was answered
	ProbeNotSent  ProbeResult = probelog.NotSent  // the transport has refused the first ping
	ProbeReceived ProbeResult = probelog.Received // not a probe: the member has pinged this node
)

// Probes returns this node's log of probes, the oldest first. With the cursor 0 it returns all of
// Config.ProbeHistory. Pass next as the cursor of a later call to get only the newer probes. It
// never waits.
//
// When many pings arrive, the log keeps only some of them.
func (m *Memberlist) Probes(cursor uint64) (log []Probe, next uint64) {
	var entries []probelog.Entry
	var known []*swim.Node
	var now time.Time
	m.driver.ReadAt(func(s *core.Core, at time.Time) {
		now = at
		for _, e := range s.ProbeLog().Since(now, cursor, math.MaxInt64) {
			entries = append(entries, e)
		}
		next = s.ProbeLog().Next()
		s.Survey(now, func(n *swim.Node, _ uint32, _ time.Time) { known = append(known, n) })
	})

	names := map[uint32][]string{}
	for _, e := range entries {
		names[e.Peer] = nil
	}
	for _, n := range known {
		hash := probelog.Hash(n.Name)
		if others, wanted := names[hash]; wanted {
			names[hash] = append(others, n.Name)
		}
	}
	for _, e := range entries {
		p := Probe{At: now.Add(-e.Age), Result: e.Result(), Health: e.Health()}
		if found := names[e.Peer]; len(found) == 1 {
			p.Node = found[0]
		}
		if p.Result == ProbeFirst {
			p.RTT = probelog.RTT(e.Value)
		}
		log = append(log, p)
	}
	return log, next
}
