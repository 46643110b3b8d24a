package core

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/admit"
	"github.com/swimguard/memberlist/internal/swim/reconcile"
	"github.com/swimguard/memberlist/internal/wire"
)

// This file tests the delta sync (the manual's anti-entropy sync) between cores.

// viewer is a core that neither probes nor gossips, in a cluster of members m0, m1 and so on.
type viewer struct {
	*Core
	now time.Time
}

func memberNumber(i int, incarnation uint32, meta string) *wire.Alive {
	return &wire.Alive{
		Node: fmt.Appendf(nil, "m%d", i), Incarnation: incarnation, Addr: []byte{10, byte(i >> 16), byte(i >> 8), byte(i)}, Port: 1,
		Meta: []byte(meta), Vsn: []byte{1, 5, 2, 0, 0, 0},
	}
}

func newViewer(self, members int) *viewer {
	p := swim.LAN()
	p.Name, p.ProbeInterval, p.GossipInterval, p.HealInterval = fmt.Sprint("m", self), 0, 0, 0
	v := &viewer{New(p, rand.New(rand.NewPCG(1, uint64(self)))), time.Unix(1_800_000_000, 0)}
	v.Reconciler().SetClusterID(1)
	record := func(i int) *swim.Record {
		a := memberNumber(i, 1, "")
		return &swim.Record{Node: swim.Node{Name: string(a.Node), Addr: a.Addr, Port: 1, PMin: 1, PMax: 5, PCur: 2}}
	}
	v.Start(v.now, &record(self).Node)
	var others []*swim.Record
	for i := range members {
		if i != self {
			others = append(others, record(i))
		}
	}
	v.Know(v.now, others)
	v.ViewHash()
	return v
}

func (v *viewer) hear(a *wire.Alive) { v.handleAlive(v.now, a) }

// lose makes a member dead or left at once.
func (v *viewer) lose(name string, state swim.State) { v.markGone(v.now, v.table.Named(name), state) }

func (v *viewer) effects() *swim.Effects {
	fx := new(swim.Effects)
	take(v.Core, fx)
	return fx
}

// compare lets two cores talk. It returns the dialer's side, the kinds of the messages, and their bytes without headers.
func compare(t testing.TB, dialer, listener *viewer) (x *DeltaSync, kinds []wire.SyncKind, size int) {
	t.Helper()
	var sides [2]DeltaSync
	for i, turn := 1, dialer.Reconciler().Hello(&sides[0]); turn.Sync.Kind != 0; i++ {
		to, encoded := []*viewer{dialer, listener}[i%2], turn.Sync.Append(nil)
		kinds, size = append(kinds, turn.Sync.Kind), size+len(encoded)
		var states []wire.NodeState
		for _, e := range turn.Entries {
			states = append(states, e.Wire(new(swim.Versions)))
			size += states[len(states)-1].Len()
		}
		var in wire.Sync
		err := in.Decode(encoded)
		if err == nil {
			turn, err = to.Reconciler().Respond(&sides[i%2], &in, turn.Cluster)
		}
		origin, _ := to.BeginMerge(netip.Addr{}, false, nil, len(states))
		to.Merge(to.now, origin.Partial(), states)
		if err != nil || to.Check() != nil {
			t.Fatal(kinds, err, to.Check())
		}
	}
	return &sides[0], kinds, size
}

func TestViewHashCoversEveryPartOfARecord(t *testing.T) {
	seen := map[uint64]string{}
	for what, change := range map[string]func(a *wire.Alive){
		"nothing":     func(a *wire.Alive) {},
		"name":        func(a *wire.Alive) { a.Node = []byte("other") },
		"incarnation": func(a *wire.Alive) { a.Incarnation++ },
		"address":     func(a *wire.Alive) { a.Addr[0]++ },
		"port":        func(a *wire.Alive) { a.Port++ },
		"metadata":    func(a *wire.Alive) { a.Meta = []byte{0} },
		"versions":    func(a *wire.Alive) { a.Vsn[5]++ },
	} {
		v, a := newViewer(0, 300), memberNumber(300, 1, "")
		change(a)
		v.hear(a)
		if other, ok := seen[v.ViewHash()]; ok {
			t.Errorf("the same hash after a change of %s and of %s", what, other)
		}
		seen[v.ViewHash()] = what
	}
	v, a := newViewer(1, 300), memberNumber(300, 1, "")
	a.Addr = netip.AddrFrom16(netip.AddrFrom4([4]byte(a.Addr)).As16()).AsSlice()
	a.Vsn = append(a.Vsn, swim.KnownFlags)
	v.hear(a)
	v.handleSuspect(v.now, &wire.Suspect{Node: a.Node, Incarnation: 1, From: []byte("m2")})
	if seen[v.ViewHash()] != "nothing" {
		t.Error("a suspicion, a flag, or the long form of an IPv4 address, changes the hash")
	}
}

