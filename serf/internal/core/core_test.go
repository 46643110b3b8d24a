package core

import (
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/script"
	"github.com/swimguard/memberlist/serf/internal/message"
)

// story is the node "self" with a clock.
type story struct {
	*Core
	now time.Time
}

func testParams(name string) Params {
	return Params{
		Name: name, RetransmitMult: 4, GossipInterval: 200 * time.Millisecond, GossipNodes: 3, PacketSize: 1400, MaxMessage: 10_000,
		EventBuffer: DefaultBuffer, QueryBuffer: DefaultBuffer, MaxQueueDepth: 16,
		LeaveTime: 6 * time.Second, IntentTimeout: 5 * time.Minute, ReconnectInterval: 30 * time.Second,
	}
}

func newStory() *story {
	s := &story{now: time.Unix(0, 0)}
	s.Core = New(s.now, testParams("self"), rand.New(rand.NewPCG(1, 1)))
	s.do("join", "self", 0)
	s.NextEvent()
	return s
}

// do gives the core one input. n is a Lamport time, or seconds.
func (s *story) do(verb, name string, n uint64) {
	node := &Node{Name: name, Addr: net.IP{10, 0, 0, 1}, Port: 7946}
	switch verb {
	case "join":
		s.HandleJoin(s.now, node)
	case "update":
		if m := s.members[name]; m != nil {
			node.Meta = append([]byte("+"), m.Meta...)
		}
		s.HandleUpdate(s.now, node)
	case "goodbye":
		node.State = swim.Left
		fallthrough
	case "fail":
		s.HandleLeave(s.now, node)
	case "join-intent", "leave-intent", "prune-intent":
		s.HandleMessage(s.now, (&message.Intent{Leave: verb != "join-intent", Prune: verb == "prune-intent", Node: name, LTime: n}).Encode())
	case "left-in-push/pull":
		s.Merge(s.now, NewMerge(&message.State{LeftMembers: []string{name}, StatusLTimes: map[string]uint64{name: n}}, false))
	case "listed-in-push/pull":
		s.Merge(s.now, NewMerge(&message.State{StatusLTimes: map[string]uint64{name: n}}, false))
	case "event":
		s.HandleMessage(s.now, (&message.Event{Name: []byte(name), LTime: n, Coalesce: true}).Encode())
	case "leave":
		s.Leave(s.now)
	case "coalesce":
		s.p.MemberCoalescing = Coalescing{Longest: 5 * time.Second, Quiet: 2 * time.Second}
		s.p.UserCoalescing = s.p.MemberCoalescing
	case "wait":
		end := s.now.Add(time.Duration(n) * time.Second)
		for !s.Deadline().After(end) {
			s.now = s.Deadline()
			s.Expire(s.now)
		}
		s.now = end
	default:
		panic("unknown verb " + verb)
	}
}

// show takes the events and effects, and lists the other members.
func (s *story) show() string {
	var b strings.Builder
	for s.HasEvent() {
		e := s.NextEvent()
		fmt.Fprint(&b, "event: ", []string{"join", "leave", "failed", "update", "reap", "user"}[e.Kind])
		for _, m := range e.Members {
			fmt.Fprint(&b, " ", m.Name)
		}
		if e.Kind == KindUser {
			fmt.Fprintf(&b, " %s %d", e.User.Name, e.User.LTime)
		}
		fmt.Fprintln(&b)
	}
	for _, to := range s.Take().Dials {
		fmt.Fprintln(&b, "dial:", to.Name)
	}
	fmt.Fprint(&b, "members:")
	for _, m := range s.order {
		fmt.Fprintf(&b, " %s=%s", m.Name, []string{Alive: "alive", Leaving: "leaving", Left: "left", Failed: "failed"}[m.Status])
	}
	return b.String() + "\n"
}

// D13, D19, D20, SR3, SR10, SR25, SR26: each line of a script is a verb of story.do, a name and a number.
func TestStories(t *testing.T) {
	script.Walk(t, "testdata/*.txt", func(*testing.T) func(script.Command) string {
		s := newStory()
		return func(c script.Command) string {
			for _, line := range append([]string{c.Name + " " + c.Line}, c.Input...) {
				words := strings.Fields(line)
				n, _ := strconv.ParseUint(words[len(words)-1], 10, 64)
				s.do(words[0], append(words, "")[1], n)
			}
			return s.show()
		}
	})
}

