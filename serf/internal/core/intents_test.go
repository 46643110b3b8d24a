package core

import (
	"testing"

	"github.com/swimguard/memberlist/serf/internal/message"
)

// sentIntents empties the queues, and returns the different intents that were in them.
func (s *story) sentIntents(t *testing.T) (sent []message.Intent) {
	t.Helper()
	for !s.Backlog().Empty {
		for _, b := range s.Broadcasts(s.now, 3, 1400) {
			var in message.Intent
			if err := in.Decode(b); err != nil {
				t.Fatal(err)
			}
			if len(sent) == 0 || sent[len(sent)-1] != in {
				sent = append(sent, in)
			}
		}
	}
	return sent
}

// joinedAt10 returns a node that has a peer, and has sent a join intent with the time 10.
func joinedAt10(t *testing.T) *story {
	s := newStory()
	s.do("join", "a", 0)
	s.do("listed-in-push/pull", "a", 9)
	s.Joined(s.now, s.now)
	if sent := s.sentIntents(t); len(sent) != 1 || sent[0].LTime != 10 {
		t.Fatalf("the first join sends %v", sent)
	}
	return s
}

func TestPushPullThatOutdatesTheJoinIntentIsAnsweredTwiceAtMost(t *testing.T) {
	for _, tt := range []struct {
		verb, name string
		time       uint64
		answered   bool
	}{
		{"listed-in-push/pull", "self", 11, true},
		{"listed-in-push/pull", "self", 10, false},
		{"listed-in-push/pull", "self", 1 << 63, false},
		{"listed-in-push/pull", "a", 11, false},
		{"left-in-push/pull", "self", 10, true},
		{"left-in-push/pull", "self", 9, true}, // its receivers guess 10
		{"left-in-push/pull", "self", 8, false},
	} {
		s := joinedAt10(t)
		s.do(tt.verb, tt.name, tt.time)
		sent := s.sentIntents(t)
		if (len(sent) == 1) != tt.answered || tt.answered && (sent[0].Leave || sent[0].Node != "self") {
			t.Errorf("%v: sends %v", tt, sent)
		}
		if !tt.answered {
			continue
		}
		for later := range uint64(100) { // other members have guessed more often
			s.do(tt.verb, tt.name, tt.time+later)
			sent = append(sent, s.sentIntents(t)...)
		}
		if len(sent) != 2 {
			t.Errorf("%v: sends %d intents", tt, len(sent))
		}
	}
}

func TestRefutationThatAGuessCanEqualIsRepeatedOnce(t *testing.T) {
	s := joinedAt10(t)
	s.do("left-in-push/pull", "self", 10)
	sent := s.sentIntents(t)
	for range 5 {
		s.do("listed-in-push/pull", "self", sent[len(sent)-1].LTime)
		sent = append(sent, s.sentIntents(t)...)
	}
	if len(sent) != 2 {
		t.Errorf("sends %v", sent)
	}
}

// A member that still lists this node as left takes the time of the first intent, and its peers guess one more.
func TestSecondJoinIntentOfAReturnedNodeBeatsGuesses(t *testing.T) {
	s := joinedAt10(t)
	s.do("left-in-push/pull", "self", 10)
	first := s.sentIntents(t)[0]
	s.Joined(s.now, s.now)
	if second := s.sentIntents(t)[0]; second.LTime < first.LTime+100 {
		t.Errorf("%v follows %v", second, first)
	}
}

func TestLeavingNodeAnswersNoPushPull(t *testing.T) {
	s := joinedAt10(t)
	s.do("left-in-push/pull", "self", 10)
	join := s.sentIntents(t)[0]
	s.do("leave", "", 0)
	s.do("listed-in-push/pull", "self", 50_000)
	s.do("left-in-push/pull", "self", 60_000)
	if sent := s.sentIntents(t); len(sent) != 1 || !sent[0].Leave || sent[0].LTime <= join.LTime {
		t.Errorf("%v follows %v", sent, join)
	}
}

// Otherwise two processes with one name would answer each other for ever.
func TestGossipedJoinIntentAboutThisNodeIsOnlyPassedOn(t *testing.T) {
	s := joinedAt10(t)
	s.do("join-intent", "self", 20)
	s.do("listed-in-push/pull", "self", 20)
	if sent := s.sentIntents(t); len(sent) != 1 || sent[0].LTime != 20 {
		t.Errorf("sends %v", sent)
	}
}

func TestJoinIntentKeepsTheLimitOfLamportTimes(t *testing.T) {
	s := joinedAt10(t)
	s.do("left-in-push/pull", "self", 10)
	limit := highestTime(s.now)
	s.do("listed-in-push/pull", "self", limit-5)
	if sent := s.sentIntents(t); len(sent) != 1 || sent[0].LTime != limit {
		t.Errorf("sends %v, and the limit is %d", sent, limit)
	}
}
