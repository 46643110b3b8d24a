package core

import (
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/view/internal/state"
	"github.com/swimguard/memberlist/view/internal/wire"
)

// What a message may promise only if its sender's file has it.
const (
	unstoredEpoch     = "a message of an epoch that is not stored"
	unstoredDisk      = "a disk ID that is not stored"
	unstoredToken     = "a raised token that is not stored"
	unstoredVote      = "a vote that is not stored"
	unstoredEntry     = "an entry that is not stored"
	unstoredState     = "a State whose entry is not stored"
	unstoredDismissal = "a voter's dismissal that is not stored"
)

// checkPromise compares a message with the file that a crash would leave now. So no crash has to hit the right moment.
func (w *world) checkPromise(h *host, m *wire.Message) {
	if !h.writing || h.writeErr != nil || m.From != h.name {
		return
	}
	f := new(wire.File)
	if b := w.files[h.name]; b != nil {
		f = must(wire.DecodeFile(b))
	}
	require := func(ok bool, what string) {
		if !ok {
			w.breach(what)
		}
	}
	require(m.Disk == 0 || m.Disk == f.Disk, unstoredDisk)
	require(m.Epoch <= f.Epoch, unstoredEpoch)
	require(m.Floor <= f.Floor, unstoredToken)
	switch {
	case m.Epoch != f.Epoch:
	case m.Kind == wire.Renew:
		s := w.views[[2]uint64{m.Epoch, m.Acked}]
		require(s == nil || s.Offset <= f.Offset, unstoredToken)
	case m.Kind == wire.Raft:
		checkRaftPromise(decodeRaft(m.Raft), f, require)
	case m.State != nil:
		checkStatePromise(m.State.Rev, storedLog(f), require)
	case len(m.Changes) > 0:
		checkStatePromise(m.Changes[len(m.Changes)-1].Rev, storedLog(f), require)
	}
}

func checkRaftPromise(r *pb.Message, f *wire.File, require func(bool, string)) {
	hard := unmarshal(f.HardState, new(pb.HardState))
	if r.GetReject() || f.VoterID > r.GetFrom() || hard.GetTerm() > r.GetTerm() {
		return
	}
	last := unmarshal(f.Snapshot, new(pb.Snapshot)).GetMetadata().GetIndex() + uint64(len(f.Entries))
	voted := func(voterID uint64) bool { return hard.GetTerm() == r.GetTerm() && hard.GetVote() == voterID }
	switch r.GetType() {
	case pb.MsgVote, pb.MsgHeartbeat:
		require(voted(r.GetFrom()), unstoredVote)
	case pb.MsgVoteResp:
		require(voted(r.GetTo()), unstoredVote)
	case pb.MsgApp, pb.MsgAppResp:
		require(r.GetIndex()+uint64(len(r.Entries)) <= last, unstoredEntry)
	}
}

func checkStatePromise(rev uint64, l *raftLog, require func(bool, string)) {
	for _, e := range l.pending() {
		data := e.GetData()
		if e.GetType() == pb.EntryConfChangeV2 {
			data = unmarshal(data, new(pb.ConfChangeV2)).GetContext()
		}
		if before := l.machine.State; len(data) > 0 && before.Rev < rev {
			l.machine.Apply(must(wire.DecodeEntry(data)))
			for _, voterID := range before.Outgoing {
				require(l.machine.State.IsVoter(voterID.Disk), unstoredDismissal)
			}
		}
	}
	require(rev <= l.machine.State.Rev, unstoredState)
}

// leak takes the messages that w.leaks chooses out of the gate.
func (w *world) leak(h *host) (leaked []Outgoing) {
	if w.leaks == nil {
		return nil
	}
	for _, held := range []*[]Outgoing{&h.gate.covered, &h.gate.later} {
		*held = slices.DeleteFunc(*held, func(out Outgoing) bool {
			if w.leaks(out.Message) {
				leaked = append(leaked, out)
			}
			return w.leaks(out.Message)
		})
	}
	return leaked
}

func ofKind(kind wire.Kind) func(*wire.Message) bool {
	return func(m *wire.Message) bool { return m.Kind == kind }
}

func ofRaft(kind pb.MessageType) func(*wire.Message) bool {
	return func(m *wire.Message) bool { return m.Kind == wire.Raft && decodeRaft(m.Raft).GetType() == kind }
}

func TestCheckerNoticesAMessageThatPassesItsWrite(t *testing.T) {
	for name, c := range map[string]struct {
		leaks func(*wire.Message) bool
		want  []string
	}{
		"hello":            {ofKind(wire.Hello), []string{unstoredDisk, unstoredEpoch}},
		"renewal":          {ofKind(wire.Renew), []string{unstoredEpoch, unstoredToken}},
		"answer":           {ofKind(wire.Answer), []string{unstoredDismissal}},
		"request for vote": {ofRaft(pb.MsgVote), []string{unstoredVote}},
		"vote":             {ofRaft(pb.MsgVoteResp), []string{unstoredVote}},
		"entry":            {ofRaft(pb.MsgApp), []string{unstoredEntry}},
		"acknowledgement":  {ofRaft(pb.MsgAppResp), []string{unstoredEntry}},
	} {
		for seed := 0; seed < 60 && len(c.want) > 0; seed += 2 { // the groups with a Dir
			w := schedule(t, seed, func(w *world) { w.leaks = c.leaks })
			c.want = slices.DeleteFunc(c.want, func(what string) bool { return w.breaches[what] > 0 })
		}
		if len(c.want) > 0 {
			t.Errorf("%s: no schedule gives %q", name, c.want)
		}
	}
}

