package scenario

import (
	"math/rand/v2"
	"net/netip"

	"github.com/swimguard/memberlist/internal/wire"
)

// Forge returns a random forged message about the member victim. It is one of these: a suspect or
// dead message in the name of from, the victim's leave message, an alive message with the forger's
// address or with other metadata, or an ack with a random sequence number.
func Forge(rng *rand.Rand, victim wire.Alive, from string, forger netip.AddrPort) []byte {
	victim.Incarnation = []uint32{1, 2, 3, 10, 1 << 20}[rng.IntN(5)]
	dead := wire.Dead{Incarnation: victim.Incarnation, Node: victim.Node, From: []byte(from)}
	switch rng.IntN(6) {
	case 0:
		return wire.Suspect{Incarnation: dead.Incarnation, Node: dead.Node, From: dead.From, Ended: rng.IntN(2) == 0}.Append(nil)
	case 1:
		return dead.Append(nil)
	case 2:
		dead.From = victim.Node
		return dead.Append(nil)
	case 3:
		victim.Addr = forger.Addr().AsSlice()
		victim.Port = forger.Port()
		return victim.Append(nil)
	case 4:
		victim.Meta = []byte("forged")
		return victim.Append(nil)
	}
	return wire.Ack{SeqNo: rng.Uint32()}.Append(nil)
}

// ForgeReport returns a ping in which the member attacker claims that the victim loses most
// packets.
func ForgeReport(victim, attacker string, at netip.AddrPort) []byte {
	report := wire.LossReport{Node: victim, By: attacker, Percent: 90}
	return wire.Ping{SeqNo: 1, SourceNode: []byte(attacker), SourceAddr: at.Addr().AsSlice(), SourcePort: at.Port(), Loss: report.Encode()}.Append(nil)
}
