package swim

import (
	"math"
	"math/rand/v2"
	"time"
)

// What every node does on one event arrives at one member all at once. So each node draws a place among the nodes that
// have the same reason to act, the crowd. The first few places act at once, and the others wait.
//
// The waits are random, so they give no hard limit. Some actions are also taken by every node. Each
// one connects to a suspect that has crashed or has an identity, and an overloaded node to any
// suspect. Each confirms a report of packet loss, which makes over 40 connections a second above
// about 250 members. Each reads the list of a process that answers in the name of a dead member,
// and joins an address that is new in its source of seeds or is in its serf snapshot. Among up to
// 128 members, each sends up to six pings to a member of hashicorp/memberlist that leaves. During a
// failover of module view, the busiest member gets about five packets a second for each member.

// Stagger returns how long this node waits before it acts, where the result of one node serves all. The number of nodes
// that have acted doubles with each step. So if the result spreads within a step, at most 2·few nodes act on average. And a node
// that hears no result, because it alone has the reason, waits log2(crowd/few) steps at most.
func Stagger(rng *rand.Rand, nodes, few int, step time.Duration) time.Duration {
	return time.Duration(math.Log2(1+drawPosition(rng, nodes, few)/float64(few)) * float64(step))
}

// Spread is Stagger where a result may never come. After the first few, one node acts in each gap on average.
func Spread(rng *rand.Rand, nodes, few int, gap time.Duration) time.Duration {
	return time.Duration(drawPosition(rng, nodes, few) * float64(gap))
}

// AmongFirst reports whether this node is one of the few that act at once.
func AmongFirst(rng *rand.Rand, nodes, few int) bool { return drawPosition(rng, nodes, few) == 0 }

// drawPosition returns how far this node stands behind the first few.
func drawPosition(rng *rand.Rand, nodes, few int) float64 {
	if nodes <= few {
		return 0
	}
	return max(0, rng.Float64()*float64(nodes)-float64(few))
}