func TestDeltaSyncCostsByTheDifference(t *testing.T) {
	for _, members := range []int{100, 1000, 10000} {
		for _, changed := range []int{0, 1, 10, 100, 500} {
			if changed > members/10 {
				continue
			}
			a, b := newViewer(0, members), newViewer(1, members)
			for i := range changed {
				switch v := []*viewer{a, b}[i%2]; i % 3 {
				case 0:
					v.hear(memberNumber(members+i, 1, ""))
				default:
					v.hear(memberNumber(2+i, 2, "new"))
				}
			}
			x, kinds, size := compare(t, a, b)
			t.Logf("%5d members, %3d changed: %5d bytes in %d messages", members, changed, size, len(kinds))
			if x.Ended != swim.Synced || x.Differences != changed {
				t.Errorf("%d members, %d changed: the delta sync ended as %+v after %v, want Settled with one difference for each change", members, changed, x, kinds)
			}
			if a.ViewHash() != b.ViewHash() {
				t.Errorf("%d members, %d changed: view hashes = %v and %v, want them equal", members, changed, a.ViewHash(), b.ViewHash())
			}
			if a.Counts() != b.Counts() {
				t.Errorf("%d members, %d changed: member counts = %v and %v, want them equal", members, changed, a.Counts(), b.Counts())
			}
			if most := 18 + min(changed, 1)*500 + changed*260; size > most {
				t.Errorf("%d members, %d changed: %d bytes, want at most %d", members, changed, size, most)
			}
		}
	}
}

func TestDeltaSyncGivesUpWhenWholeTablesAreBetter(t *testing.T) {
	for what, change := range map[string]func(b *viewer) *viewer{
		"a restarted node": func(*viewer) *viewer { return newViewer(1, 1) },
		"many changes": func(b *viewer) *viewer {
			for i := range 200 {
				b.hear(memberNumber(2+i, 2, ""))
			}
			return b
		},
		"another cluster": func(b *viewer) *viewer {
			b.Reconciler().SetClusterID(0)
			b.hear(memberNumber(999, 1, ""))
			return b
		},
	} {
		a, b := newViewer(0, 400), change(newViewer(1, 400))
		before, ids := a.ViewHash(), a.Reconciler().ClusterIDs()
		x, kinds, size := compare(t, a, b)
		if x.Ended != swim.TooDifferent {
			t.Errorf("%s: the delta sync ended as %+v after %v, want TooDifferent", what, x, kinds)
		}
		if size > 400/2*14+100 {
			t.Errorf("%s: the delta sync took %d bytes, want at most %d", what, size, 400/2*14+100)
		}
		if a.ViewHash() != before {
			t.Errorf("%s: the delta sync has changed the member list", what)
		}
		if !bytes.Equal(ids, a.Reconciler().ClusterIDs()) {
			t.Errorf("%s: cluster IDs = %x, want the unchanged %x", what, a.Reconciler().ClusterIDs(), ids)
		}
	}
}

// v0.7.0 passes on no cluster id, so members that have joined through it begin with different ones.
func TestEqualViewsAgreeOnTheClusterID(t *testing.T) {
	for id := range uint64(3) {
		a, b := newViewer(0, 40), newViewer(1, 40)
		b.Reconciler().SetClusterID(id)
		compare(t, a, b)
		if !bytes.Equal(a.Reconciler().ClusterIDs().Present(), b.Reconciler().ClusterIDs().Present()) {
			t.Errorf("%x and %x", a.Reconciler().ClusterIDs(), b.Reconciler().ClusterIDs())
		}
	}
}

