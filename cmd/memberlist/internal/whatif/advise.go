package whatif

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// MaxLoss is the loss up to which a Prediction agrees with the simulator.
const MaxLoss = 0.1

// Prediction says when one member that stops answering is reported as failed.
type Prediction struct {
	// In nine cases of ten, all members report it within these times.
	Earliest time.Duration `json:"earliest_ns"`
	Latest   time.Duration `json:"latest_ns"`

	// The member is not reported if it answers again within Pause.
	Pause time.Duration `json:"pause_ns"`
}

// promptMult is the highest SuspicionMult whose confirmations arrive at once. Above it, a PauseTolerance often has to wait for them.
const promptMult = 4

const (
	// spreadTrips is the number of round trips that a Prediction allows for the updates to spread.
	spreadTrips = 4

	// Advise halves neither a ProbeInterval below shortProbeInterval, nor a ProbeTimeout below
	// shortTimeoutTrips round trips.
	shortProbeInterval = 200 * time.Millisecond
	shortTimeoutTrips  = 4
)

// shortestProbe is the earliest time at which a probe gives up.
func shortestProbe(timeout time.Duration) time.Duration { return timeout * 3 / 5 }

// Predict adds the time until a probe has failed to that of the suspicion.
func (c Cluster) Predict() Prediction {
	p := swim.LAN()
	c.setParams(&p)
	pause := p.ConfirmedSuspicion(c.Members)
	if p.SuspicionMult > promptMult {
		p.PauseTolerance = 0
	}
	// Some member pings the silent one within an interval, and gives up within another.
	// Loss slows probing down (Lifeguard): in the simulator by about an interval at 10 %.
	probing := time.Duration((2 + c.Loss/MaxLoss) * float64(p.ProbeInterval))
	return Prediction{
		Earliest: pause + shortestProbe(p.ProbeTimeout),
		Latest:   p.ConfirmedSuspicion(c.Members) + probing + spreadTrips*c.RTT,
		Pause:    pause,
	}
}

// Advise changes the settings until a silent member is reported in time. It prefers a PauseTolerance, because a low SuspicionMult
// drops the confirmations too, and a short ProbeInterval costs traffic. If ok is false, it returns the fastest that it has tried.
func (c Cluster) Advise(detect time.Duration) (advised Cluster, ok bool) {
	for c.Predict().Latest > detect {
		p := c.Predict()
		tolerant := c
		tolerant.Config.PauseTolerance = max(c.Config.ProbeInterval, (detect - p.Latest + p.Pause).Truncate(100*time.Millisecond))
		switch {
		case c.Config.SuspicionMult > promptMult:
			c.Config.SuspicionMult--
		case tolerant.Predict().Latest <= detect:
			return tolerant, true
		case c.Config.ProbeInterval < shortProbeInterval || c.Config.ProbeTimeout < shortTimeoutTrips*c.RTT:
			return tolerant, false
		default:
			c.Config.ProbeInterval /= 2
			c.Config.ProbeTimeout /= 2
		}
	}
	return c, true
}

// Checked is what the simulator says about a Prediction.
type Checked struct {
	Reported    []time.Duration `json:"reported_ns"` // sorted; of each run in which all members reported the silent one
	Runs        int             `json:"runs"`
	FalseAlarms int             `json:"false_alarms"` // running members that were reported as failed
	Lasted      time.Duration   `json:"lasted_ns"`    // all runs together
}

// Check silences one member in each of some runs. Together the runs last for about 50,000 probes or more.
func (c Cluster) Check() (Checked, error) {
	all := Checked{Runs: 5}
	lasts := max(2*c.Predict().Latest, time.Duration(10_000/c.Members)*c.Config.ProbeInterval)
	for seed := range all.Runs {
		r, err := c.Simulate(Run{Silence: 1, Lasts: lasts, Seed: uint64(seed)})
		if err != nil {
			return all, err
		}
		if r.Silenced.Missed == 0 {
			all.Reported = append(all.Reported, r.Silenced.Longest)
		}
		all.FalseAlarms += r.HealthyFailed
		all.Lasted += lasts
	}
	slices.Sort(all.Reported)
	return all, nil
}
