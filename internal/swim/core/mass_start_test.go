package core

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// The lags of a node on a slow link, and of a starved one.
const slowLag, starvedLag = time.Second, 4 * time.Second

func announcingFlags(p *swim.Params) { p.Wires, p.FlaggedIncarnation = 2, 1000 }

// addLikeSelf adds a member with the flags of s.
func addLikeSelf(s *Core, now time.Time, name string, x byte) *member {
	a := testkit.Alive(name, 1, x)
	a.Vsn = s.self.Record().Versions(new(swim.Versions))
	s.handleAlive(now, a)
	return s.table.Named(name)
}

func TestStarvedNodeOpensAnIdleConnToALastingNeighbour(t *testing.T) {
	for lag, want := range map[time.Duration]int{slowLag: 1, starvedLag: 6} {
		s, now := laggingCore(lag, announcingFlags)
		addLikeSelf(s, now, "wired", 100)
		rounds := 0
		for ; rounds < 100 && !slices.ContainsFunc(s.fx.Dials, func(d swim.Dial) bool { return d.Kind == swim.DialIdleConn }); rounds++ {
			s.maintainConns(now)
		}
		if rounds != want {
			t.Errorf("a lag of %v: the idle connection is opened in round %d, want %d", lag, rounds, want)
		}
	}
}

// starter is a core in a mass start. It has joined that many members, and does not probe, so its lag stays.
type starter struct {
	viewer
}

func newStarter(lag time.Duration, members int) *starter {
	s := new(starter)
	s.Core, s.now = loneCore(announcingFlags)
	s.timers.Remove(&s.rounds[roundProbe])
	setLag(s.Core, lag)
	s.p.Off &^= swim.MechPattern | swim.MechPauseCheck
	for range members {
		s.newMember()
	}
	s.syncAgain(s.now)
	return s
}

func (s *starter) newMember() {
	addLikeSelf(s.Core, s.now, fmt.Sprint("new", s.table.Len()), byte(100+s.table.Len()))
}

// pushPulls lets the time pass, and returns the peers.
func (s *starter) pushPulls(d time.Duration) (peers []string) {
	for until := s.now.Add(d); s.now.Before(until); {
		s.now = s.now.Add(10 * time.Millisecond)
		s.Expire(s.now)
		for _, d := range s.effects().Dials {
			peers = append(peers, d.To.Name)
			s.Dialed(s.now, d.ID, true)
		}
	}
	return peers
}

func TestNewMembersWithoutDeltaSyncCauseNoPushPull(t *testing.T) {
	for _, lag := range []time.Duration{0, starvedLag} {
		s := newStarter(lag, 5)
		s.pushPulls(5 * time.Second)
		for i := range 40 {
			s.hear(memberNumber(i, 1, ""))
		}
		if got := s.pushPulls(20 * time.Second); len(got) > 0 {
			t.Errorf("a lag of %v: push/pulls with %v", lag, got)
		}
	}
}
