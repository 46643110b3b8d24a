// Package whatif predicts the effect of settings, either by running the protocol core in virtual
// time or by a formula.
package whatif

import (
	"cmp"
	"fmt"
	"runtime/metrics"
	"slices"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/human"
	"github.com/swimguard/memberlist/internal/sim"
	"github.com/swimguard/memberlist/internal/sim/simnet"
	"github.com/swimguard/memberlist/internal/swim"
)

const (
	// MaxMembers bounds the memory of a simulation, which grows with the square of its members.
	MaxMembers = 2000

	// A simulation is aborted at these limits. It can reach them with heavy loss, because then
	// every member suspects every other.
	maxTime = 5 * time.Minute // of real time
	maxHeap = 1500 << 20
)

// Cluster is a hypothetical cluster with identical members and identical links.
type Cluster struct {
	Members int
	Loss    float64 // of packets, from 0 to 1
	RTT     time.Duration
	Config  memberlist.Config
}

// setParams copies into p the settings that the agent's profiles and timing flags can change.
func (c Cluster) setParams(p *swim.Params) {
	from := c.Config
	p.ProbeInterval = from.ProbeInterval
	p.ProbeTimeout = from.ProbeTimeout
	p.IndirectChecks = from.IndirectChecks
	p.SuspicionMult = from.SuspicionMult
	p.PauseTolerance = from.PauseTolerance
	p.RestartTolerance = from.RestartTolerance
	p.GossipInterval = from.GossipInterval
	p.GossipNodes = from.GossipNodes
	p.GossipToDead = from.GossipToTheDeadTime
	p.RetransmitMult, p.PushPullInterval = from.RetransmitMult, from.PushPullInterval
	p.Wires = min(max(0, cmp.Or(from.Wires, p.Wires)), swim.MaxWires)
}

// Run describes the faults and the length of one simulation. All faults begin together, and at
// least one member must stay healthy.
type Run struct {
	// These are the numbers of members whose process is killed, whose host falls silent, and whose
	// process pauses.
	Kill, Silence, Pause int
	PauseFor, Lasts      time.Duration
	Seed                 uint64
}

// Result is the outcome of a Run.
type Result struct {
	Killed        Detection `json:"killed,omitzero"`
	Silenced      Detection `json:"silenced,omitzero"`
	PausedFailed  int       `json:"paused_failed"` // members reported as failed
	HealthyFailed int       `json:"healthy_failed"`

	// These are what a member sends in a second, without UDP and TCP headers.
	Packets float64 `json:"packets_per_second"`
	Bytes   float64 `json:"bytes_per_second"`

	Seed uint64 `json:"seed"`
}

// Detection says how long it took until all healthy members knew of each failure.
type Detection struct {
	Members int `json:"members"`
	// Missed counts the failures that were not known to all at the end. Median and Longest leave
	// them out.
	Missed  int           `json:"missed"`
	Median  time.Duration `json:"median_ns"`
	Longest time.Duration `json:"longest_ns"`
}

// failure tracks which healthy members know of one member's failure.
type failure struct {
	name    string
	unaware []*sim.Node // healthy members left to check; the first does not know yet
	took    time.Duration
}

// resolution is the step of virtual time between two checks, and so the precision of a Detection.
const resolution = 10 * time.Millisecond

// warmUpProbes is the number of probe intervals before the faults, in which the members open
// their connections for crash detection and measure round trips.
const warmUpProbes = 5

