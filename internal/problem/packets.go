package problem

import (
	"cmp"
	"slices"
	"time"
)

// packetKinds are the problems that packet loss causes, the most serious first. A node that loses
// packets shows their signs alternately, with gaps, so they are treated as one fault.
var packetKinds = []*Kind{PacketLoss, Isolated, Unreachable, UDPBlocked, Degraded}

// linger is how long a problem of packetKinds stays listed after its last sign, so that alerts do
// not flap.
const linger = 30 * time.Second

type packetFault struct {
	since  time.Time // start of the current unbroken run of signs, or zero
	listed Sign
	until  time.Time // when the problem in listed ends
}

// steady smooths the signs of packetKinds. It removes such a sign from signs, which has at most
// one, and appends the problem that should be listed now, if any.
func (f *packetFault) steady(now time.Time, signs []Sign) []Sign {
	rank := func(s Sign) int { return slices.Index(packetKinds, s.Kind) }
	if i := slices.IndexFunc(signs, func(s Sign) bool { return rank(s) >= 0 }); i < 0 {
		f.since = time.Time{}
	} else {
		s := signs[i]
		lingers := now.Before(f.until)
		signs = slices.Delete(signs, i, i+1)
		f.since = cmp.Or(f.since, now)
		renews := lingers && rank(s) <= rank(f.listed) // the new sign is at least as serious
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
