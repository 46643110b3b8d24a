package core

import (
	"cmp"
	"container/heap"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist/view/internal/state"
	"github.com/swimguard/memberlist/view/internal/wire"
)

const (
	ms     = time.Millisecond
	second = time.Second
	lease  = 3 * second
	drain  = 30 * second
	today  = 57 * 365 * 24 * time.Hour
)

// world runs cores in one goroutine, with clocks, disks, a network and a stand-in for memberlist. A seed gives one run.
type world struct {
	t      testing.TB
	rand   *rand.Rand
	now    time.Duration
	events events
	order  int

	conf            Config
	drift           float64 // each clock is fast or slow by this share
	zones           int
	write, stopping time.Duration // the longest that a write takes, and a job to end; the shortest is half of it
	batch           time.Duration // a job takes up to this much longer to end, also after heal
	jobs            bool          // members run jobs for their keys
	obeys           bool          // a job returns when its lease ends
	tamper          func(*host)   // breaks a rule in each step

	leaks      func(*wire.Message) bool  // breaks a rule: these messages wait for no write
	writeTime  func(*host) time.Duration // if set, it replaces write
	roundTrips [3]time.Duration          // between the two other regions. A member's region is its index modulo 3

	hosts  []*host // running, by name
	byName map[string]*host
	files  map[string][]byte

	side       map[string]int
	cuts       map[[2]string]bool // from, to; "" is any
	loss, late float64
	jitter     time.Duration
	looking    bool
	gray       grayFailure

	checker
	orchestrator
	retired map[int]bool // names that a rollout has replaced
}

// host is one process.
type host struct {
	*Core
	name      string
	index     int
	began     time.Duration
	rate      float64
	wallOff   time.Duration
	slept     time.Duration // for which the monotonic clock has stood still
	frozen    time.Duration // until then
	timer     time.Duration
	dead      bool
	writing   bool
	diskFull  bool
	dieAt     int  // the process dies in that write from now
	lingers   bool // it runs on after Leave
	stubborn  bool // its jobs do not end
	published Rights
	working   map[string]bool
	obedient  map[string]*obedientJob
	stepped   time.Duration // the last step
	sent      int           // bytes
}

type event struct {
	at    time.Duration
	order int
	run   func()
}

type events []event

func (e events) Len() int      { return len(e) }
func (e events) Swap(i, j int) { e[i], e[j] = e[j], e[i] }
func (e events) Less(i, j int) bool {
	return e[i].at < e[j].at || e[i].at == e[j].at && e[i].order < e[j].order
}
func (e *events) Push(x any) { *e = append(*e, x.(event)) }
func (e *events) Pop() any   { *e = (*e)[:len(*e)-1]; return nil }

func newWorld(t testing.TB, seed, expect int) *world {
	return &world{t: t, rand: rand.New(rand.NewPCG(uint64(seed), 1)), jitter: ms / 2, zones: 1, write: 4 * ms, stopping: 200 * ms,
		conf:   Config{Expect: expect, Drain: drain, Settings: state.Settings{Lease: lease, Voters: 5}},
		byName: map[string]*host{}, files: map[string][]byte{}, side: map[string]int{}, cuts: map[[2]string]bool{}, checker: newChecker(),
		orchestrator: orchestrator{listed: map[string]time.Duration{}}, retired: map[int]bool{}}
}

func (w *world) after(d time.Duration, f func()) {
	w.order++
	heap.Push(&w.events, event{w.now + d, w.order, f})
}

func (w *world) upTo(d time.Duration) time.Duration {
	return time.Duration(w.rand.Int64N(int64(d) + 1))
}

func (w *world) sleep(d time.Duration) {
	end := w.now + d
	for len(w.events) > 0 && w.events[0].at <= end {
		e := w.events[0]
		heap.Pop(&w.events)
		w.now = e.at
		e.run()
	}
	w.now = end
}

