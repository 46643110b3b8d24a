package memberlist

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/human"
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
)

// Path describes the network path from one member to another and back. [Memberlist.Between]
// measures it.
type Path struct {
	From, To string

	// Sent is how many pings From was asked to send. Answered counts those that To has answered.
	// Lost counts those that From has reported as unanswered. For the rest, a packet between this
	// node and From was lost.
	Sent, Answered, Lost int

	// RTT is the shortest round trip, and Spread is how much longer the median took. Both are zero
	// unless a ping was answered.
	RTT, Spread time.Duration

	// Unreachable says that this node cannot reach From, so that nothing was measured. ReachedBy is
	// then a member that does reach From, if one of three that were asked does.
	Unreachable bool
	ReachedBy   string
}

// String returns the result as a sentence.
func (p Path) String() string {
	from := human.Name(p.From)
	to := human.Name(p.To)
	switch {
	case p.ReachedBy != "":
		return fmt.Sprintf("this node cannot reach %s, but %s can", from, human.Name(p.ReachedBy))
	case p.Unreachable:
		return fmt.Sprintf("this node cannot reach %s", from)
	case p.Answered+p.Lost == 0:
		return fmt.Sprintf("%s has not said whether it reaches %s", from, to)
	case p.Answered == 0:
		return fmt.Sprintf("%s cannot reach %s", from, to)
	}
	return fmt.Sprintf("%s reaches %s in %s; %d of %d pings answered", from, to, human.Duration(p.RTT), p.Answered, p.Sent)
}

// Between sends pathPings pings of each kind (direct and indirect). Two pings of the same kind are
// pathPingGap apart.
const (
	pathPings   = 10
	pathPingGap = 10 * time.Millisecond
)

// Between measures the round trip from member a to member b, now. It asks a several times to ping
// b, as a probe asks peers for indirect pings, and subtracts its own round trip to a. So it works
// with members of any implementation. One of the two may be this node. No member is suspected
// because of these pings.
//
// Between takes 0.1 s and a round trip, and up to four times Config.ProbeTimeout longer if pings
// are lost. A member that cannot be reached is not an error: see [Path]. Errors match
// ErrUnknownMember, ErrShutdown or the cause of ctx.
func (m *Memberlist) Between(ctx context.Context, a, b string) (Path, error) {
	from, errFrom := m.driver.Find(a)
	to, errTo := m.driver.Find(b)
	if err := cmp.Or(errFrom, errTo); err != nil {
		return Path{}, err
	}
	pings := []driver.Operation{pingDirectly(from), pingThrough(from, to)}
	if a == m.name {
		pings = []driver.Operation{pingDirectly(to)}
	}
	ends, err := m.driver.MeasureAll(ctx, slices.Repeat(pings, pathPings), pathPingGap/time.Duration(len(pings)))
	if err != nil {
		return Path{}, err
	}
	path := Path{From: a, To: b, Sent: pathPings}
	var toA, toB []time.Duration
	if a == m.name {
		toA = []time.Duration{0}
	}
	for i, how := range ends {
		switch {
		case how.OK && a != m.name && i%2 == 0:
			toA = append(toA, how.RTT)
		case how.OK:
			toB = append(toB, how.RTT)
		case how.Nacked || a == m.name:
			path.Lost++
		}
	}
	if len(toA) == 0 {
		path.Unreachable = true
		path.ReachedBy, err = m.whoReaches(ctx, from)
	} else {
		path.Answered = len(toB)
		if path.Answered > 0 {
			slices.Sort(toB)
			path.RTT = max(time.Microsecond, toB[0]-slices.Min(toA))
			path.Spread = toB[len(toB)/2] - toB[0]
		}
	}
	return path, err
}

// whoReaches asks up to three other members to ping target. It returns the name of one that got an
// ack, or "".
func (m *Memberlist) whoReaches(ctx context.Context, target *swim.Node) (string, error) {
	peers := slices.DeleteFunc(asNodes(m.inbox.Members()), func(n *Node) bool { return n.Name == m.name || n.Name == target.Name })
	var pings []driver.Operation
	for _, n := range peers[:min(3, len(peers))] {
		pings = append(pings, pingThrough((*swim.Node)(n), target))
	}
	ends, err := m.driver.MeasureAll(ctx, pings, 0)
	if i := slices.IndexFunc(ends, func(how swim.Completion) bool { return how.OK }); i >= 0 {
		return peers[i].Name, nil
	}
	return "", err
}

func pingDirectly(n *swim.Node) driver.Operation {
	return func(s *core.Core, now time.Time) swim.Ticket { return s.PingFor(now, n, nil) }
}

func pingThrough(peer, target *swim.Node) driver.Operation {
	return func(s *core.Core, now time.Time) swim.Ticket { return s.PingThrough(now, peer, target) }
}
