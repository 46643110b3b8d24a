package promise

import (
	"fmt"
	"slices"
	"time"

	"github.com/swimguard/memberlist/memberlisttest"
)

// Kind is what a fault does to its hosts.
type Kind string

// The first three kinds affect the links between the fault's hosts and the others, in both
// directions. The other kinds stop processes, which start again when the fault ends.
const (
	Cut      Kind = "cut"
	Slow     Kind = "slow"
	Lossy    Kind = "lossy"     // loses UDP packets
	Kill     Kind = "kill"      // without Leave; the ports refuse connections
	PowerOff Kind = "power off" // without Leave; the hosts are silent
	Leave    Kind = "leave"
)

// Fault is one thing that goes wrong. A test may change what Draw has returned, until Begin.
type Fault struct {
	Kind    Kind
	Hosts   []string
	Others  []string      // the far end of the affected links; nil means all other hosts
	Latency time.Duration // that Slow adds in each direction
	Loss    float64       // that Lossy adds in each direction

	HitsStreams bool // Lossy also loses the segments of TCP connections

	Began, Ended time.Time // Ended is zero while the fault lasts
}

func (f *Fault) String() string {
	text := fmt.Sprint(f.Kind, " ", f.Hosts)
	if f.Others != nil {
		text += fmt.Sprint(" to ", f.Others)
	}
	switch f.Kind {
	case Slow:
		text += fmt.Sprint(" by ", f.Latency)
	case Lossy:
		text += fmt.Sprint(" by ", f.Loss)
	}
	return text
}

// Stops reports whether f stops the processes of its hosts.
func (f *Fault) Stops() bool { return f.Kind == Kill || f.Kind == PowerOff || f.Kind == Leave }

// Hits reports whether f affects the link between two hosts.
func (f *Fault) Hits(a, b string) bool {
	crosses := func(near, far string) bool {
		isFar := slices.Contains(f.Others, far) || f.Others == nil && (f.Stops() || !slices.Contains(f.Hosts, far))
		return isFar && slices.Contains(f.Hosts, near)
	}
	return a != b && (crosses(a, b) || crosses(b, a))
}

// Overlaps reports whether f has lasted at some time from begin to end.
func (f *Fault) Overlaps(begin, end time.Time) bool {
	return !f.Began.After(end) && (f.Ended.IsZero() || !f.Ended.Before(begin))
}

// Faults draws faults, injects them and remembers them. They may overlap. The test sets the fields
// above History, and changes the network only through the methods.
type Faults struct {
	Run     *Run
	Network *memberlisttest.Network
	Link    memberlisttest.Faults // of a link without a fault

	// Start starts the process of a host, and Stop ends it.
	Start func(host string)
	Stop  func(host string, graceful bool)

	History []*Fault // in the order of Begin

	hosts []string
	down  map[string]bool
}

// Add adds hosts, and starts their processes.
func (g *Faults) Add(hosts ...string) {
	g.hosts = append(g.hosts, hosts...)
	g.setLinks()
	for _, host := range hosts {
		g.Start(host)
	}
}

// Running returns the hosts whose process runs, in the order of Add.
func (g *Faults) Running() []string {
	return slices.DeleteFunc(slices.Clone(g.hosts), func(host string) bool { return g.down[host] })
}

// Draw returns a fault of one of the kinds, for these hosts.
func (g *Faults) Draw(hosts []string, kinds ...Kind) *Fault {
	return &Fault{
		Kind:    OneOf(g.Run, kinds...),
		Hosts:   hosts,
		Latency: OneOf[time.Duration](g.Run, 3, 17, 60) * time.Millisecond,
		Loss:    OneOf(g.Run, 0.05, 0.1, 0.25),
	}
}

// Begin injects f, and returns it. A host that is down already stays down until all of its faults
// have ended.
func (g *Faults) Begin(f *Fault) *Fault {
	f.Began = time.Now()
	g.History = append(g.History, f)
	g.Run.Logf("%s begin: %v", f.Began.Format(clock), f)
	g.setLinks()
	if !f.Stops() {
		return f
	}
	if g.down == nil {
		g.down = map[string]bool{}
	}
	for _, host := range f.Hosts {
		if !g.down[host] {
			g.down[host] = true
			g.Stop(host, f.Kind == Leave)
		}
	}
	return f
}

const clock = "15:04:05.000"

// End repairs the links of f, and starts the processes that it has stopped, in the order of f.Hosts.
func (g *Faults) End(f *Fault) {
	if !f.Ended.IsZero() {
		return
	}
	f.Ended = time.Now()
	g.Run.Logf("%s end: %v", f.Ended.Format(clock), f)
	g.setLinks()
	for _, host := range f.Hosts {
		keepsDown := func(other *Fault) bool { return other.Stops() && slices.Contains(other.Hosts, host) }
		if g.down[host] && !slices.ContainsFunc(g.Lasting(), keepsDown) {
			g.down[host] = false
			g.Start(host)
		}
	}
}

// Lasting returns the faults that have not ended.
func (g *Faults) Lasting() []*Fault {
	return slices.DeleteFunc(slices.Clone(g.History), func(f *Fault) bool { return !f.Ended.IsZero() })
}

// EndAll ends the faults that last.
func (g *Faults) EndAll() {
	for _, f := range g.Lasting() {
		g.End(f)
	}
}

// Roll restarts the hosts gracefully, batch of them at a time. Each batch is down for up to 3 s,
// and is followed by the pause.
func (g *Faults) Roll(hosts []string, batch int, pause time.Duration) {
	for some := range slices.Chunk(hosts, batch) {
		f := g.Begin(&Fault{Kind: Leave, Hosts: some})
		time.Sleep(g.Run.Between(0, 3*time.Second))
		g.End(f)
		time.Sleep(pause)
	}
}

// Spared reports whether no fault has affected the link between two hosts from begin to end. A
// stopped process affects all links of its host.
func (g *Faults) Spared(a, b string, begin, end time.Time) bool {
	return !slices.ContainsFunc(g.History, func(f *Fault) bool { return f.Overlaps(begin, end) && f.Hits(a, b) })
}

// IsCut reports whether no traffic passes between two hosts now.
func (g *Faults) IsCut(a, b string) bool {
	return slices.ContainsFunc(g.Lasting(), func(f *Fault) bool {
		return (f.Kind == Cut || f.Kind == PowerOff) && f.Hits(a, b)
	})
}

// setLinks gives each link the sum of the faults that last.
func (g *Faults) setLinks() {
	lasting := g.Lasting()
	for _, a := range g.hosts {
		for _, b := range g.hosts {
			link := g.Link
			for _, f := range lasting {
				switch {
				case f.Kind == Slow && f.Hits(a, b):
					link.Latency += f.Latency
				case f.Kind == Lossy && f.Hits(a, b):
					link.Loss += f.Loss * (1 - link.Loss)
					if f.HitsStreams {
						link.StreamLoss = link.Loss
					}
				}
			}
			g.Network.SetLink(a, b, link)
			if g.IsCut(a, b) {
				g.Network.Cut(a, b)
			} else {
				g.Network.Mend(a, b)
			}
		}
	}
}