// A sole voter admits a member, and crashes within the write. Then it gives another view that number.
func TestSoleVoterTellsOnlyOfStoredViews(t *testing.T) {
	for _, broken := range []bool{false, true} {
		w := newWorld(t, 1, 2)
		w.conf.Durable = true
		sole := w.boot(2).where(isCoordinator)[0]
		if broken {
			w.strict, w.leaks = false, ofKind(wire.Answer)
			w.tamper = func(h *host) { h.withVoter(func(v *voter) { v.acknowledge(new(h.currentFileState())) }) }
		}
		w.hangDisk(sole)
		w.start(2)
		w.sleep(lease)
		w.kill(sole)
		w.start(sole.index)
		w.sleep(3 * lease)
		if broken != (w.breaches[twoViews] > 0 && w.breaches[unstoredState] > 0) {
			t.Errorf("answers pass: %v; breaches: %v", broken, w.breaches)
		}
	}
}

func (w *world) hangDisk(victim *host) {
	w.writeTime = func(h *host) time.Duration {
		if h == victim {
			return time.Hour
		}
		return w.write
	}
}

func TestCoordinatorWhoseDiskHangsIsReplaced(t *testing.T) {
	w := newWorld(t, 1, 3)
	w.conf.Durable = true
	h := w.boot(3).where(isCoordinator)[0]
	w.hangDisk(h)
	w.start(3)
	w.within(4*lease, "a view of the others", func() bool { return holding(without(w.hosts, h)) })
	for range maxOutbox {
		w.step(h, h.member.renewNow)
	}
	if held := len(h.gate.covered) + len(h.gate.later); held != maxOutbox || h.dropped == 0 {
		t.Errorf("%d messages wait, and %d are dropped", held, h.dropped)
	}
}

func TestWhatPassesAWrite(t *testing.T) {
	beginWrite := func(g *group) {
		g.self.Durable, g.dirty = true, true
		g.Take()
		g.Wrote(nil)
		g.dirty = true
		g.Take()
	}
	passing := func(g *group) (names string) {
		g.m.renewThrough("renewal")
		g.send("grant", &wire.Message{Kind: wire.Answer, Lease: lease})
		g.send("state", &wire.Message{Kind: wire.Answer, State: g.s})
		g.send("hello", g.hello())
		for kind := range pb.MsgForgetLeader {
			g.voter.sendRaft(&pb.Message{Type: kind.Enum(), From: new(uint64(1)), To: new(uint64(2)), Term: new(uint64(2))})
			g.outbox[len(g.outbox)-1].To = kind.String()
		}
		_, messages := g.Take()
		for _, out := range messages {
			names += " " + out.To
		}
		return names
	}
	apply := func(c state.Change) func(*group) {
		return func(g *group) { g.voter.log.machine.Apply(&state.Entry{Change: &c}) }
	}
	outcomes(t, beginWrite, passing, map[string]when{
		" renewal grant state MsgHeartbeat MsgHeartbeatResp": {"no change": asItIs, "a view": apply(state.Change{Left: []uint64{5}})},
		" renewal grant MsgHeartbeat MsgHeartbeatResp": {
			"fewer voters":  apply(state.Change{VoterSet: []state.Voter{{ID: 1, Disk: 1}}}),
			"an empty view": apply(state.Change{Left: []uint64{1, 2, 3, 4, 5}}),
		},
		" renewal MsgHeartbeatResp": {
			"a term":                   func(g *group) { g.gate.stored.term-- },
			"a new voter":              func(g *group) { g.voter.id++ },
			"an entry committed alone": func(g *group) { g.gate.stored.last-- },
			"a view that raises":       apply(state.Change{Offset: 1}),
			"a view with a longer lease": func(g *group) {
				g.s.Members[0].Wants.Lease++
				apply(state.Change{Left: []uint64{2, 3, 4, 5}})(g)
			},
		},
		"": {
			"a disk ID":       func(g *group) { g.self.Disk++ },
			"an epoch":        func(g *group) { g.epoch++ },
			"an offset":       func(g *group) { g.offset++ },
			"a floor":         func(g *group) { g.floor++ },
			"a longer lease":  func(g *group) { g.summary.Lease++ },
			"the disk hangs":  func(g *group) { g.now += testLease },
			"after a failure": func(g *group) { g.writeErr = io.ErrShortWrite },
		},
	})
}