// bothWays runs a test with a as the dialer, and as the listener.
func bothWays(t *testing.T, test func(t *testing.T, a, b *viewer, talk func())) {
	for i, name := range []string{"a dials", "b dials"} {
		t.Run(name, func(t *testing.T) {
			v := []*viewer{newViewer(0, 300), newViewer(1, 300)}
			test(t, v[0], v[1], func() { compare(t, v[i], v[1-i]) })
		})
	}
}

func TestDeltaSyncTellsOfTheDeadAndTheLeft(t *testing.T) {
	bothWays(t, func(t *testing.T, a, b *viewer, talk func()) {
		a.lose("m5", swim.Dead)
		a.lose("m6", swim.Left)
		a.lose("m1", swim.Dead)
		talk()
		b.now = b.now.Add(400 * time.Millisecond)
		for ; b.Member("m6").State != swim.Left && b.now.Sub(a.now) < 2*time.Second; b.now = b.now.Add(100 * time.Millisecond) {
			b.Expire(b.now)
		}
		if dead, left := b.Member("m5").State, b.Member("m6").State; dead != swim.Suspect || left != swim.Left || b.Incarnation() != 2 {
			t.Errorf("the dead one is %v, the left one %v, and b is at incarnation %d", dead, left, b.Incarnation())
		}
		if !a.Member("m5").Gone() || !a.Member("m6").Gone() {
			t.Error("they have come back")
		}
	})
}

// The other node has missed a death from before this node's start.
func TestDeltaSyncBringsNoDeadMemberToANewNode(t *testing.T) {
	seed, late, joiner := newViewer(1, 8), newViewer(2, 8), newViewer(0, 1)
	seed.lose("m5", swim.Dead)
	var states []wire.NodeState
	for _, e := range seed.AppendEntries(nil) {
		states = append(states, e.Wire(new(swim.Versions)))
	}
	origin, _ := joiner.BeginMerge(netip.Addr{}, true, nil, len(states))
	joiner.Merge(joiner.now, origin, states)
	compare(t, late, joiner)
	if !joiner.Member("m5").Gone() || late.Member("m5").State != swim.Suspect {
		t.Errorf("the new node has %+v, the other one %+v", joiner.Member("m5"), late.Member("m5"))
	}
}

func TestDeltaSyncDoesNotBringBackTheReaped(t *testing.T) {
	bothWays(t, func(t *testing.T, a, b *viewer, talk func()) {
		a.lose("m5", swim.Dead)
		a.now = a.now.Add(time.Minute)
		a.reap(a.now)
		talk()
		if a.Member("m5").Record != nil || b.Member("m5").State != swim.Suspect {
			t.Fatalf("a has %+v, b has %+v", a.Member("m5"), b.Member("m5"))
		}
		b.hear(memberNumber(5, 2, "")) // it lives after all
		talk()
		if a.Member("m5").Gone() || b.Member("m5").State != swim.Alive || a.ViewHash() != b.ViewHash() {
			t.Errorf("after the refutation a has %+v, b has %+v", a.Member("m5"), b.Member("m5"))
		}
	})
}

func TestOneReturnOpensAllGraves(t *testing.T) {
	bothWays(t, func(t *testing.T, a, b *viewer, talk func()) {
		for i := range 10 {
			a.lose(fmt.Sprint("m", 10+i), swim.Dead)
		}
		a.now = a.now.Add(time.Minute)
		a.reap(a.now)
		a.hear(memberNumber(10, 1, "")) // the partition has healed
		talk()
		if a.Counts() != [4]int{swim.Alive: 300} || b.Counts() != a.Counts() {
			t.Errorf("a has %v, b has %v", a.Counts(), b.Counts())
		}
	})
}

// Only the regular rounds forget tombstones.
func TestNoGravesWithoutPushPulls(t *testing.T) {
	a, b := newViewer(0, 300), newViewer(1, 300)
	a.p.PushPullInterval = 0
	a.lose("m5", swim.Dead)
	a.reap(a.now.Add(time.Minute))
	a.now = a.now.Add(24 * time.Hour)
	a.Expire(a.now)
	compare(t, b, a)
	if a.Member("m5").Record == nil || b.Member("m5").State != swim.Alive {
		t.Errorf("a day later a has %+v, b has %+v", a.Member("m5"), b.Member("m5"))
	}
}