// FuzzSerfCore checks the invariants after each input. At the end, no member may still be leaving.
func FuzzSerfCore(f *testing.F) {
	for seed := range byte(100) {
		inputs := make([]byte, 600)
		rand.NewChaCha8([32]byte{seed}).Read(inputs)
		f.Add(inputs)
	}
	verbs := strings.Fields("join join update goodbye fail join-intent leave-intent prune-intent left-in-push/pull event wait coalesce")
	f.Fuzz(func(t *testing.T, inputs []byte) {
		s, there := newStory(), map[string]bool{"self": true}
		for i := 0; i+1 < len(inputs); i += 2 {
			verb, name, n := verbs[int(inputs[i])%len(verbs)], []string{"self", "a", "b", ""}[inputs[i+1]%4], uint64(inputs[i+1]/32)
			if verb != "wait" {
				n += uint64(i / 8)
			}
			s.do(verb, name, n)
			if verb == "join" || verb == "goodbye" || verb == "fail" {
				there[name] = verb == "join"
			}
			for name, want := range there {
				if m := s.members[name]; want != (m != nil && m.Live()) || m != nil && slices.Contains(s.gone, m) == want {
					t.Fatalf("after %s: memberlist has %v\n%s", verb, there, s.show())
				}
			}
		}
		s.do("wait", "", 60)
		for range 100 {
			s.Broadcasts(s.now, 3, 1400)
		}
		g := &s.gossip
		if shown := s.show(); strings.Contains(shown, "leaving") || s.backlog.bytes+s.backlog.changes+len(g.intentOf)+g.intents.unsent+g.events.unsent != 0 {
			t.Errorf("at the end, want no member leaving and nothing queued:\n%sbacklog: %+v\ngossip: %+v", shown, s.backlog, g)
		}
	})
}

// D9, D12, SR68
func TestThrowAwayNamesAreBoundedBehindASlowProgram(t *testing.T) {
	s := newStory()
	for i := range 20_000 {
		s.do("join", fmt.Sprint(i), 0)
		s.do("goodbye", fmt.Sprint(i), 0)
		s.do("leave-intent", fmt.Sprint("unknown", i), 1)
		s.Take()
	}
	b := &s.backlog
	if len(s.gone) != maxGone {
		t.Errorf("%d departed members are kept, want %d", len(s.gone), maxGone)
	} else if s.gone[0].Name != fmt.Sprint(20_000-maxGone) {
		t.Errorf("the oldest departed member is %s, want %d", s.gone[0].Name, 20_000-maxGone)
	}
	if len(s.early) != maxEarlyIntents {
		t.Errorf("%d early intents are kept, want %d", len(s.early), maxEarlyIntents)
	}
	if len(b.events) != maxBacklogChanges {
		t.Errorf("%d events wait, want %d", len(b.events), maxBacklogChanges)
	}
	if len(b.heldChanges) > 2*maxGone+1 {
		t.Errorf("%d changes are held, want at most %d", len(b.heldChanges), 2*maxGone+1)
	}
	members := 1
	for s.HasEvent() {
		e := s.NextEvent()
		members += map[Kind]int{KindJoin: 1, KindReap: -1}[e.Kind] * len(e.Members)
	}
	s.do("wait", "", 400)
	if members != s.NumMembers() || len(s.early) > 0 {
		t.Errorf("the events add up to %d of %d members; %d intents stay", members, s.NumMembers(), len(s.early))
	}
}

// D38
func TestWaitForADroppedBroadcastFails(t *testing.T) {
	s := newStory()
	s.do("join", "a", 0)
	ticket := s.ForceLeave(s.now, "x", false)
	for i := range 16 {
		s.do("leave-intent", fmt.Sprint("unknown", i), 1)
	}
	if got := s.Take().Completed; !slices.Equal(got, []Completion{{ticket, false}}) {
		t.Errorf("completed = %v, want ticket %v as failed", got, ticket)
	}
}

// D17, D43, SR29
func TestWindowIsBoundedAndCountsGaps(t *testing.T) {
	s := newStory()
	if slots := s.State().Events; len(slots) > 0 {
		t.Errorf("a new node sends %d slots", len(slots))
	}
	for n := range uint64(30_000) {
		if n%1000 != 7 {
			s.do("event", "e", n)
		}
	}
	check := func(n uint64, want string) {
		t.Helper()
		s.Take()
		s.do("event", "e", n)
		fx := s.Take()
		if got := fmt.Sprint(len(fx.UserEvents), fx.Drops, s.Stats().EventGaps, len(s.events.seen), len(s.State().Events)); got != want {
			t.Errorf("time %d: delivered, dropped, gaps, remembered, slots: %s, want %s", n, got, want)
		}
	}
	check(20_007, "1 [] 29 16384 512")
	check(20_007, "0 [] 29 16384 512")
	check(7, "0 [{too old the user event e 1}] 29 16384 512")
	s.do("wait", "", 120)
	check(20_007, "0 [{too old the user event e 1}] 29 512 512")
}

func TestRefutationIsNoEvent(t *testing.T) {
	s := newStory()
	s.do("join", "a", 0)
	s.show()
	s.HandleUpdate(s.now, &Node{Name: "a", Addr: net.IP{10, 0, 0, 1}, Port: 7946})
	if shown := s.show(); strings.Contains(shown, "event") {
		t.Errorf("an update that changes nothing caused an event:\n%s", shown)
	}
}

func TestNewAddressOrPortIsAnUpdate(t *testing.T) {
	for _, moved := range []*Node{{Name: "a", Addr: net.IP{10, 0, 0, 2}, Port: 7946}, {Name: "a", Addr: net.IP{10, 0, 0, 1}, Port: 7947}} {
		s := newStory()
		s.do("join", "a", 0)
		s.show()
		s.HandleUpdate(s.now, moved)
		if shown := s.show(); !strings.Contains(shown, "event: update a") {
			t.Errorf("%v, port %d: %s", moved.Addr, moved.Port, shown)
		}
	}
}
