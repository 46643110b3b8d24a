package swim

import (
	"math"
	"math/rand/v2"
	"time"
)

// If all nodes react to the same event at once, their requests overload the one member that they
// contact. So each node draws a random position among the nodes that have the same reason to act.
// The first few act at once, and the others wait.
//
// The waits are random, so they give no hard limit. Also, every node still does the following:
//   - It connects to a suspect that has crashed or has an identity, or to any suspect if the node
//     is overloaded.
//   - It confirms a report of packet loss, which makes over 40 connections a second above about 250
//     members.
//   - It reads the member list of a process that answers in the name of a dead member.
//   - It joins an address that is new in its source of seeds or is in its serf snapshot.
//   - Among up to 128 members, it sends up to six pings to a member of hashicorp/memberlist that
//     leaves.
//
// During a failover of module view, the busiest member gets about five packets a second for each
// member.

// Stagger returns a random wait before an action that only one of the nodes needs to take, because
// its result spreads to the others. About few nodes act at once, and the number doubles with each
// step. So if the result spreads within a step, at most 2·few nodes act on average. No node waits
// longer than log2(nodes/few) steps.
func Stagger(rng *rand.Rand, nodes, few int, step time.Duration) time.Duration {
	return time.Duration(math.Log2(1+drawPosition(rng, nodes, few)/float64(few)) * float64(step))
}

// Spread returns a random wait before an action that all the nodes may have to take. The first few
// act at once, and then one node acts per gap on average.
func Spread(rng *rand.Rand, nodes, few int, gap time.Duration) time.Duration {
	return time.Duration(drawPosition(rng, nodes, few) * float64(gap))
}

// AmongFirst draws at random whether this node is one of the few that act at once.
func AmongFirst(rng *rand.Rand, nodes, few int) bool { return drawPosition(rng, nodes, few) == 0 }

// drawPosition returns how many nodes act before this one, not counting the first few. It is
// random, and 0 if this node is among those few.
func drawPosition(rng *rand.Rand, nodes, few int) float64 {
	if nodes <= few {
		return 0
	}
	return max(0, rng.Float64()*float64(nodes)-float64(few))
}