func TestTwoRecordsWithOneIncarnationGoToTheMember(t *testing.T) {
	bothWays(t, func(t *testing.T, a, b *viewer, talk func()) {
		a.hear(memberNumber(5, 2, "before the restart"))
		b.hear(memberNumber(5, 2, "after it"))
		talk()
		for v, meta := range map[*viewer]string{a: "after it", b: "before the restart"} {
			fx := v.effects()
			if len(fx.Datagrams) != 1 || fx.Datagrams[0].To.Name != "m5" || !bytes.Equal(fx.Msgs[0], memberNumber(5, 2, meta).Append(nil)) {
				t.Errorf("%s sends %+v: %q", v.p.Name, fx.Datagrams, fx.Msgs)
			}
		}
	})
}

// A compressed stream can hold thousands of forged records with the known incarnation, and the forger chooses their bytes.
func TestDeltaSyncReflectsFewRecords(t *testing.T) {
	for name, want := range map[string]int{"m5": reconcile.MaxShownRecords, "m300": 0} { // m300 is unverified, so it may be a third party
		v := newViewer(0, 300)
		v.now = v.now.Add(time.Minute)
		v.hear(memberNumber(300, 1, ""))
		v.effects()
		forged := swim.Entry{Node: v.table.Named(name).Record(), Incarnation: 1}.Wire(new(swim.Versions))
		forged.Meta = make([]byte, swim.MaxMeta)
		v.Merge(v.now, Origin{}.Partial(), slices.Repeat([]wire.NodeState{forged}, 2*admit.MaxQuestions))
		if sent := len(v.effects().Datagrams); sent != want {
			t.Errorf("%s gets %d packets, want %d", name, sent, want)
		}
	}
}

func TestDeltaSyncBringsBackLostFlags(t *testing.T) {
	bothWays(t, func(t *testing.T, a, b *viewer, talk func()) {
		for i, flag := range []byte{swim.FlagSeal2, swim.FlagWires, swim.FlagShort} {
			for _, number := range []int{10 + i, 20 + i} {
				flagged := memberNumber(number, 1, "")
				flagged.Vsn = append(flagged.Vsn, flag)
				a.hear(flagged)
			}
			talk()
			if b.Member(fmt.Sprint("m", 10+i)).Flags != flag || a.table.Fingerprint() != b.table.Fingerprint() {
				t.Errorf("flag %d is still missing", flag)
			}
		}
	})
}

func TestListenerRefusesMoreThanItsShare(t *testing.T) {
	hello := wire.Sync{Kind: wire.SyncHello, Members: 400, Ask: 65535} // gets 100 of 200 symbols
	more := func(ask uint16) wire.Sync { return wire.Sync{Kind: wire.SyncMore, Ask: ask} }
	give := func(n int) wire.Sync { return wire.Sync{Kind: wire.SyncGive, Ranks: make([]uint32, n)} }
	for what, c := range map[string]struct {
		says []wire.Sync
		ok   bool
	}{
		"all of the share":          {[]wire.Sync{hello, more(100), give(100)}, true},
		"one symbol more":           {[]wire.Sync{hello, more(101)}, false},
		"one state more":            {[]wire.Sync{hello, give(101)}, false},
		"no symbols":                {[]wire.Sync{hello, more(0)}, false},
		"three times more":          {[]wire.Sync{hello, more(1), more(1), more(1)}, false},
		"no hello":                  {[]wire.Sync{give(0)}, false},
		"two hellos":                {[]wire.Sync{hello, hello}, false},
		"the listener's part":       {[]wire.Sync{hello, {Kind: wire.SyncLast}}, false},
		"after the end":             {[]wire.Sync{hello, give(0), give(0)}, false},
		"states instead of a table": {[]wire.Sync{{Kind: wire.SyncHello, Members: 1, Ask: 16}, give(0)}, false},
	} {
		v, x := newViewer(0, 400), new(DeltaSync)
		for i := range c.says {
			if _, err := v.Reconciler().Respond(x, &c.says[i], nil); (err == nil) != (c.ok || i < len(c.says)-1) {
				t.Errorf("%s: message %d: %v", what, i, err)
			}
		}
	}
}

