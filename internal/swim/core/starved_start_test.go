package core

import (
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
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

func TestStarvedNodeOpensAWireToALastingNeighbour(t *testing.T) {
	for lag, want := range map[time.Duration]int{slowLag: 1, starvedLag: 4} {
		s, now := laggingCore(lag, announcingFlags)
		addLikeSelf(s, now, "wired", 100)
		rounds := 0
		for ; rounds < 100 && !slices.ContainsFunc(s.fx.Dials, func(d swim.Dial) bool { return d.Kind == swim.DialWire }); rounds++ {
			s.tendWires(now)
		}
		if rounds != want {
			t.Errorf("a lag of %v: the wire is opened in round %d, want %d", lag, rounds, want)
		}
	}
}

func TestStarvedStartLastsAMinuteAtMost(t *testing.T) {
	for _, tt := range []struct {
		lag, after time.Duration
		heard      bool
	}{
		{slowLag, 10 * time.Second, true},
		{slowLag, 11 * time.Second, false},
		{starvedLag, 60 * time.Second, true},
		{starvedLag, 61 * time.Second, false},
	} {
		s, _ := laggingCore(tt.lag, func(p *swim.Params) { p.Off = 0 })
		now := protocolStart.Add(tt.after)
		if got := s.heard(now, addLikeSelf(s, now, "new", 100)); got != tt.heard {
			t.Errorf("%+v: the newcomer is heard: %v", tt, got)
		}
	}
}

func TestStarvedNodeSendsNewcomersAsShortRecords(t *testing.T) {
	for _, tt := range []struct {
		lag   time.Duration
		to    string // m0 announces no flags
		short bool
	}{{starvedLag, "new0", true}, {starvedLag, "m0", false}, {slowLag, "new0", false}} {
		s, now := laggingCore(tt.lag, announcingFlags)
		for i := range 100 {
			addLikeSelf(s, now, fmt.Sprint("new", i), byte(100+i))
		}
		s.fx.Reset()
		s.fx.Begin(&s.table.Named(tt.to).Record().Node)
		s.fill()
		size, short := 0, map[string]bool{}
		for _, msg := range s.fx.Msgs {
			if size += wire.CompoundPartLen + len(msg); wire.Type(msg[0]) == wire.TypeShortAlive {
				short[string(msg)] = true
			}
		}
		if left := s.p.PacketRoom - size; left < 0 || left > 100 || left != s.fx.Datagrams[0].Room {
			t.Errorf("%+v: %d bytes are left, and the Delegate gets %d", tt, left, s.fx.Datagrams[0].Room)
		}
		if tt.short && len(short) < 50 || !tt.short && len(short) > 0 {
			t.Errorf("%+v: %d different short records", tt, len(short))
		}
		if err := s.Check(); err != nil {
			t.Error(err)
		}
	}
}

func TestStarvedNodeDoesNotGossipTheTableOfItsJoin(t *testing.T) {
	for _, tt := range []struct {
		name            string
		members         int
		change          func(*Core, time.Time)
		news, ownCopies int // the transmit limit is 11 among 51 members, and 10 among 21
	}{
		{"starved", 50, func(*Core, time.Time) {}, 1, 3},
		{"with an update", 50, func(s *Core, now time.Time) { s.UpdateMeta(now, []byte("new")) }, 1, 11},
		{"on a slow link", 50, func(s *Core, _ time.Time) { setLag(s, slowLag) }, 51, 11},
		{"without push/pulls", 50, func(s *Core, _ time.Time) { s.p.PushPullInterval = 0 }, 51, 11},
		{"beside v0.7.0", 50, func(s *Core, now time.Time) { s.handleAlive(now, testkit.Alive("old", 1, 200)) }, 52, 11},
		{"too few to compare", 20, func(*Core, time.Time) {}, 21, 10},
	} {
		s, now := loneCore(announcingFlags)
		setLag(s, starvedLag)
		var remote []wire.NodeState
		for i := range tt.members {
			a := testkit.Alive(fmt.Sprint("m", i), 1, byte(i))
			remote = append(remote, wire.NodeState{Name: a.Node, Addr: a.Addr, Port: a.Port, Incarnation: 1, Vsn: s.self.Record().Versions(new(swim.Versions))})
		}
		origin, _ := s.BeginMerge(netip.Addr{}, true, nil, len(remote))
		tt.change(s, now)
		s.Merge(now, origin, remote)
		if copies := s.pacer.TransmitLimit() - s.self.News.Transmits(); s.Queued() != tt.news || copies != tt.ownCopies {
			t.Errorf("%s: news about %d members, and %d copies of its own; want %d and %d", tt.name, s.Queued(), copies, tt.news, tt.ownCopies)
		}
	}
}

// starter is a core in a mass start. It has joined that many members, and does not probe, so its lag stays.
type starter struct {
	viewer
	userStates int // that its push/pulls have carried
}

func newStarter(lag time.Duration, members int) *starter {
	s := new(starter)
	s.Core, s.now = loneCore(announcingFlags)
	s.timers.Remove(&s.rounds[roundProbe])
	setLag(s.Core, lag)
	s.p.Off &^= swim.MechPattern | swim.MechPauseCheck
	for range members {
		s.newcomer()
	}
	s.syncAgain(s.now)
	return s
}

func (s *starter) newcomer() {
	addLikeSelf(s.Core, s.now, fmt.Sprint("new", s.table.Len()), byte(100+s.table.Len()))
}

// pushPulls lets the time pass, and returns the partners. end says whether a push/pull succeeds.
func (s *starter) pushPulls(d time.Duration, end func() bool) (partners []string) {
	for until := s.now.Add(d); s.now.Before(until); {
		s.now = s.now.Add(10 * time.Millisecond)
		s.Expire(s.now)
		for _, d := range s.effects().Dials {
			partners = append(partners, d.To.Name)
			if d.User {
				s.userStates++
			}
			s.Dialed(s.now, d.ID, end())
		}
	}
	return partners
}

func succeeds() bool { return true }

func TestStarvedNodeComparesOnceInEachLull(t *testing.T) {
	s := newStarter(starvedLag, 40)
	for lull := range 2 {
		for range 4 {
			s.newcomer()
			if got := s.pushPulls(time.Second, succeeds); len(got) > 0 {
				t.Errorf("before lull %d: push/pulls with %v", lull, got)
			}
		}
		if got, next := s.pushPulls(10*time.Second, succeeds), s.table.PresentAfter(s.self, 1).Name(); !slices.Equal(got, []string{next}) {
			t.Errorf("lull %d: push/pulls with %v, want one with %s", lull, got, next)
		}
	}
}

func TestStarvedNodeTriesOthersAfterAFailedComparison(t *testing.T) {
	s := newStarter(starvedLag, 40)
	got := s.pushPulls(25*time.Second, func() bool { return false })
	if s.newcomer(); s.reconcile.FirstTry() {
		t.Error("a newcomer lets the node try the same member again")
	}
	if len(got) != 3 || got[1] == got[0] && got[2] == got[0] {
		t.Errorf("push/pulls with %v", got)
	}
}

func TestStarvedNodeComparesAgainIfItLearnsMeanwhile(t *testing.T) {
	s := newStarter(starvedLag, 40)
	learn := sync.OnceFunc(s.newcomer)
	if got := s.pushPulls(25*time.Second, func() bool { learn(); return true }); len(got) != 2 {
		t.Errorf("push/pulls with %v, want two", got)
	}
}

// trickle is pushPulls with one newcomer in each second.
func (s *starter) trickle(seconds int, end func() bool) (partners []string) {
	for range seconds {
		s.newcomer()
		partners = append(partners, s.pushPulls(time.Second, end)...)
	}
	return partners
}

func TestPushPullsWhileNewcomersKeepComing(t *testing.T) {
	for _, tt := range []struct {
		name                  string
		before                func(s *starter)
		seconds, want, states int
	}{
		{"before the user state is due", func(*starter) {}, 29, 0, 0},
		{"when it is due", func(*starter) {}, 30, 1, 1},
		{"after a lull", func(s *starter) { s.pushPulls(10*time.Second, succeeds) }, 45, 0, 0},
		{"after a move", func(s *starter) { s.reconcile.AfterMove(s.now, s.now) }, 3, 1, 0},
		{"after a long pause", func(s *starter) { s.now = s.now.Add(12 * time.Second) }, 1, 1, 0},
		{"in a storm", func(s *starter) { s.reconcile.Storm(s.now, 100) }, 3, 2, 0},
	} {
		s := newStarter(starvedLag, 40)
		tt.before(s)
		if got := s.trickle(tt.seconds, succeeds); len(got) != tt.want || s.userStates != tt.states {
			t.Errorf("%s: %d push/pulls and %d user states, want %d and %d", tt.name, len(got), s.userStates, tt.want, tt.states)
		}
	}
}

// An early member of a mass start would otherwise wait for its next regular round for what gossip has missed.
func TestComparisonsFollowAJoinOnceTheTableIsLargeEnough(t *testing.T) {
	s := newStarter(0, 5)
	small := s.pushPulls(5*time.Second, succeeds)
	for range 40 {
		s.newcomer()
	}
	if large := s.pushPulls(5*time.Second, succeeds); len(small) != 1 || len(large) != 2 {
		t.Errorf("push/pulls with %v, and then with %v; want one and two", small, large)
	}
}

func TestNewcomersThatCannotCompareCauseNoPushPull(t *testing.T) {
	for _, lag := range []time.Duration{0, starvedLag} {
		s := newStarter(lag, 5)
		s.pushPulls(5*time.Second, succeeds)
		for i := range 40 {
			s.hear(memberNumber(i, 1, ""))
		}
		if got := s.pushPulls(20*time.Second, succeeds); len(got) > 0 {
			t.Errorf("a lag of %v: push/pulls with %v", lag, got)
		}
	}
}

func TestStarvedNodeOpensNoWireBeforeTheLull(t *testing.T) {
	s := newStarter(starvedLag, 40)
	for _, tt := range []struct {
		at    time.Time
		wires int
	}{{s.now, 0}, {s.now.Add(10 * time.Second), 2}} {
		for range 10 {
			s.tendWires(tt.at)
		}
		if got := len(s.effects().Dials); got != tt.wires {
			t.Errorf("%v after the last newcomer: %d wires, want %d", tt.at.Sub(s.now), got, tt.wires)
		}
	}
}

func TestStarvedNodeSleepsThroughRoundsWithoutAProbe(t *testing.T) {
	for _, tt := range []struct {
		lag, late time.Duration
		want      int
	}{{slowLag, 0, 30}, {starvedLag, 0, 10}, {starvedLag, 1200 * time.Millisecond, 10}} {
		s, rounds, probes := newStarter(tt.lag, 40), 0, 0
		for due := s.now; due.Before(s.now.Add(30 * time.Second)); due = s.rounds[roundProbe].At() {
			s.roundsProbe = nil
			if s.probeRound(due.Add(tt.late), due); s.roundsProbe != nil {
				probes++
			}
			rounds++
		}
		if rounds != tt.want || probes != tt.want {
			t.Errorf("%+v: %d rounds and %d probes", tt, rounds, probes)
		}
	}
}
