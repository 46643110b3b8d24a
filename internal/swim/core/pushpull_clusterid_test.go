package core

import (
	"encoding/binary"
	"math/rand/v2"
	"testing"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// Members that have joined through v0.7.0 have no id in common. If all share one host, a third
// member there must do as evidence.
func TestMembersOfOneHostMergeWithoutACommonID(t *testing.T) {
	host, vsn := addrOf("me"), []byte{1, 5, 2, 0, 0, 0}
	p := swim.LAN()
	p.Name = "me"
	c := New(p, rand.New(rand.NewPCG(1, 1)))
	c.Reconciler().SetClusterID(binary.BigEndian.Uint64(idsOf("m")))
	c.Start(protocolStart, &swim.Node{Name: "me", Addr: host, Port: 1})
	mayMerge := func(table []wire.NodeState) bool {
		return c.MayMerge(idsOf("b"), swim.AddrPort(host, 0).Addr(), len(table), table)
	}
	table := []wire.NodeState{
		{Name: []byte("b"), Addr: host, Port: 2, Incarnation: 1, Vsn: vsn},
		{Name: []byte("me"), Addr: host, Port: 1, Incarnation: 1, Vsn: vsn},
		{Name: []byte("seed"), Addr: host, Port: 3, Incarnation: 1, Vsn: vsn},
	}
	if !mayMerge(table) {
		t.Error("a node that has restarted is not taken back")
	}
	c.Merge(protocolStart, Origin{}, table)
	if !mayMerge(table) {
		t.Error("a table with the same three members is refused")
	}
	if mayMerge(table[:2]) {
		t.Error("the two nodes themselves count as evidence")
	}
}

// A member restarts without Join, and hears of a neighbour on its host before the first push/pull.
func TestRestartedNodeIsTakenBackAfterGossip(t *testing.T) {
	c, now := loneCore(nil)
	c.Reconciler().SetClusterID(binary.BigEndian.Uint64(idsOf("m")))
	c.handleAlive(now, testkit.Alive("b", 1, 2))
	var table []wire.NodeState
	for _, e := range c.AppendEntries(nil) {
		table = append(table, e.Wire(new(swim.Versions)))
	}
	if !c.MayMerge(idsOf("b"), endpointOf("b").Addr.Addr(), len(table), table) {
		t.Error("it refuses the table of its own cluster")
	}
}
