package netns

// A day of operations: agents are deployed as docs/servers.md advises, and an operator does routine
// work on them. No running member may be reported as failed or left, and soon after each operation
// all members must know each other.
//
//	day_linux_test.go            the order of the operations, and the check after each
//	day_restarts_linux_test.go   deployments and restarts
//	day_outages_linux_test.go    firewalls, the proxy, DNS
//	day_keys_linux_test.go       key rotations, full disks
//	day_site_linux_test.go       the servers and their programs
//	day_record_linux_test.go     what the agents print, and which of their reports are false

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
)

var (
	daySeed = flag.Uint64("day.seed", 1, "seed from which the operations of TestDay are drawn")
	dayFor  = flag.Duration("day.for", 0, "how long TestDay runs; without this flag it is skipped")
)

// dayLimits are the times that the agents have.
type dayLimits struct {
	whole  time.Duration // from the end of an operation until all know all
	update time.Duration // from the start of a process until the last report about the former one at that address
}

var (
	// An update about an end takes a second. The longest wait is that for a dead message that came
	// too early, 3 s.
	dayPromised = dayLimits{whole: 30 * time.Second, update: 5 * time.Second}

	// The short form shares its machine with compilers. A split that lasts exceeds these limits too.
	dayPatient = dayLimits{whole: 60 * time.Second, update: 30 * time.Second}
)

// day is one run. All its methods must be called by the test's goroutine, see enterMountNamespace.
type day struct {
	*daySite
	seed   uint64
	rand   *rand.Rand // no draw depends on the clock or on the agents, so a seed fixes the operations
	limits dayLimits

	slept      time.Duration // the sum of the drawn waits: a clock that the seed fixes, and that is never fast
	operations []string      // so far
	ended      time.Time     // of the last operation
	slowest    time.Duration // from the end of an operation until all knew all
	kills      map[*dayServer]dayKills
	version    int          // of the last deployment
	free       []*dayServer // the servers whose agents may be restarted now
}

// dayOperation is a kind of operation, and how often it is drawn in relation to the others.
type dayOperation struct {
	name   string
	weight int
	run    func(*day)
}

var dayOperations = []dayOperation{
	{"deployment", 2, func(d *day) { d.deploy(func() {}) }},
	{"deployment with outages", 1, func(d *day) { d.deploy(d.shortOutage) }},
	{"restart", 6, func(d *day) { d.restart(d.drawRestart(d.some()), func() {}) }},
	{"restart of the seeds", 2, func(d *day) { d.restart(d.drawRestart(d.seeds()), func() {}) }},
	{"restart with outages", 2, func(d *day) { d.restart(d.drawRestart(d.some()), d.shortOutage) }},
	{"firewall reload", 5, func(d *day) { d.reloadFirewall(d.one(), dayPick(d, dayFirewalls...)) }},
	{"firewall reload everywhere", 1, (*day).reloadFirewalls},
	{"proxy reload", 2, (*day).reloadProxy},
	{"proxy restart", 2, (*day).restartProxy},
	{"DNS outage", 1, func(d *day) { d.withoutDNS(d.upTo(time.Minute), func() {}) }},
	{"restart without DNS", 2, func(d *day) {
		d.withoutDNS(d.upTo(time.Minute), func() { d.restart(d.drawRestart(d.some()), func() {}) })
	}},
	{"key rotation", 1, func(d *day) { d.rotateKey(d.changeKey) }},
	{"key rotation with restarts", 1, func(d *day) { d.rotateKey(d.changeKeyAndRestart) }},
	{"key rotation with full disks", 1, func(d *day) { d.rotateKey(d.changeKeyOnFullDisk) }},
	{"restart with a full disk", 1, func(d *day) {
		s := dayPick(d, d.free...)
		d.withFullDisk(s, func() { d.restart(d.drawRestart([]*dayServer{s}), func() {}) })
	}},
}

// An agent tries its seeds more eagerly in its first ten minutes, which hides faults. So each cycle
// begins with a freeze, in which only seeds are restarted. These times are on the clock day.slept.
const (
	dayYouth  = 10 * time.Minute
	dayFreeze = 12 * time.Minute
	dayCycle  = 26 * time.Minute
)

// TestDay draws operations from -day.seed until -day.for has passed.
func TestDay(t *testing.T) {
	if *dayFor <= 0 {
		t.Skip("run with -day.for")
	}
	var urn []dayOperation
	for _, o := range dayOperations {
		for range o.weight {
			urn = append(urn, o)
		}
	}
	d := newDay(newNetwork(t, dayHosts, onlyIPv4), *daySeed, dayPromised)
	d.startAll((*dayServer).dnsName)
	defer func() { t.Log(d.summary()) }()
	for phase := time.Duration(0); time.Since(d.record.began) < *dayFor; {
		o := dayPick(d, urn...)
		// Even seeds begin after a freeze.
		before := phase
		phase = (d.slept + dayFreeze*time.Duration(1-d.seed%2)) % dayCycle
		d.free = d.servers
		if phase < dayFreeze {
			d.free = d.seeds()
		}
		if before < dayYouth && dayYouth <= phase && phase < dayFreeze {
			o = dayOperation{name: "restart of the seeds after a freeze", run: (*day).restartSeeds}
		}
		d.operate(o.name, o.run, d.upTo(dayPick(d, 3*time.Second, 10*time.Second, 40*time.Second)))
	}
	d.rest(d.limits.whole)
}