// until reports whether ok has come true within the limit.
func (w *world) until(limit time.Duration, ok func() bool) bool {
	for end := w.now + limit; !ok(); w.sleep(min(10*ms, end-w.now)) {
		if w.now >= end {
			return false
		}
	}
	return true
}

func (w *world) within(limit time.Duration, what string, ok func() bool) {
	w.t.Helper()
	if !w.until(limit, ok) {
		w.t.Fatalf("not within %v: %s\n%s", limit, what, w.dump())
	}
}

func (w *world) clock(h *host) Time {
	passed := time.Duration(float64(w.now-h.began) * h.rate)
	return Time{passed - h.slept, today + h.began + h.wallOff + passed}
}

func name(i int) string { return fmt.Sprintf("m%04d", i) }

func (w *world) start(i int) *host {
	h := &host{name: name(i), index: i, began: w.now, rate: 1 + w.drift*float64(2*w.rand.IntN(2)-1), working: map[string]bool{}, obedient: map[string]*obedientJob{}}
	conf := w.conf
	conf.Name, conf.Rand = h.name, w.rand
	if w.zones > 1 {
		conf.Zone = fmt.Sprint(i % w.zones)
	}
	if b := w.files[h.name]; b != nil {
		conf.Stored = must(wire.DecodeFile(b))
	}
	w.listed[h.name] = 0
	h.Core = must(New(conf, w.clock(h).Wall))
	at, _ := slices.BinarySearchFunc(w.hosts, h, func(a, b *host) int { return cmp.Compare(a.name, b.name) })
	w.hosts, w.byName[h.name] = slices.Insert(w.hosts, at, h), h
	w.step(h, func() {})
	w.lookAround(300 * ms)
	return h
}

// startAll starts those of the first n members that do not run. Retired names do not count.
func (w *world) startAll(n int) {
	for i := range n + len(w.retired) {
		w.restart(i)
	}
}

func (w *world) restart(i int) {
	if w.byName[name(i)] == nil && !w.retired[i] {
		w.start(i)
	}
}

func (w *world) stop(noticed time.Duration, hosts ...*host) {
	for _, h := range slices.Clone(hosts) {
		if !h.dead {
			h.dead, w.hosts = true, without(w.hosts, h)
			delete(w.byName, h.name)
			if w.lag > 0 {
				w.listed[h.name] = w.now + w.upTo(w.lag)
			}
			if w.retired[h.index] {
				delete(w.files, h.name)
			}
		}
	}
	w.lookAround(noticed)
}

func (w *world) kill(hosts ...*host)    { w.stop(140*ms, hosts...) }
func (w *world) silence(hosts ...*host) { w.stop(6*second, hosts...) }

// leave ends each process as soon as its Leave would return.
func (w *world) leave(hosts ...*host) {
	for _, h := range slices.Clone(hosts) {
		w.step(h, h.Leave)
		w.after(h.DrainLimit()+3*lease, func() {
			if !h.dead {
				w.kill(h)
			}
		})
	}
}

func (w *world) partition(sides ...[]*host) {
	clear(w.side)
	for i, side := range sides {
		for _, h := range side {
			w.side[h.name] = i + 1
		}
	}
	w.lookAround(6 * second)
}

func (w *world) heal() {
	clear(w.side)
	clear(w.cuts)
	w.gray, w.writeTime = grayFailure{}, nil
	w.loss, w.late, w.jitter, w.write, w.stopping = 0, 0, ms/2, 4*ms, 200*ms
	w.lookAround(300 * ms)
}

// lookAround gives each member, after a while, those on its side as its peers.
func (w *world) lookAround(after time.Duration) {
	w.after(after, func() {
		if w.looking {
			return
		}
		w.looking = true
		w.after(0, func() {
			w.looking = false
			sides := map[int][]string{}
			for _, h := range w.hosts {
				sides[w.side[h.name]] = append(sides[w.side[h.name]], h.name)
			}
			for _, h := range w.hosts {
				peers := w.gray.listed(h, sides[w.side[h.name]])
				w.after(w.upTo(20*ms), func() { w.step(h, func() { h.SetPeers(peers, nil) }) })
			}
		})
	})
}

