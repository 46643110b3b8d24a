package memberlist_test

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
)

func TestNodeAddressForms(t *testing.T) {
	for _, test := range []struct {
		ip   net.IP
		want string
	}{
		{net.IPv4(10, 0, 0, 1).To4(), "10.0.0.1:7946"},
		{net.IPv4(10, 0, 0, 1).To16(), "10.0.0.1:7946"},
		{net.ParseIP("fd00::1"), "[fd00::1]:7946"},
		{net.ParseIP("2001:db8:ffff:ffff:ffff:ffff:ffff:ffff"), "[2001:db8:ffff:ffff:ffff:ffff:ffff:ffff]:7946"},
		{nil, "<nil>:7946"},
		{net.IP{1, 2, 3}, "?010203:7946"},
	} {
		n := &memberlist.Node{Name: "a", Addr: test.ip, Port: 7946}
		if got := n.Address(); got != test.want {
			t.Errorf("%v: got %q, want %q", []byte(test.ip), got, test.want)
		}
		if got, want := n.FullAddress(), (memberlist.Address{Addr: test.want, Name: "a"}); got != want {
			t.Errorf("got %v, want %v", got, want)
		}
		state := &memberlist.NodeState{Node: *n}
		if state.Address() != test.want || state.FullAddress() != n.FullAddress() {
			t.Errorf("NodeState: %q", state.Address())
		}
	}
}

// X39: a state prints as its name, because people read logs. In JSON it stays a number, because programs read it.
func TestStatesHaveNames(t *testing.T) {
	n := memberlist.Node{Name: "a", State: memberlist.StateSuspect}
	if got := fmt.Sprintf("%v %v %v %v %v", memberlist.StateAlive, n.State, memberlist.StateDead, memberlist.StateLeft, memberlist.StateLeft+1); got != "alive suspect dead left State(4)" {
		t.Errorf(`names of the states = %q, want "alive suspect dead left State(4)"`, got)
	}
	if got, err := json.Marshal(n.State); err != nil || string(got) != "1" {
		t.Errorf("%s, %v", got, err)
	}
}

func TestNodeAddressAllocatesOnlyItsResult(t *testing.T) {
	n := &memberlist.Node{Name: "a", Addr: net.ParseIP("fd00::1"), Port: 7946}
	if got := testing.AllocsPerRun(100, func() { _ = n.FullAddress() }); got > 1 {
		t.Errorf("%v allocations", got)
	}
}

func TestNodeStringIsItsName(t *testing.T) {
	if got := fmt.Sprint(&memberlist.Node{Name: "a", Port: 1}); got != "a" {
		t.Errorf("the node prints as %q, want its name, a", got)
	}
	if got := fmt.Sprint(&memberlist.Address{Addr: "1.2.3.4:5", Name: "a"}, &memberlist.Address{Addr: "1.2.3.4:5"}); got != "a (1.2.3.4:5) 1.2.3.4:5" {
		t.Errorf(`the addresses print as %q, want "a (1.2.3.4:5) 1.2.3.4:5"`, got)
	}
}

func TestNodeJSONIsItsElevenFields(t *testing.T) {
	n := &memberlist.Node{
		Name: "a", Addr: net.IPv4(127, 0, 0, 1), Port: 7, Meta: []byte{1}, State: memberlist.StateSuspect,
		PMin: 1, PMax: 5, PCur: 2, DMin: 3, DMax: 6, DCur: 4,
	}
	got, err := json.Marshal(n)
	want := `{"Name":"a","Addr":"127.0.0.1","Port":7,"Meta":"AQ==","State":1,"PMin":1,"PMax":5,"PCur":2,"DMin":3,"DMax":6,"DCur":4}`
	if err != nil || string(got) != want {
		t.Errorf("got %s, %v", got, err)
	}
}

func TestNodeStateDeadOrLeft(t *testing.T) {
	for state, want := range map[memberlist.NodeStateType]bool{memberlist.StateAlive: false, memberlist.StateSuspect: false, memberlist.StateDead: true, memberlist.StateLeft: true} {
		if got := (&memberlist.NodeState{State: state}).DeadOrLeft(); got != want {
			t.Errorf("state %d: %v", state, got)
		}
	}
}

// The kinds of evidence are written down twice: in suspicion.go for users, and in internal/swim.
// Both lists must have the same names in the same order, because a kind is converted by its number.
func TestEvidenceKindsAreThoseOfTheProtocol(t *testing.T) {
	kinds := func(file string) (names []string) {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile(`(?m)^\t(Evidence[A-Z]\w+)( EvidenceKind = iota)?( +//.*)?$`).FindAllStringSubmatch(string(source), -1) {
			names = append(names, m[1])
		}
		return names
	}
	users, protocol := kinds("suspicion.go"), kinds("internal/swim/explain.go")
	if len(users) != int(memberlist.EvidenceLossy)+1 || !slices.Equal(users, protocol) {
		t.Errorf("users have %d kinds\n%v\nthe protocol has\n%v", memberlist.EvidenceLossy+1, users, protocol)
	}
}

func TestExplanationIsReadable(t *testing.T) {
	at := time.Date(2000, 1, 1, 12, 0, 0, 0, time.UTC)
	why := memberlist.Explanation{Node: "a", State: memberlist.StateDead, Since: at.Add(2 * time.Second), Evidence: []memberlist.Evidence{
		{At: at, Kind: memberlist.EvidenceAckLate, D: 51 * time.Millisecond},
		{At: at.Add(2 * time.Second), Kind: memberlist.EvidenceDead},
	}}
	if got, want := why.String(), "a: dead since 12:00:02.000\n12:00:00.000 no ack within 51ms\n12:00:02.000 failed"; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestExplanationSaysThatAMemberIsHidden(t *testing.T) {
	noon := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	why := memberlist.Explanation{Node: "a", State: memberlist.StateAlive, Since: noon, HeldUntil: noon.Add(time.Minute)}
	if got, want := why.String(), "a: alive since 12:00:00.000, but hidden until 12:01:00.000 (FlapHold)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
