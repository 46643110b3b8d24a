package ring

import (
	"net"
	"testing"

	"github.com/swimguard/memberlist"
)

func TestWhatCountsAsAChangeOfAnOwner(t *testing.T) {
	for name, tc := range map[string]struct {
		edit func(*memberlist.Node)
		want bool
	}{
		"name":     {func(n *memberlist.Node) { n.Name = "b" }, true},
		"address":  {func(n *memberlist.Node) { n.Addr = net.IP{10, 0, 0, 2} }, true},
		"port":     {func(n *memberlist.Node) { n.Port++ }, true},
		"metadata": {func(n *memberlist.Node) { n.Meta = []byte("new") }, true},
		"16 bytes": {func(n *memberlist.Node) { n.Addr = n.Addr.To16() }, false},
		"state":    {func(n *memberlist.Node) { n.State = memberlist.StateSuspect }, false},
	} {
		before := memberlist.Node{Name: "a", Addr: net.IP{10, 0, 0, 1}, Port: 7946}
		after := before
		tc.edit(&after)
		r, changed := new(Ring), make(chan struct{})
		r.now.Store(&state{NewSnapshot([]*memberlist.Node{&before}), changed})
		r.publish(NewSnapshot([]*memberlist.Node{&after}))
		got := false
		select {
		case <-changed:
			got = true
		default:
		}
		if got != tc.want || r.Owner("key") != &after {
			t.Errorf("%s: changed is %v, and the owner is %+v", name, got, *r.Owner("key"))
		}
	}
}
