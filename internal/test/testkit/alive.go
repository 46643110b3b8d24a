package testkit

import "github.com/swimguard/memberlist/internal/wire"

// Alive returns the message that a member is alive at 10.0.0.x.
func Alive(name string, incarnation uint32, x byte) *wire.Alive {
	return &wire.Alive{Incarnation: incarnation, Node: []byte(name), Addr: []byte{10, 0, 0, x}, Port: 7946, Vsn: []byte{1, 5, 2, 0, 0, 0}}
}
