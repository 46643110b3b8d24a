package whatif

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

// MaxLoss is the highest packet loss at which a Prediction agrees with the simulator.
const MaxLoss = 0.1

// Prediction says when one member that stops answering is reported as failed.
type Prediction struct {
	// In nine cases of ten, all members report it within these times.
	Earliest time.Duration `json:"earliest_ns"`
	Latest   time.Duration `json:"latest_ns"`

	// The member is not reported if it answers again within Pause.
	Pause time.Duration `json:"pause_ns"`
}

// promptMult is the highest SuspicionMult at which a suspicion is confirmed without delay. Above
// it, the wait for confirmations often outlasts PauseTolerance.
const promptMult = 4

const (
	// spreadTrips is the number of round trips that a Prediction allows for the updates to spread.
	spreadTrips = 4

	// Advise stops halving the probe interval once ProbeInterval is below shortProbeInterval, or
	// ProbeTimeout is below shortTimeoutTrips round trips.
	shortProbeInterval = 200 * time.Millisecond
	shortTimeoutTrips  = 4
)

// shortestProbe returns the shortest time after which a probe can fail, for a ProbeTimeout.
func shortestProbe(timeout time.Duration) time.Duration { return timeout * 3 / 5 }

// Predict estimates the detection time without a simulation: the time until a probe fails, plus the
// suspicion timeout.
func (c Cluster) Predict() Prediction {
	p := swim.LAN()
	c.setParams(&p)
	pause := p.ConfirmedSuspicion(c.Members)
	if p.SuspicionMult > promptMult {
		p.PauseTolerance = 0
	}
	// Some member pings the silent one within one probe interval, and its probe fails within
	// another. Under packet loss, Lifeguard slows probing down: in the simulator by about one
	// interval at 10 %.
	probing := time.Duration((2 + c.Loss/MaxLoss) * float64(p.ProbeInterval))
	return Prediction{
		Earliest: pause + shortestProbe(p.ProbeTimeout),
		Latest:   p.ConfirmedSuspicion(c.Members) + probing + spreadTrips*c.RTT,
		Pause:    pause,
	}
}

// Advise changes the settings until a silent member is reported within detect. It prefers to set
// PauseTolerance, because a low SuspicionMult also removes the confirmations, and a short
// ProbeInterval costs traffic. If ok is false, no setting is fast enough, and advised has the
// fastest that was tried.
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

// Checked is the result of testing a Prediction in the simulator.
type Checked struct {
	// Reported has the detection time of each run in which all members reported the silent one,
	// sorted.
	Reported []time.Duration `json:"reported_ns"`
	Runs     int             `json:"runs"`
	// FalseAlarms counts the healthy members that were reported as failed.
	FalseAlarms int           `json:"false_alarms"`
	Lasted      time.Duration `json:"lasted_ns"` // virtual time of all runs
}

// Check simulates five runs, and silences one member in each. Together the runs cover about 50,000
// probes or more.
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
