package swim

import "time"

// When broadcasts of the Delegate come faster than gossip carries them, each node sends most of them only once.
// A broadcast then walks from member to member, and stops at the first one that has it already. A random walk
// soon meets such a member. So packets with only first transmissions follow one ring through all members.

// SetUserUnsent says how many bytes of the Delegate's broadcasts have never been sent. It is 0 if that is unknown.
func (c *Core) SetUserUnsent(bytes int) { c.userUnsent = bytes }

// floodTarget returns the next member of the ring, and how many packets of this round it gets.
// The ring changes every patternLasts, because the next member may be unreachable from this node.
func (c *Core) floodTarget(now time.Time) (m *member, packets int) {
	packets = c.userUnsent / max(1, c.p.PacketRoom)
	if packets == 0 || !c.followsPattern() || c.congestion.slow(now) {
		return nil, 0
	}
	distance := patternDistance(now, 0, 1, c.table.live())
	for gcd(distance, c.table.live()) > 1 { // or there would be several short rings
		distance--
	}
	m = c.table.presentAfter(c.self, distance)
	if m.node.State != Alive || !c.listens(now, m) || !c.heard(now, m) {
		return nil, 0
	}
	return m, packets
}

func gcd(a, b int) int {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}