// FuzzDeltaSync gives one side any messages. It must end after a few, and send no more than its
// table would take.
func FuzzDeltaSync(f *testing.F) {
	other := newViewer(1, 42)
	for _, first := range []wire.Sync{other.Reconciler().Hello(new(DeltaSync)).Sync, {Kind: wire.SyncSymbols, Members: 42, Symbols: other.table.Symbols(16)}, {Kind: wire.SyncEqual, User: true}} {
		f.Add(first.Kind != wire.SyncHello, first.Append(nil), []byte{1, 4, 0, 4}, []byte{1, 5, 0, 0, 0, 1})
	}
	f.Fuzz(func(t *testing.T, dials bool, a, b, c []byte) {
		v, x, symbols, states := newViewer(0, 40), new(DeltaSync), 0, 0
		if dials {
			v.Reconciler().Hello(x)
		}
		for i, msg := range [][]byte{a, b, b, c, c} {
			var in wire.Sync
			if in.Decode(msg) != nil {
				return
			}
			if !bytes.Equal(in.Append(nil), msg) {
				t.Fatalf("%x is encoded again as %x", msg, in.Append(nil))
			}
			out, err := v.Reconciler().Respond(x, &in, nil)
			if err != nil {
				return
			}
			symbols, states = symbols+len(out.Sync.Symbols), states+len(out.Entries)
			if i == 4 || symbols > 20 || states > 40 {
				t.Fatalf("%d messages, %d symbols, %d states", i+1, symbols, states)
			}
		}
	})
}

// roundsOf runs the push/pulls of v for a time, and returns their kinds: T for a whole table, C for
// a delta sync with the user state, and x for one without. end says how each delta sync ends.
func (v *viewer) roundsOf(d time.Duration, end DeltaSync) (kinds string) {
	for until := v.now.Add(d); v.NextDeadline().Before(until); {
		v.now = v.NextDeadline()
		v.Expire(v.now)
		for _, dial := range v.effects().Dials {
			switch {
			case !dial.DeltaSync:
				kinds += "T"
			case !dial.User:
				kinds += "x"
			default:
				kinds += "C"
			}
			if dial.DeltaSync {
				v.Reconciler().DeltaSyncEnded(&end)
			}
			v.Dialed(v.now, dial.ID, true)
		}
	}
	return kinds
}

func TestRoundsOfPushPull(t *testing.T) {
	equal := DeltaSync{Ended: swim.Synced}
	count := func(kinds string) [3]int {
		b := []byte(kinds)
		return [3]int{bytes.Count(b, []byte("T")), bytes.Count(b, []byte("C")), bytes.Count(b, []byte("x"))}
	}
	// The first round comes after 30 to 60 s. The pause is 30 s at 32 members, 180 s at 1,000, and 210 s at 2,000.
	for what, c := range map[string]struct {
		members         int
		tables, regular int
	}{
		"a small table is sent whole": {32, 119, 0},
		"a large one is compared":     {1000, 0, 20},
		"no size has extra rounds":    {2000, 0, 17},
	} {
		got := count(newViewer(0, c.members).roundsOf(time.Hour, equal))
		if got != [3]int{c.tables, c.regular, 0} {
			t.Errorf("%s: whole, regular and extra rounds %v", what, got)
		}
	}

	v := newViewer(0, 2000)
	if got := v.roundsOf(time.Hour, DeltaSync{Ended: swim.WholeTable}); got != "CCCTTTCTTTCTTTCTT" {
		t.Errorf("among members that answer with tables: %s", got)
	}
	if got := v.roundsOf(450*time.Second, equal); got != "TC" {
		t.Errorf("after their upgrade: %s", got)
	}

	v = newViewer(0, 1000)
	v.roundsOf(61*time.Second, equal)
	v.expediteSync(v.now, reconcile.Steady)
	if got := v.roundsOf(100*time.Second, DeltaSync{Ended: swim.TooDifferent}); got != "x" {
		t.Errorf("after an extra round with whole tables: %s", got)
	}

	v = newViewer(0, 1000)
	v.roundsOf(61*time.Second, equal)
	v.expediteSync(v.now, reconcile.Steady)
	if got := v.roundsOf(200*time.Second, equal); got != "xxxC" {
		t.Errorf("after gossip has cut updates short: %s", got)
	}
}

