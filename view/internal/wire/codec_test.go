package wire

import (
	"errors"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/view/internal/state"
)

func roundTrip[T any](t *testing.T, v *T, encode func(*T) []byte, decode func([]byte) (*T, error)) {
	t.Helper()
	b := encode(v)
	if got, err := decode(b); err != nil || !reflect.DeepEqual(got, v) {
		t.Errorf("got %+v, %v\nwant %+v", got, err, v)
	}
	for _, n := range []int{0, 1, len(b) - 1} {
		if _, err := decode(b[:n]); !errors.Is(err, ErrDamaged) {
			t.Errorf("%d bytes of %+v: %v", n, v, err)
		}
	}
}

var settings = state.Settings{Lease: time.Second, Voters: 3}

func TestFieldsSurviveBothVersions(t *testing.T) {
	for _, rules := range []state.Rules{state.FirstRules, state.StandbyRules} {
		m := &state.Member{Name: "a", Hash: state.Hash("a"), Boot: 1, Wants: settings}
		summary := state.Summary{Rev: 2, Settings: settings, VoterSet: []state.Voter{{ID: 1}}}
		s := &state.State{Summary: summary, Members: []*state.Member{m}, Rules: rules}
		change := &state.Change{Rev: 3, Joined: s.Members, Rules: rules}
		if rules == state.StandbyRules {
			m.Standby, s.Offset, change.Offset, change.Toggled = true, 4, 5, []uint64{1, 2}
		}
		partial := state.Settlement{View: 6, Draining: []uint64{7, 8}}
		entry := &state.Entry{Change: change}
		roundTrip(t, entry, EncodeEntry, DecodeEntry)
		roundTrip(t, &state.Machine{State: s}, EncodeMachine, DecodeMachine)
		roundTrip(t, &Message{Rules: rules, Kind: Renew, Partial: partial, Floor: 9}, (*Message).Encode, Decode)
		roundTrip(t, &Message{Rules: rules, Kind: Answer, Partial: partial, State: s}, (*Message).Encode, Decode)
		file := &File{Rules: rules, Epoch: 1, Summary: summary, HardState: []byte{1}, Snapshot: []byte{2}, Offset: 3, Floor: 4}
		roundTrip(t, file, (*File).Encode, DecodeFile)
		if b := EncodeEntry(entry); EntryRules(b) != rules || EntryRules(nil) != state.FirstRules {
			t.Errorf("rules %d: the entry %x needs %d", rules, b, EntryRules(b))
		}
	}
}

func TestDecodeTellsDamageFromOtherReleases(t *testing.T) {
	renewal := func(m state.Member) []byte {
		m.Wants = settings
		return (&Message{Rules: state.StandbyRules, Member: &m}).Encode()
	}
	plain := new(Message).Encode()
	answer := func(c state.Change) []byte {
		return (&Message{Rules: state.StandbyRules, Kind: Answer, Changes: []*state.Change{&c}}).Encode()
	}
	for name, tt := range map[string]struct {
		b    []byte
		want error
	}{
		"a renewal":          {renewal(state.Member{}), nil},
		"no appended fields": {plain[:len(plain)-3], nil},
		"version 0":          {slices.Concat([]byte{0}, plain[1:]), ErrDamaged},
		"a later version":    {slices.Concat([]byte{3}, plain[1:]), ErrLater},
		"a later kind":       {[]byte{1, 4}, ErrLater},
		"another process":    {renewal(state.Member{Boot: 1}), ErrDamaged},
		"another name":       {renewal(state.Member{Name: "b"}), ErrDamaged},
		"already on standby": {renewal(state.Member{Standby: true}), ErrDamaged},
		"an unsorted list":   {answer(state.Change{Toggled: []uint64{2, 1}}), ErrDamaged},
	} {
		if _, err := Decode(tt.b); !errors.Is(err, tt.want) {
			t.Errorf("%s: %v, want %v", name, err, tt.want)
		}
	}
}