// step is what the shell does.
func (w *world) step(h *host, f func()) {
	if h.dead {
		return
	}
	if w.now < h.frozen {
		w.after(h.frozen-w.now, func() { w.step(h, f) })
		return
	}
	now := w.clock(h)
	h.Advance(now)
	f()
	if w.tamper != nil {
		w.tamper(h)
	}
	wait := time.Duration(float64(h.Run()-now.Mono)/h.rate) + time.Microsecond
	if at := w.now + wait; at < h.timer || h.timer <= w.now {
		h.timer = at
		w.after(wait, func() {
			if h.timer == at {
				w.step(h, func() {})
			}
		})
	}
	for _, key := range slices.Sorted(slices.Values(h.Revoked())) {
		w.endJob(h, key, h.obedient[key])
	}
	w.unleased += len(h.member.unleased)
	w.endLeases(h)
	if h.TakeRosterRequest() {
		w.readRoster(h)
	}
	w.check(h)
	w.flush(h)
}

func (w *world) endJob(h *host, key string, j *obedientJob) {
	w.after(w.stopping/2+w.upTo(w.stopping/2)+w.upTo(w.batch), func() {
		if h.stubborn && !h.dead {
			w.endJob(h, key, j)
		} else {
			w.release(h, key, j)
		}
	})
}

// threeRegions is a value for world.roundTrips.
var threeRegions = [3]time.Duration{70 * ms, 160 * ms, 250 * ms}

// distance returns the time that a message spends between regions.
func (w *world) distance(from, to *host) time.Duration {
	if to == nil || from.index%3 == to.index%3 {
		return 0
	}
	return w.roundTrips[3-from.index%3-to.index%3] / 2
}

func (w *world) nextWrite(h *host) time.Duration {
	if w.writeTime != nil {
		return w.writeTime(h)
	}
	return w.write/2 + w.upTo(w.write/2)
}

// slowWrites gives each write a time between these two, until heal.
func (w *world) slowWrites(least, most time.Duration) {
	w.writeTime = func(*host) time.Duration { return least + w.upTo(most-least) }
}

// stallWrites makes one write in n take that long, until heal.
func (w *world) stallWrites(n int, stall time.Duration) {
	w.writeTime = func(*host) time.Duration {
		if w.rand.IntN(n) == 0 {
			return stall
		}
		return w.write/2 + w.upTo(w.write/2)
	}
}

// flush sends, and begins a write, which takes time. The write may fail, or the process die, before or after the rename.
func (w *world) flush(h *host) {
	file, messages := h.Take()
	h.writing = h.writing || file != nil
	w.send(h, append(messages, w.leak(h)...))
	if file == nil {
		return
	}
	w.after(w.nextWrite(h), func() {
		w.step(h, func() {
			h.dieAt--
			if h.dieAt != 0 && !h.diskFull || w.rand.IntN(2) == 0 {
				w.files[h.name] = file.Encode()
			}
			h.writing = false
			switch {
			case h.dieAt == 0:
				w.kill(h)
			case h.diskFull:
				h.Wrote(errors.New("no space left on device"))
			default:
				h.Wrote(nil)
			}
		})
	})
}

