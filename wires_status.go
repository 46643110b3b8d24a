package memberlist

import "github.com/swimguard/memberlist/internal/swim"

// Two values of Status.NoQuickDetection that are no surprise, so Status.String leaves them out.
const (
	wiresOff     = "it keeps no wires (see Config.Wires)"
	wiresNotOpen = "its wires are not open yet"
)

// noQuickDetection returns Status.NoQuickDetection for a node on the operating system goos.
func noQuickDetection(w swim.Witnessing, goos string) string {
	switch {
	case w == swim.WiresOff:
		return wiresOff
	case goos == "windows":
		return "Windows resets the connections of a killed process, as a firewall does"
	case w == swim.WiresProxied:
		return "a proxy lies between it and its neighbours"
	case w == swim.WiresFromElsewhere:
		return "its connections leave from another address than it advertises"
	case w == swim.TooFewWithWires:
		return "too few other members keep wires"
	case w == swim.WiresNotOpen:
		return wiresNotOpen
	}
	return ""
}