// abortsInRollout replaces three members, one every 10 s, and reports whether a job has ended with its lease.
func abortsInRollout(t *testing.T, seed int, newNames bool, disks func(*world)) bool {
	w := newWorld(t, seed, 3).withJobs(25)
	w.conf.Durable = true
	disks(w.boot(3))
	for _, old := range w.pick(isAny, 3) {
		next := w.now + 10*second
		if newNames {
			h := w.start(3 + old.index)
			w.within(time.Minute, "the successor's lease", h.member.leased)
		}
		w.leave(old)
		w.within(time.Minute, "the end of Leave", func() bool { return old.dead })
		if !newNames {
			w.sleep(second)
			w.start(old.index)
		}
		w.sleep(max(0, next-w.now))
	}
	w.within(time.Minute, "all jobs run", func() bool { return w.whole() && w.allRun() })
	return w.unleased > 0
}

func TestRolloutOnSlowDisksKeepsItsJobs(t *testing.T) {
	testkit.Long(t)
	for name, disks := range map[string]func(*world){
		"writes of 230 to 290 ms":   func(w *world) { w.slowWrites(230*ms, 290*ms) },
		"one write in 20 takes 2 s": func(w *world) { w.stallWrites(20, 2*second) },
	} {
		for _, newNames := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", new names ", newNames), func(t *testing.T) {
				runs := size(20, 200)
				var aborted []int
				for seed := range runs {
					if abortsInRollout(t, seed, newNames, disks) {
						aborted = append(aborted, seed)
					}
				}
				t.Logf("aborts in %d of %d runs", len(aborted), runs)
				if len(aborted) > runs/20 {
					t.Errorf("aborts with the seeds %v", aborted)
				}
			})
		}
	}
}

// withBadDisks makes most faults hit a write, and lets many writes fail or end in a crash.
func withBadDisks(w *world) {
	for i := range 40 {
		w.after(time.Duration(i)*second, func() {
			w.stallWrites(3, w.upTo(2*second))
			for _, h := range w.pick(func(h *host) bool { return h.writing && isVoter(h) }, w.rand.IntN(2)) {
				if w.rand.IntN(2) == 0 {
					h.dieAt = 1
				} else {
					h.diskFull = true
				}
				w.after(2*second, func() {
					h.diskFull = false
					w.restart(h.index)
				})
			}
		})
	}
}

func TestBadDisksInRandomSchedules(t *testing.T) {
	for seed := *firstSeed; seed < *firstSeed+*schedules/2; seed++ {
		if !groupKinds[seed%len(groupKinds)].durable {
			continue
		}
		w := schedule(t, seed, withBadDisks)
		w.heal()
		if !w.until(3*time.Minute, func() bool { return w.whole() && w.allRun() }) {
			t.Errorf("-seed %d: no view of all in which each job runs\n%s", seed, w.dump())
		}
		if len(w.breaches) > 0 {
			t.Errorf("-seed %d: %v", seed, w.breaches)
		}
	}
}

// The State without the voter waits for that write, so all members lack the newest revision.
func TestDrainingMemberKeepsItsLeaseWhileADismissalIsWritten(t *testing.T) {
	testkit.Long(t)
	site{}.try(t, 0, func(r *trial) {
		stalls := 0
		r.batch = 20 * second
		r.writeTime = func(h *host) time.Duration {
			if isCoordinator(h) && dismisses(h.gate.stored.applied, h.voter.state()) {
				stalls++
				return lease * 9 / 10
			}
			return r.write
		}
		r.rollOut()
		if stalls == 0 {
			t.Error("no write has stalled")
		}
	})
}

func TestDrainingMemberNeedsTheRevisionOfTheNewestView(t *testing.T) {
	g := newGroup("abcde")
	knows := func(rev uint64) uint64 {
		g.co.handleRenew(&wire.Message{From: "b", Boot: 2, Acked: 4, Rev: rev})
		return g.co.renewals[len(g.co.renewals)-1].knows
	}
	if knows(4) != 4 || knows(5) != 5 {
		t.Error("a new coordinator misjudges who knows its view")
	}
	for _, change := range []*state.Change{{Left: []uint64{5}}, {VoterSet: g.s.VoterSet}} {
		before := g.co.state()
		g.co.log.machine.Apply(&state.Entry{Change: change})
		g.co.applied(before)
	}
	for rev, want := range map[uint64]uint64{5: 4, 6: 6, 7: 6, 8: 4} {
		if got := knows(rev); got != want {
			t.Errorf("revision %d counts as view %d, want %d", rev, got, want)
		}
	}
}

func TestFailedWriteDropsTheMessagesThatWaitForIt(t *testing.T) {
	for err, want := range map[error]int{nil: 1, io.ErrShortWrite: 0} {
		g := newGroup("abc")
		g.self.Durable, g.dirty = true, true
		g.send("b", g.hello())
		g.Take()
		g.Wrote(err)
		if _, messages := g.Take(); len(messages) != want {
			t.Errorf("error %v: %d messages leave", err, len(messages))
		}
	}
}