// Simulate is deterministic: the same Cluster and Run give the same Result.
func (c Cluster) Simulate(r Run) (Result, error) {
	simulation := c.start(r.Seed)
	rng := simnet.NewRand(r.Seed, 0)
	simulation.Run(warmUpProbes*c.Config.ProbeInterval + time.Duration(rng.Int64N(int64(c.Config.ProbeInterval))))

	var failures []failure
	var paused, healthy []*sim.Node
	for position, i := range rng.Perm(c.Members) {
		switch f := (sim.Fault{Verb: "crash", Nodes: []int{i}}); {
		case position < r.Kill+r.Silence:
			if position < r.Kill {
				f.Verb = "kill"
			}
			simulation.Schedule(f)
			failures = append(failures, failure{name: simulation.Nodes[i].Name})
		case position < r.Kill+r.Silence+r.Pause:
			f.Verb = "pause"
			f.Word = "stopped"
			f.Lasts = r.PauseFor
			simulation.Schedule(f)
			paused = append(paused, simulation.Nodes[i])
		default:
			healthy = append(healthy, simulation.Nodes[i])
		}
	}
	reported := map[string]bool{}
	simulation.OnNotice = func(_ *sim.Node, n swim.Notice) {
		if n.Kind == swim.NoticeLeave {
			reported[n.Node.Name] = true
		}
	}
	failed := func(nodes []*sim.Node) int {
		return len(slices.DeleteFunc(nodes, func(n *sim.Node) bool { return !reported[n.Name] }))
	}
	before := load(simulation)
	if err := follow(simulation, r.Lasts, failures, healthy); err != nil {
		return Result{}, err
	}
	after := load(simulation)
	memberSeconds := float64(c.Members-len(failures)) * r.Lasts.Seconds()
	return Result{
		Killed: detection(failures[:r.Kill]), Silenced: detection(failures[r.Kill:]), PausedFailed: failed(paused), HealthyFailed: failed(healthy),
		Packets: float64(after.Packets-before.Packets) / memberSeconds, Bytes: float64(after.Bytes-before.Bytes) / memberSeconds, Seed: r.Seed,
	}, nil
}

// oneWay returns the delay of one direction, so that round trips lie within a fifth of RTT.
func (c Cluster) oneWay() simnet.Delay { return simnet.Delay{Min: c.RTT * 2 / 5, Spread: c.RTT / 5} }

// start returns a simulated cluster whose members already know each other.
func (c Cluster) start(seed uint64) *sim.Cluster {
	link := simnet.Link{Loss: c.Loss, Latency: c.oneWay()}
	return sim.New(sim.Options{Nodes: c.Members, Seed: seed, Link: link, Warm: true, Params: c.setParams})
}

// follow runs the simulation for the time lasts, and records when all healthy members know of each
// failure.
func follow(s *sim.Cluster, lasts time.Duration, failures []failure, healthy []*sim.Node) error {
	for i := range failures {
		failures[i].unaware = healthy
	}
	began := time.Now()
	heap := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	for passed := resolution; passed <= lasts; passed += resolution {
		s.Run(resolution)
		metrics.Read(heap)
		if heap[0].Value.Uint64() > maxHeap || time.Since(began) > maxTime {
			return fmt.Errorf("given up after %s of virtual time, which took %s and %d MB; try fewer members, minutes or faults",
				human.Duration(passed), human.Duration(time.Since(began)), heap[0].Value.Uint64()>>20)
		}
		for i := range failures {
			for f := &failures[i]; len(f.unaware) > 0 && f.unaware[0].Core.Member(f.name).Gone(); {
				f.unaware, f.took = f.unaware[1:], passed
			}
		}
	}
	return s.Err()
}

func detection(failures []failure) Detection {
	var took []time.Duration
	for _, f := range failures {
		if len(f.unaware) == 0 {
			took = append(took, f.took)
		}
	}
	d := Detection{Members: len(failures), Missed: len(failures) - len(took)}
	slices.Sort(took)
	if len(took) > 0 {
		d.Median, d.Longest = took[len(took)/2], took[len(took)-1]
	}
	return d
}

func load(s *sim.Cluster) (sum simnet.Load) {
	for i := range s.Nodes {
		sum.Packets += s.Net.Load(i).Packets
		sum.Bytes += s.Net.Load(i).Bytes
	}
	return sum
}