func (w *world) send(h *host, messages []Outgoing) {
	if h.dead {
		return
	}
	for _, out := range messages {
		w.checkPromise(h, out.Message)
		b := out.Message.Encode()
		arrive := func() {
			if to := w.byName[out.To]; to != nil && w.gray.hides(out.Message.From, to) {
				w.step(to, func() { to.HandleLossy(must(wire.Decode(b))) })
			} else if to != nil {
				w.step(to, func() { to.Handle(must(wire.Decode(b))) })
			}
		}
		if out.To == h.name {
			w.after(time.Microsecond, arrive)
			continue
		}
		h.sent += len(b)
		if w.side[h.name] != w.side[out.To] || w.cuts[[2]string{h.name, out.To}] || w.cuts[[2]string{h.name, ""}] || w.cuts[[2]string{"", out.To}] {
			continue
		}
		if w.rand.Float64() >= max(w.loss, w.gray.loss(h.name, out.To)) {
			w.after(ms/2+w.distance(h, w.byName[out.To])+w.upTo(w.jitter), arrive)
		}
		if w.rand.Float64() < w.late {
			w.after(w.upTo(4*second), arrive)
		}
	}
	if h.member.leaving && h.Progress().Left && !h.lingers {
		w.kill(h)
	}
}

// boot starts n members at once, and lets the group come to rest. The test fails if a guarantee is broken later.
func (w *world) boot(n int) *world {
	w.t.Helper()
	w.strict = true
	w.startAll(n)
	w.within(10*second, "the first holders", w.whole)
	w.sleep(second + w.upTo(second))
	return w
}

// agree reports whether these members have one view, of exactly them.
func agree(hosts []*host) bool {
	return !slices.ContainsFunc(hosts, func(h *host) bool {
		s := h.member.newest()
		return h.member.record == nil || len(s.Members) != len(hosts) || h.epoch != hosts[0].epoch || s.Number != hosts[0].member.newest().Number
	})
}

// holding reports whether they agree, and each key has its holder.
func holding(hosts []*host) bool {
	return agree(hosts) && !slices.ContainsFunc(hosts, func(h *host) bool {
		return !h.member.leased() || len(h.member.views) != 1 || h.member.settled.View != h.member.newest().Number || len(h.member.settled.Draining) > 0
	})
}

func (w *world) whole() bool { return holding(w.hosts) }

func (w *world) where(is func(*host) bool) []*host {
	return slices.DeleteFunc(slices.Clone(w.hosts), func(h *host) bool { return !is(h) })
}

func isCoordinator(h *host) bool { return h.voter != nil && h.voter.coordinator != nil }
func isVoter(h *host) bool       { return h.summary.IsVoter(h.self.Disk) }
func isFollower(h *host) bool    { return isVoter(h) && !isCoordinator(h) }
func isPlain(h *host) bool       { return !isVoter(h) }
func isLeader(h *host) bool      { return h.member.newest().LeaderName() == h.name }
func isLeased(h *host) bool      { return h.member.leased() }
func isAny(*host) bool           { return true }

func (w *world) pick(is func(*host) bool, n int) []*host {
	hosts := w.where(is)
	w.rand.Shuffle(len(hosts), func(i, j int) { hosts[i], hosts[j] = hosts[j], hosts[i] })
	return hosts[:min(n, len(hosts))]
}

func without(hosts []*host, out ...*host) []*host {
	return slices.DeleteFunc(slices.Clone(hosts), func(h *host) bool { return slices.Contains(out, h) })
}

func (w *world) dump() string {
	var b strings.Builder
	for _, h := range w.hosts[:min(12, len(w.hosts))] {
		s := h.Status()
		fmt.Fprintf(&b, "%v %s %s epoch %d rev %d view %d of %d settled %d size %d %v/%d %q", w.now, s.Name, s.Role, s.Epoch%1e9, h.summary.Rev,
			s.Number, s.Members, h.member.settled.View, h.summary.Size, s.Voters, len(h.summary.Outgoing), s.NoLease)
		if v := h.voter; v != nil {
			fmt.Fprintf(&b, " | voter %d %v rev %d+%d of %v", v.id, v.raft.BasicStatus().RaftState, v.state().Rev, v.log.unapplied(), v.log.conf)
		}
		b.WriteByte('\n')
	}
	return b.String()
}
