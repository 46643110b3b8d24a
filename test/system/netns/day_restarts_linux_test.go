package netns

import (
	"math"
	"syscall"
	"time"
)

// dayRestart says how agents are restarted.
type dayRestart struct {
	servers []*dayServer
	inTurn  bool          // and not all at once
	kill    bool          // by SIGKILL where mayKill allows it, and not by SIGTERM
	move    bool          // to new addresses
	down    time.Duration // from the end of a process to the start of the next
	gap     time.Duration // between two turns
}

func (d *day) drawRestart(servers []*dayServer) dayRestart {
	r := dayRestart{servers: d.shuffled(servers), inTurn: d.oneIn(2), kill: d.oneIn(2), move: d.oneIn(3)}
	r.down = dayPick(d, 0, d.upTo(time.Second), 2*time.Second, d.upTo(8*time.Second)) // systemd waits for 2 s
	if r.inTurn {
		r.gap = dayPick(d, 0, d.upTo(3*time.Second))
	} else if d.oneIn(5) {
		r.down = d.upTo(time.Minute) // hosts boot
	}
	return r
}

// restart calls meanwhile before each stop and before each start. As systemd does, it waits only
// until an agent listens.
func (d *day) restart(r dayRestart, meanwhile func()) {
	turns := [][]*dayServer{r.servers}
	if r.inTurn {
		turns = nil
		for _, s := range r.servers {
			turns = append(turns, []*dayServer{s})
		}
	}
	for _, turn := range turns {
		meanwhile()
		for _, s := range turn {
			signal, name := syscall.SIGTERM, "SIGTERM"
			if r.kill && d.mayKill(s) {
				signal, name = syscall.SIGKILL, "SIGKILL"
			}
			d.say("%s to %s", name, s.name())
			d.record.count(name)
			d.stopAgent(s, signal)
		}
		for _, s := range turn {
			d.awaitEnd(&s.agent.dayProcess)
			if r.move {
				d.move(s)
				d.record.count("new address")
			}
		}
		d.sleep(r.down)
		meanwhile()
		for _, s := range turn {
			d.say("start %s at %s", s.name(), s.ip)
			d.startAgent(s, d.version, (*dayServer).dnsName)
		}
		d.sleep(r.gap)
	}
}

// restartSeeds makes both seeds leave together. Their new processes find only each other.
func (d *day) restartSeeds() {
	d.restart(dayRestart{servers: d.seeds(), down: 2 * time.Second}, func() {})
}

// deploy restarts agents in turn with a new tag, and goes on when that agent has found another member.
func (d *day) deploy(meanwhile func()) {
	d.version++
	move := d.oneIn(3)
	for _, s := range d.shuffled(d.free) {
		d.restart(dayRestart{servers: []*dayServer{s}, move: move}, meanwhile)
		if !d.record.await(d.limits.whole, func() bool { return len(s.agent.knows) > 1 }) {
			d.t.Fatalf("%s is still alone %v after its start", s.name(), d.limits.whole)
		}
		d.sleep(d.upTo(time.Second))
	}
}

// dayKills is the highest penalty that a member can have had for its kills, at a value of day.slept.
type dayKills struct {
	penalty float64
	at      time.Duration
}

// mayKill reports whether FlapHold cannot hide the member after one more kill, and if so counts
// that kill. A death adds a point at most, points halve in five minutes, and a member with more
// than 2.2 is hidden. Dead messages that are up to 30 s late make 2.07 of the 2 that are allowed
// here.
func (d *day) mayKill(s *dayServer) bool {
	k := d.kills[s]
	penalty := 1 + k.penalty*math.Exp2(-(d.slept-k.at).Minutes()/5)
	if penalty > 2 {
		return false
	}
	d.kills[s] = dayKills{penalty, d.slept}
	return true
}
