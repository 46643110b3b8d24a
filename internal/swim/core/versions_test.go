package core

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// The bytes after the six version bytes are passed on, and are lost only with a new incarnation.
func TestTailOfVersions(t *testing.T) {
	const six = "\x01\x05\x02\x00\x00\x00"
	p := swim.LAN()
	p.Name = "me"
	c := New(p, rand.New(rand.NewPCG(1, 1)))
	self := &swim.Node{Name: "me", Addr: addrOf("me"), Port: 7946}
	self.SetVersions([]byte(six))
	c.Start(protocolStart, self)
	announce := func(name string, incarnation uint32, tail string) {
		c.handleAlive(protocolStart, &wire.Alive{Incarnation: incarnation, Node: []byte(name), Addr: addrOf(name), Port: 7946, Vsn: []byte(six + tail)})
	}
	longest := "\xa0" + strings.Repeat("x", swim.MaxTail-1)
	for i, tt := range []struct {
		incarnation            uint32
		tail, gossip, pushPull string
	}{
		{1, "", "", ""},
		{1, "\x20", "\x20", "\x20"},
		{1, "", "\x20", "\x20"},
		{2, longest, longest, "\xa0"},
		{3, longest + "x", longest, "\xa0"},
		{3, "\x00\x01", "\x00\x01", ""},
		{4, "", "", ""},
		{4, "\x01", "\x01", "\x01"},
		{4, "\x20", "\x21", "\x21"},
		{4, "\x60", "\x61", "\x61"},
		{5, "\x20", "\x20", "\x20"}, // after a downgrade
	} {
		announce("b", tt.incarnation, tt.tail)
		var gossiped wire.Alive
		gossiped.Decode(c.Member("b").AppendUpdate(nil)[1:])
		entry := c.AppendEntries(nil)[1].Wire(new(swim.Versions))
		if string(gossiped.Vsn) != six+tt.gossip || string(entry.Vsn) != six+tt.pushPull {
			t.Errorf("step %d: %x in gossip, %x in a push/pull", i, gossiped.Vsn, entry.Vsn)
		}
	}

	announce("me", 1, "")
	announce("me", 1, "\x20")
	if c.Incarnation() != 1 {
		t.Error("this node has refuted an echo of itself")
	}
	announce("me", 1, "\x01")
	if c.Incarnation() != 1+swim.SuccessorStep {
		t.Error("this node has let a wrong tail stand")
	}
}