// The short form is a scenario, so that it runs at the same time as the others.
func init() {
	scenarios = append(scenarios, scenario{
		name: "day", what: "a short day of operations: firewall, proxy, keys, full disk, DNS, restarts, a deployment",
		expected: "no running member is reported; all know all after each", quick: true,
		hosts: dayHosts, have: onlyIPv4,
		run: func(_ *testing.T, nw *network) string { return newDay(nw, 1, dayPatient).short() },
	})
}

// short does one operation of each kind. Outages come first, because after a restart one report is excused.
func (d *day) short() string {
	const pause = 3 * time.Second // for new idle connections, and a death that they cause
	plain, nothing := d.servers[3], func() {}
	d.startAll((*dayServer).addr) // an address that has answered is not tried eagerly, as a name after dayYouth
	d.rest(pause)
	d.operate("firewall reload", func(d *day) { d.reloadFirewall(plain, dayPolicyAgent) }, pause)
	d.operate("proxy reload", (*day).reloadProxy, time.Second)
	d.operate("proxy restart", (*day).restartProxy, pause)
	d.operate("restart of the seeds", (*day).restartSeeds, pause)
	d.operate("key rotation with full disks", func(d *day) { d.rotateKey(d.changeKeyOnFullDisk) }, 0)
	d.operate("restart without DNS", func(d *day) {
		d.withoutDNS(time.Second, func() { d.restart(dayRestart{servers: []*dayServer{plain}, kill: true}, nothing) })
	}, pause)
	d.operate("restart", func(d *day) { d.restart(dayRestart{servers: d.seeds()[:1], move: true}, nothing) }, pause)
	d.operate("deployment", func(d *day) { d.deploy(nothing) }, pause)
	return d.summary()
}

// newDay starts all programs but the agents.
func newDay(nw *network, seed uint64, limits dayLimits) *day {
	d := &day{
		daySite: newDaySite(nw, newDayRecord(limits)),
		seed:    seed, rand: rand.New(rand.NewPCG(seed, 0)), limits: limits, kills: map[*dayServer]dayKills{},
	}
	d.t.Cleanup(func() {
		if d.t.Failed() {
			d.t.Logf("seed %d has failed. The operations so far:\n%s\nWhat the programs have printed last:\n%s",
				seed, strings.Join(d.operations, "\n"), d.record.takePages())
		}
	})
	d.free = d.servers
	return d
}

// startAll starts the first agents. seed says how their settings name a seed.
func (d *day) startAll(seed func(*dayServer) string) {
	d.operate("first start", func(d *day) {
		for _, s := range d.servers {
			d.startAgent(s, d.version, seed)
		}
	}, 0)
}

// operate runs an operation, waits until all know all, and rests.
func (d *day) operate(name string, run func(*day), rest time.Duration) {
	d.record.turnPage()
	d.record.count(name)
	d.say("== %s", name)
	run(d)
	d.ended = time.Now()
	d.awaitWhole()
	took := time.Since(d.ended)
	d.slowest = max(d.slowest, took)
	d.say("all know all after %v", round(took))
	d.rest(rest)
}

// rest lets time pass, and checks the agents again.
func (d *day) rest(lasts time.Duration) {
	d.sleep(lasts)
	d.awaitWhole()
}

// awaitWhole ends the test unless all agents know each other in time, by their events and by their
// lists. A false report fails the test too, but the day goes on.
func (d *day) awaitWhole() {
	for deadline := d.ended.Add(d.limits.whole); ; {
		late := time.Now().After(deadline)
		faults, remarks, missing := d.record.state()
		for _, remark := range remarks {
			d.say("remark: %s", remark)
		}
		if len(faults) > 0 {
			d.t.Errorf("%s\nWhat the programs have printed:\n%s", strings.Join(faults, "\n"), d.record.takePages())
		}
		if missing == "" {
			missing = d.missingInLists()
		}
		if missing == "" {
			return
		} else if late {
			d.t.Fatalf("%v after the last operation: %s", round(time.Since(d.ended)), missing)
		}
		d.record.awaitUpdate(min(time.Second, time.Until(deadline)))
	}
}

// say logs a step of the operator.
func (d *day) say(format string, args ...any) {
	line := d.record.note("operator", fmt.Sprintf(format, args...))
	d.operations = append(d.operations, line)
	fmt.Fprintln(d.t.Output(), line)
}

func (d *day) summary() string {
	return fmt.Sprintf("seed %d, %v; all knew all after %v at most; %s",
		d.seed, time.Since(d.record.began).Round(time.Second), round(d.slowest), d.record.totals())
}

func (d *day) sleep(lasts time.Duration) {
	d.slept += lasts
	time.Sleep(lasts)
}

func dayPick[T any](d *day, from ...T) T { return from[d.rand.IntN(len(from))] }

func (d *day) oneIn(n int) bool { return d.rand.IntN(n) == 0 }

func (d *day) upTo(most time.Duration) time.Duration {
	return time.Duration(d.rand.Int64N(most.Milliseconds()+1)) * time.Millisecond
}

func (d *day) one() *dayServer { return dayPick(d, d.servers...) }

// some draws a subset of the servers that may be restarted. All sizes are equally likely.
func (d *day) some() []*dayServer { return d.shuffled(d.free)[:1+d.rand.IntN(len(d.free))] }

func (d *day) shuffled(servers []*dayServer) (mixed []*dayServer) {
	for _, i := range d.rand.Perm(len(servers)) {
		mixed = append(mixed, servers[i])
	}
	return mixed
}