// The extra rounds of a mass start end with whole tables, but without the user state. So they must
// not postpone the regular ones.
func TestUserStateTravelsDuringAMassStart(t *testing.T) {
	v := newViewer(0, 2000)
	kinds := ""
	for range 600 {
		until := v.now.Add(time.Second)
		v.expediteSync(v.now, reconcile.Fast)
		kinds += v.roundsOf(time.Second, DeltaSync{Ended: swim.TooDifferent})
		v.now = until
	}
	if regular, extra := bytes.Count([]byte(kinds), []byte("C")), bytes.Count([]byte(kinds), []byte("x")); regular != 3 || extra < 10 {
		t.Errorf("rounds in ten minutes, with a regular one every 210 s: %s", kinds)
	}
}

func TestNodeThatLacksKeysAsksForAWholeTable(t *testing.T) {
	v := newViewer(0, 40)
	v.p.Identity.On = true
	comparesNow := func() bool {
		v.pushPullRound(v.now)
		return v.effects().Dials[0].DeltaSync
	}
	if comparesNow() {
		t.Error("compares without keys")
	}
	for _, m := range slices.Clone(v.table.All()[1:]) {
		keepForeignVersions(m, wire.Credential{Key: keyNumber(1)}.Into(m.Record().Vsn()))
	}
	if !comparesNow() {
		t.Error("does not compare with all keys")
	}
}

func BenchmarkDeltaSync(b *testing.B) {
	for _, members := range []int{1000, 10000, 100000} {
		dialer, listener := newViewer(0, members), newViewer(1, members)
		for _, changed := range []int{0, 10} {
			b.Run(fmt.Sprintf("members=%d/changed=%d", members, changed), func(b *testing.B) {
				for b.Loop() {
					for _, m := range listener.table.All()[2:][:changed] {
						listener.table.SetIncarnation(m, m.Incarnation()^2)
					}
					var sides [2]DeltaSync
					for i, turn := 1, dialer.Reconciler().Hello(&sides[0]); turn.Sync.Kind != 0; i++ {
						turn, _ = []*viewer{dialer, listener}[i%2].Reconciler().Respond(&sides[i%2], &turn.Sync, nil)
					}
					for _, m := range listener.table.All()[2:][:changed] {
						listener.table.SetIncarnation(m, m.Incarnation()^2)
					}
				}
			})
		}
	}
}

func TestJoiningALargeClusterIsSilent(t *testing.T) {
	for members, want := range map[int]int{swim.ManyMembers: swim.ManyMembers - 1, swim.ManyMembers + 1: 0} {
		v := newViewer(0, 1)
		var table []wire.NodeState
		for _, e := range newViewer(1, members).AppendEntries(nil) {
			table = append(table, e.Wire(new(swim.Versions)))
		}
		origin, _ := v.BeginMerge(netip.Addr{}, true, nil, members)
		v.Merge(v.now, origin, table)
		if v.Queued() != want || v.table.Live() != members {
			t.Errorf("%d of %d members, updates about %d", v.table.Live(), members, v.Queued())
		}
		if got := v.roundsOf(5*time.Second, DeltaSync{Ended: swim.Synced}); got != "x" {
			t.Errorf("%d members: rounds %s", members, got)
		}
	}
}

func TestMassStartExpeditesDeltaSyncs(t *testing.T) {
	v := newViewer(0, 1)
	v.p.GossipInterval = swim.LAN().GossipInterval
	join := func(i int) {
		a := memberNumber(i, 1, "")
		a.Vsn = append(a.Vsn, swim.FlagShort)
		v.hear(a)
	}
	for i := range swim.ManyMembers {
		join(1 + i)
	}
	v.ForgetUpdates()
	equal, during := DeltaSync{Ended: swim.Synced}, ""
	for i := range 500 { // for ten seconds
		join(2000 + i)
		until := v.now.Add(20 * time.Millisecond)
		during += v.roundsOf(20*time.Millisecond, equal)
		v.now = until
	}
	soon, later := v.roundsOf(3*time.Second, equal), v.roundsOf(5*time.Second, equal)
	if len(during) < 8 || len(during) > 13 {
		t.Errorf("%d rounds while members join (%q), want 8 to 13", len(during), during)
	}
	if soon != "xxx" {
		t.Errorf("rounds just after the joins = %q, want xxx: three delta syncs without user state", soon)
	}
	if later != "" {
		t.Errorf("later rounds = %q, want none", later)
	}
}
