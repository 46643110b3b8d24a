package seal

import (
	"encoding/hex"
	"math"
	"math/rand/v2"
	"testing"
)

const epoch = 1800000000

// at returns the time of a node that was created at epoch, and whose wall clock is wrong by skew.
func at(uptime, skew int64) Time { return Time{epoch + uptime + skew, uptime} }

func testKey(t *testing.T) *Key {
	secret := make([]byte, 32)
	for i := range secret {
		secret[i] = byte(i)
	}
	key, err := NewKey(secret)
	if err != nil {
		t.Fatal(err)
	}
	return &key
}

func TestVectorsOfVersion2(t *testing.T) {
	for addressed, want := range map[bool]string{
		false: "02adc3383f11223344556677886b49d2000000000143af1fb6233161cbf682a9d3a988454cb159c3a6932f",
		true:  "03adc3383f11223344556677886b49d2000000000143af1fb62331915f9954561e313228882f637a441dae",
	} {
		sender := Sender{session: 0x1122334455667788, left: 1, start: epoch}
		h := sender.Next(at(0, 0), testKey(t), addressed)
		var c Cipher
		c.Reset(testKey(t), &h, &Scope{Label: []byte("blue"), To: "n2"})
		if got := hex.EncodeToString(c.Seal(h[:], []byte("\x08hello"))); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func TestSealHoldsOnlyInItsScope(t *testing.T) {
	key, label := testKey(t), []byte("blue")
	h := new(Sender).Next(at(0, 0), key, true)
	right := Scope{label, "n2", 2, Header{1: 1}}
	var c Cipher
	c.Reset(key, &h, &right)
	sealed := c.SealParts(nil, []byte("hello"))
	for name, tt := range map[string]struct {
		scope Scope
		index uint32
		last  bool
	}{
		"right":          {right, 0, true},
		"other part":     {right, 1, true},
		"not the last":   {right, 0, false},
		"other label":    {Scope{[]byte("blu"), "n2", 2, right.Previous}, 0, true},
		"other name":     {Scope{label, "n3", 2, right.Previous}, 0, true},
		"reflected":      {Scope{label, "n2", 3, right.Previous}, 0, true},
		"other question": {Scope{label, "n2", 2, Header{1: 2}}, 0, true},
	} {
		c.Reset(key, &h, &tt.scope)
		c.SetPart(tt.index, tt.last)
		if _, ok := c.Open(nil, sealed); ok != (name == "right") {
			t.Errorf("%s: opened: %v", name, ok)
		}
	}
}

func TestSessionEndsBeforeANonceRepeats(t *testing.T) {
	var s Sender
	next := func(s *Sender, now Time) uint64 {
		h := s.Next(now, new(Key), false)
		return h.Session()
	}
	first := next(&s, at(0, 0))
	if next(&s, at(1e6, maxJump)) != first {
		t.Error("a session has ended without a reason")
	}
	for _, skew := range []int64{maxJump + 1, -maxJump - 1} {
		one, two := s, s // two copies of a snapshot
		if a, b := next(&one, at(1e6, skew)), next(&two, at(1e6, skew)); a == first || a == b {
			t.Errorf("the session goes on after the clock was set by %d s", skew)
		}
	}
	s.left = 1
	if next(&s, at(1e6, 0)) != first || next(&s, at(1e6, 0)) == first {
		t.Error("the session does not end with its last number")
	}
}

func TestOnlyRecentChallengesCount(t *testing.T) {
	var s, other Sender
	h := s.Next(at(100, 0), new(Key), false)
	other.Next(at(100, 0), new(Key), false)
	if !s.MadeRecently(at(100+ProofTime, 0), &h) {
		t.Error("a recent header does not count")
	}
	if s.MadeRecently(at(101+ProofTime, 0), &h) || s.MadeRecently(at(200, -100), &h) || other.MadeRecently(at(100, 0), &h) {
		t.Error("an old or foreign header counts")
	}
}

func TestWindowAgreesWithASet(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	top := int64(math.MaxUint32 - 50000) // so the numbers wrap
	w, seen := window{top: uint32(top)}, map[int64]bool{}
	for i := range 200000 {
		seq := top + 20 - rng.Int64N(windowLen+40)
		if i%500 == 0 {
			seq = top + rng.Int64N(2*windowLen)
		}
		if got, want := w.admit(uint32(seq)), !seen[seq] && top-seq < windowLen; got != want {
			t.Fatalf("%d below the top: %v, want %v", top-seq, got, want)
		}
		top, seen[seq] = max(top, seq), true
	}
}

func TestWhatCountsAsFresh(t *testing.T) {
	var sender Sender
	var s Sessions
	send := func(now Time) *Header {
		h := sender.Next(now, new(Key), false)
		return &h
	}
	want := func(what string, now Time, h *Header, want Result) {
		t.Helper()
		if got := s.Validate(now, h); got != want {
			t.Errorf("%s: result %d, want %d", what, got, want)
		}
	}
	prove := func(now Time, h *Header) {
		challenge := new(Sender).Next(now, new(Key), false)
		s.Prove(now, h, &challenge)
	}
	reset := func() { sender, s = Sender{}, Sessions{Max: 10} }

	reset()
	before := send(at(-2, 0))
	want("from before the restart", at(10, 0), before, Unproven)
	want("from the moment of the restart", at(10, 0), send(at(0, 0)), Fresh)
	want("from before the restart, in a known session", at(10, 0), before, Replay)

	reset()
	before = send(at(-5000, 0))
	want("from long before the restart", at(10, 0), before, Unproven)
	want("from long before the restart, and the clock set back to then", at(11, -5011), before, Unproven)

	reset()
	late, overtaken, h := send(at(100, 0)), send(at(100, 0)), send(at(100, 0))
	want("first", at(100, 0), h, Fresh)
	want("again", at(100, 0), h, Replay)
	want("overtaken", at(100+MaxAge, 0), overtaken, Fresh)
	want("too late", at(101+MaxAge, 0), late, Replay)
	want("held back", at(150, 0), send(at(100, 0)), Unproven)
	const later = 200 + keepTime
	want("forgotten", at(later, 0), h, Unproven)
	want("forgotten, and the clock set back", at(later, 100-later), h, Unproven)
	if s.Len() != 0 {
		t.Error("a silent session is kept")
	}

	reset()
	h, next := send(at(100, 0)), send(at(101, 0))
	want("first", at(100, 0), h, Fresh)
	want("forgotten", at(later, 0), h, Unproven)
	want("new, and the clock set back", at(later, 100-later), next, Fresh)
	want("forgotten, in a session that is known again", at(later, 100-later), h, Replay)

	reset()
	slowProof := send(at(99, 0))
	h = send(at(100, 0))
	want("first", at(100, 0), h, Fresh)
	prove(at(100, 0), slowProof)
	want("forgotten", at(later, 0), h, Unproven)
	want("forgotten after a slow proof, and the clock set back", at(later, 100-later), h, Unproven)

	reset()
	h = send(at(100, 0))
	want("first", at(100, 0), h, Fresh)
	s.Validate(at(700, 0), send(at(101, 0)))
	prove(at(700, 0), send(at(101, 0)))
	want("from before the sender's clocks stood still", at(700, 0), h, Replay)

	reset()
	s.Max = 1
	h = send(at(100, 0))
	want("first", at(100, 0), h, Fresh)
	other := new(Sender).Next(at(101, 0), new(Key), false)
	want("another session", at(101, 0), &other, Fresh)
	want("evicted", at(110, 0), h, Unproven)
	next = send(at(110, 0))
	prove(at(110, 0), send(at(110, 0)))
	want("evicted, in a proven session", at(110, 0), h, Replay)
	want("new, in that session", at(110, 0), next, Fresh)

	reset()
	want("first", at(100, 0), send(at(100, 0)), Fresh)
	want("the own clock was set", at(101, 9999), send(at(101, 0)), Fresh)
	want("this node was suspended", at(102, 600), send(at(702, 0)), Fresh)

	reset()
	before, proof := send(at(-2, 0)), send(at(10, 0))
	prove(at(10, 0), proof)
	want("from before the restart, in a proven session", at(10, 0), before, Replay)
	want("the proof again", at(10, 0), proof, Replay)
	h = send(at(11, 0))
	prove(at(100, 0), send(at(11, 0)))
	want("held for a proof after the sender was suspended", at(100, 0), h, Fresh)

	reset()
	prove(at(100, 0), send(at(100, -2*keepTime)))
	want("proven once, with a clock far behind", at(200, 0), send(at(200, -2*keepTime)), Fresh)

	reset()
	prove(at(100, 0), send(at(100, 2*keepTime)))
	other = new(Sender).Next(at(later, 0), new(Key), false)
	want("a new sender, after a sender with a clock far ahead has gone", at(later, 0), &other, Fresh)

	for _, skew := range []int64{MaxAge + 1, -MaxAge - 1, 3 * 3600, -3 * 3600} {
		reset()
		old, h := send(at(100, skew)), send(at(200, skew))
		want("wrong clock", at(200, 0), h, Unproven)
		prove(at(200, 0), send(at(200, skew)))
		want("proven", at(200, 0), h, Fresh)
		want("old, in a proven session", at(200, 0), old, Replay)
		for uptime := int64(200); uptime < 5*3600; uptime++ {
			if s.Validate(at(uptime, 0), h) == Fresh {
				t.Fatalf("clock wrong by %d s: the packet is fresh again after %d s", skew, uptime)
			}
		}
	}
}

func TestSessionsAreBounded(t *testing.T) {
	s := Sessions{Max: 100}
	for uptime := range int64(1000) {
		h := new(Sender).Next(at(uptime, 0), new(Key), false)
		if s.Validate(at(uptime, 0), &h) != Fresh || s.Len() > s.Max {
			t.Fatalf("refused, or too many sessions: %d", s.Len())
		}
	}
}

func TestSilentSessionsAreEvictedFirst(t *testing.T) {
	s := Sessions{Max: 4}
	var member Sender
	for uptime := range int64(200) {
		now := at(uptime, 0)
		for _, sender := range []*Sender{&member, new(Sender), &member} {
			if h := sender.Next(now, new(Key), false); s.Validate(now, &h) != Fresh {
				t.Fatalf("a new packet is refused after %d s", uptime)
			}
		}
	}
}

// A holder of the key proves a time far ahead in a member's session, before the receiver has heard the member.
func TestForgedProofHasNoLastingEffect(t *testing.T) {
	s := Sessions{Max: 10, forgotten: at(1, 0)}
	var member Sender
	prove := func(now Time, h Header) {
		challenge := new(Sender).Next(now, new(Key), false)
		s.Prove(now, &h, &challenge)
	}
	forged := member.Next(at(100, 0), new(Key), false)
	forged[13]++ // half a year
	prove(at(100, 0), forged)
	prove(at(101, 0), member.Next(at(101, 0), new(Key), false))
	now := at(102+MaxAge, 0)
	if h := member.Next(now, new(Key), false); s.Validate(now, &h) != Fresh {
		t.Error("the member's packets are still refused")
	}
}

// A proof that replaces a forged window must not let the member's earlier packets in again.
func TestReplacedWindowRefusesEarlierPackets(t *testing.T) {
	s := Sessions{Max: 10}
	var member Sender
	forged := member.Next(at(100, 0), new(Key), false)
	forged[17] += 0x40
	s.Validate(at(100, 0), &forged)
	now := at(101+MaxAge, 0)
	before, proof, after := member.Next(now, new(Key), false), member.Next(now, new(Key), false), member.Next(now, new(Key), false)
	challenge := new(Sender).Next(now, new(Key), false)
	s.Prove(now, &proof, &challenge)
	if got := [...]Result{s.Validate(now, &before), s.Validate(now, &proof), s.Validate(now, &after)}; got != [...]Result{Replay, Replay, Fresh} {
		t.Errorf("results %v", got)
	}
}

// An attacker without the key delays and repeats packets and proofs, while clocks are set, machines are suspended,
// and sessions are forgotten.
func TestNoPacketIsFreshTwice(t *testing.T) {
	type node struct {
		Sender
		now Time
	}
	type packet struct{ header, challenge Header } // a proof has a challenge
	for seed := range uint64(300) {
		rng := rand.New(rand.NewPCG(seed, 0))
		nodes := make([]node, 4) // the first one receives
		for i := range nodes {
			nodes[i].now = at(0, []int64{0, 0, 20, -20, 100, -5000}[rng.IntN(6)])
		}
		self, s := &nodes[0], Sessions{Max: []int{2, 100}[seed%2]}
		var recorded []packet
		used := map[Header]bool{}
		for step := range 1000 {
			n := &nodes[rng.IntN(len(nodes))]
			switch roll := rng.IntN(100); {
			case roll < 20:
				passed := []int64{1, 1, 1, 1, 2, 4, 10, 31, 4000}[rng.IntN(9)]
				for i := range nodes {
					nodes[i].now.Unix += passed
					if &nodes[i] != n || rng.IntN(20) > 0 { // otherwise n is suspended
						nodes[i].now.Uptime += passed
					}
				}
			case roll < 22:
				n.now.Unix += []int64{-40, 40}[rng.IntN(2)]
			case roll < 23: // only the receiver, because a sender that loses an hour is a known limit: see keepTime
				self.now.Unix += []int64{-4000, 4000}[rng.IntN(2)]
			case roll < 50:
				p := packet{header: n.Next(n.now, new(Key), false)}
				if roll < 30 {
					p.challenge = self.Next(self.now, new(Key), false)
				}
				recorded = append(recorded, p)
			case len(recorded) > 0:
				p := recorded[len(recorded)-1-rng.IntN(min(len(recorded), []int{2, 10, 1000}[rng.IntN(3)]))]
				switch result := s.Validate(self.now, &p.header); {
				case result == Replay:
				case p.challenge != Header{}:
					if self.MadeRecently(self.now, &p.challenge) {
						s.Prove(self.now, &p.header, &p.challenge)
					}
				case result == Fresh && used[p.header]:
					t.Errorf("seed %d, step %d: a packet is fresh again", seed, step)
				case result == Fresh:
					used[p.header] = true
				}
			}
		}
	}
}
