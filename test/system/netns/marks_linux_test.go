package netns

import (
	"fmt"
	"testing"
	"time"
)

// smallSegments is a host whose firewall drops the connections that announce a segment size in this range.
func smallSegments(sizes string) deployment {
	return func(s *site) {
		match := "tcp flags & syn == syn tcp option maxseg size " + sizes
		s.dropIn(match)
		s.dropOut(match)
	}
}

// Idle connections open wherever they lead from process to process, and nowhere else. A member with
// all its idle connections is known to be dead before a suspicion could end.
func TestMarks(t *testing.T) {
	rows := newComparison(t, "idle connections of a member, and the time until all know of its kill", []library{ours})
	for _, c := range []struct {
		name   string
		quick  bool
		deploy deployment
		wires  int
	}{
		{"host", false, onHost, 4},
		{"mss500", true, smallSegments("1-500"), 4}, // the published rule against "SACK Panic"
		{"mss535", true, smallSegments("1-535"), 4}, // all below the default of TCP
		{"notimestamps", false, func(s *site) { s.sysctl("ipv4/tcp_timestamps", "0") }, 4},
		{"snat", false, behindSNAT, 4},
		{"published", false, published, 2},
		{"mesh", false, meshed, 0},
		{"invisible", false, transparent(keepsAddressAndPort), 0},
	} {
		if *mode == modeQuick && !c.quick {
			continue
		}
		rows.compare(c.name, c.name, func(t *testing.T, l library) string {
			nw, sites := newSites(t, l, 6, 1, c.deploy)
			s, want := sites[0], c.wires
			time.Sleep(settleTime)
			s.awaitLastingStreams(want)
			took := s.knownAfter(killMember(s))
			if *mode == modeFull && want > 0 && took >= shortestSuspicion { // the quick form runs on busy machines
				t.Errorf("all know after %v, which is no sooner than without idle connections", took)
			}
			nw.none(nw.log.since(0, "failed", nw.others(s.host)))
			return fmt.Sprintf("%d, %v", want, round(took))
		})
	}
}

// awaitLastingStreams waits until the other members have exactly n streams with the site, at two looks a second apart.
func (s *site) awaitLastingStreams(n int) {
	s.net.t.Helper()
	for before, deadline := -1, time.Now().Add(joinTime); ; time.Sleep(time.Second) {
		open := 0
		for _, h := range s.net.except(s.host) {
			open += len(h.streams("dst " + s.advertise))
		}
		if open == n && before == n {
			return
		}
		before = open
		if time.Now().After(deadline) {
			s.net.t.Fatalf("%s has %d idle connections, want %d", s.name(), open, n)
		}
	}
}
