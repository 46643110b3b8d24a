package problem

import (
	"cmp"
	"slices"
	"time"
)

// A node that loses its packets goes through the signs of these kinds in turn, with pauses. They count as one fault.
var packetKinds = []*Kind{PacketLoss, Isolated, Unreachable, UDPBlocked, Degraded} // the most serious first

// linger is how long such a problem outlasts its last sign, so that alerts do not flap.
const linger = 30 * time.Second

type packetFault struct {
	since  time.Time // of signs without a gap, or zero
	listed Sign
	until  time.Time // when listed ends
}

// steady replaces the sign of packetKinds, of which there is one at most, by the problem that is to be listed.
func (f *packetFault) steady(now time.Time, signs []Sign) []Sign {
	rank := func(s Sign) int { return slices.Index(packetKinds, s.Kind) }
	if i := slices.IndexFunc(signs, func(s Sign) bool { return rank(s) >= 0 }); i < 0 {
		f.since = time.Time{}
	} else {
		s := signs[i]
		lingers := now.Before(f.until)
		signs = slices.Delete(signs, i, i+1)
		f.since = cmp.Or(f.since, now)
		renews := lingers && rank(s) <= rank(f.listed) // by a sign that is at least as serious
		begins := !lingers && now.Sub(f.since) >= s.Patience
		if renews || begins {
			f.listed = Sign{Kind: s.Kind, Text: s.Text}
			f.until = now.Add(linger)
		}
	}
	if now.Before(f.until) {
		signs = append(signs, f.listed)
	}
	return signs
}

// LosesPackets reports whether PacketLoss is listed.
func (l *List) LosesPackets() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.packets.listed.Kind == PacketLoss && time.Now().Before(l.packets.until)
}
