package memberlist

import (
	"encoding/json"
	"fmt"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"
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
		n := &Node{Name: "a", Addr: test.ip, Port: 7946}
		if got := n.Address(); got != test.want {
			t.Errorf("%v: got %q, want %q", []byte(test.ip), got, test.want)
		}
		if got, want := n.FullAddress(), (Address{Addr: test.want, Name: "a"}); got != want {
			t.Errorf("got %v, want %v", got, want)
		}
		state := &NodeState{Node: *n}
		if state.Address() != test.want || state.FullAddress() != n.FullAddress() {
			t.Errorf("NodeState: %q", state.Address())
		}
	}
}

// X39: a state prints as its name, because people read logs. In JSON it stays a number, because programs read it.
func TestStatesHaveNames(t *testing.T) {
	n := Node{Name: "a", State: StateSuspect}
	if got := fmt.Sprintf("%v %v %v %v %v", StateAlive, n.State, StateDead, StateLeft, StateLeft+1); got != "alive suspect dead left State(4)" {
		t.Error(got)
	}
	if got, err := json.Marshal(n.State); err != nil || string(got) != "1" {
		t.Errorf("%s, %v", got, err)
	}
}

func TestNodeAddressAllocatesOnlyItsResult(t *testing.T) {
	n := &Node{Name: "a", Addr: net.ParseIP("fd00::1"), Port: 7946}
	if got := testing.AllocsPerRun(100, func() { _ = n.FullAddress() }); got > 1 {
		t.Errorf("%v allocations", got)
	}
}

func TestNodeStringIsItsName(t *testing.T) {
	if got := fmt.Sprint(&Node{Name: "a", Port: 1}); got != "a" {
		t.Error(got)
	}
	if got := fmt.Sprint(&Address{Addr: "1.2.3.4:5", Name: "a"}, &Address{Addr: "1.2.3.4:5"}); got != "a (1.2.3.4:5) 1.2.3.4:5" {
		t.Error(got)
	}
}

func TestNodeJSONIsItsElevenFields(t *testing.T) {
	n := &Node{
		Name: "a", Addr: net.IPv4(127, 0, 0, 1), Port: 7, Meta: []byte{1}, State: StateSuspect,
		PMin: 1, PMax: 5, PCur: 2, DMin: 3, DMax: 6, DCur: 4,
	}
	got, err := json.Marshal(n)
	want := `{"Name":"a","Addr":"127.0.0.1","Port":7,"Meta":"AQ==","State":1,"PMin":1,"PMax":5,"PCur":2,"DMin":3,"DMax":6,"DCur":4}`
	if err != nil || string(got) != want {
		t.Errorf("got %s, %v", got, err)
	}
}

func TestNodeStateDeadOrLeft(t *testing.T) {
	for state, want := range map[NodeStateType]bool{StateAlive: false, StateSuspect: false, StateDead: true, StateLeft: true} {
		if got := (&NodeState{State: state}).DeadOrLeft(); got != want {
			t.Errorf("state %d: %v", state, got)
		}
	}
}

// R79 (ml#306): the race detector checks that programs and the protocol share no memory.
func TestMembersCanBeReadWhileTheyChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		delegates := make([]*userDelegate, 4)
		nodes := group(t, &network, len(delegates), func(i int, c *Config) {
			delegates[i] = &userDelegate{meta: []byte{0}}
			c.Delegate, c.Events = delegates[i], delegates[i]
		})
		stop := make(chan struct{})
		read := func(n *Node) string { return fmt.Sprint(n.Name, n.Address(), n.State, n.Meta, n.PMax) }
		var readers sync.WaitGroup
		for range 2 {
			readers.Go(func() {
				for {
					select {
					case <-stop:
						return
					default:
					}
					for _, n := range nodes[0].Members() {
						read(n)
					}
					read(nodes[0].LocalNode())
					nodes[0].NumMembers()
					time.Sleep(time.Millisecond)
				}
			})
		}
		for i := range 50 {
			delegates[i%3].setMeta(string(rune(i)))
			nodes[i%3].UpdateNode(time.Second)
			accuse(nodes[1], nodes[0], 1)
			if i == 25 {
				nodes[3].Shutdown()
			}
			time.Sleep(100 * time.Millisecond)
		}
		close(stop)
		readers.Wait()
	})
}
