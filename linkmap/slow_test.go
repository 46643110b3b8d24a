package linkmap

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/probelog"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

const (
	quickTrip = time.Millisecond
	slowTrip  = 100 * time.Millisecond
)

// logs is a cluster that consists only of probe logs, so that hours of it cost little. Member i is
// in the rack i % racks, and rack r in the zone r % 3. Each member probes all others in turns.
type logs struct {
	now     time.Time
	rng     *rand.Rand
	racks   int
	members []Member
	logs    []probelog.Log
	turns   [][]int                      // whom each member has yet to probe in this round
	trip    func(a, b int) time.Duration // the round trip, before up to 20 % are added

	lost     func(a, b int) bool // whether the first ping of a probe is lost; may be nil
	departed []Member            // former members, which only the map knows

	m      *Map // nil until open
	pause  time.Duration
	alerts []Alert
}

func newLogs(members, racks int, seed uint64) *logs {
	c := &logs{now: start, rng: rand.New(rand.NewPCG(seed, 0)), racks: racks, pause: 5 * time.Second}
	c.logs = make([]probelog.Log, members)
	c.turns = make([][]int, members)
	for i := range members {
		group := fmt.Sprintf("z%d/r%d", c.zone(i), i%racks)
		c.members = append(c.members, Member{Name: fmt.Sprint("m", i), Group: group})
		c.startMember(i)
	}
	c.slowDown(nowhere)
	return c
}

func (c *logs) zone(member int) int { return member % c.racks % 3 }

func (c *logs) startMember(i int) {
	c.members[i].State = memberlist.StateAlive
	c.members[i].Since = c.now
	c.logs[i] = probelog.New(c.now, int(lookBack/time.Second))
}

func nowhere(int) bool    { return false }
func everywhere(int) bool { return true }
func inHost1(i int) bool  { return i == 1 }

func (c *logs) inZone1(i int) bool { return c.zone(i) == 1 }

// slowDown makes the round trips from and to a place slow, and all others quick.
func (c *logs) slowDown(inPlace func(member int) bool) {
	c.trip = func(a, b int) time.Duration {
		if inPlace(a) || inPlace(b) {
			return slowTrip
		}
		return quickTrip
	}
}

// open begins a new map.
func (c *logs) open() {
	c.m = New(c.now, Options{Self: "m0"})
	c.judge()
}

func (c *logs) judge() {
	c.m.SetMembers(slices.Concat(c.members, c.departed))
	c.alerts = append(c.alerts, c.m.Judge(c.now)...)
}

func (c *logs) run(d time.Duration) {
	for range d / time.Second {
		c.now = c.now.Add(time.Second)
		for i := range c.members {
			c.probe(i)
		}
		if c.m == nil {
			continue
		}
		c.answer()
		if c.now.Sub(start)%c.pause == 0 {
			c.judge()
		}
	}
}

func (c *logs) probe(i int) {
	for c.members[i].State == memberlist.StateAlive {
		if len(c.turns[i]) == 0 {
			c.turns[i] = c.rng.Perm(len(c.members))
		}
		target := c.turns[i][0]
		c.turns[i] = c.turns[i][1:]
		if target != i && c.members[target].State == memberlist.StateAlive {
			trip := c.trip(i, target)
			trip += time.Duration(c.rng.Int64N(int64(trip / 5)))
			result := probelog.First
			if c.lost != nil && c.lost(i, target) {
				result = probelog.Again
			}
			c.logs[i].Add(c.now, probelog.NewRecord(c.members[target].Name, result, probelog.Code(trip), 0))
			return
		}
	}
}

// answer serves the requests of one second. They come in ten steps, because of the map's rate.
func (c *logs) answer() {
	const packetRoom = 1350
	for step := range time.Duration(10) {
		now := c.now.Add(step * 100 * time.Millisecond)
		for _, r := range c.m.Requests(now) {
			var i int
			for _, digit := range r.Member[1:] {
				i = 10*i + int(digit-'0')
			}
			want, _ := probelog.DecodeRequest(r.Want)
			a := c.logs[i].Answer(now, want, packetRoom)
			c.m.Handle(now, r, a.Encode())
		}
	}
}

func (c *logs) found() string {
	var all []string
	for _, f := range c.m.Findings() {
		all = append(all, fmt.Sprint(f.Kind, f.Where, f.Other))
	}
	return strings.ReplaceAll(strings.Join(all, " "), " []", "")
}

// firstLook returns what a new map finds in ten minutes of history, and drops the map.
func (c *logs) firstLook() string {
	c.open()
	for c.m.Coverage(c.now, keptWhole).Pending > 0 {
		c.run(time.Second)
	}
	c.judge()
	found := c.found()
	c.m = nil
	return found
}

// harmless are things that happen to a healthy cluster. Each prepares the cluster, and returns what
// happens in each minute.
var harmless = map[string]func(c *logs) func(minute int){
	"distant zones": func(c *logs) func(int) {
		c.trip = func(a, b int) time.Duration {
			return quickTrip + (slowTrip * time.Duration(c.zone(a)-c.zone(b))).Abs()
		}
		return func(int) {}
	},
	"a distant host": func(c *logs) func(int) {
		c.slowDown(inHost1)
		return func(int) {}
	},
	"5 % late packets": func(c *logs) func(int) {
		c.trip = func(int, int) time.Duration {
			isLate := func() bool { return c.rng.IntN(20) == 0 }
			pingIsLate := isLate()
			if pingIsLate || isLate() { // the ack
				return slowTrip
			}
			return quickTrip
		}
		return func(int) {}
	},
	"a zone becomes faster": func(c *logs) func(int) {
		c.slowDown(c.inZone1)
		return func(minute int) {
			if minute == 15 {
				c.slowDown(nowhere)
			}
		}
	},
	"a rolling restart with a distant zone": func(c *logs) func(int) {
		c.slowDown(c.inZone1)
		return func(minute int) {
			c.startMember(minute % len(c.members))
			next := &c.members[(minute+1)%len(c.members)]
			next.State = memberlist.StateLeft
			next.Since = c.now
		}
	},
}

func TestHarmlessLatencyIsNoFinding(t *testing.T) {
	testkit.Slow(t)
	layouts := [][2]int{{4, 1}, {9, 9}, {3, 1}, {6, 3}, {7, 1}, {12, 3}, {24, 24}, {40, 21}}
	layouts = testkit.Sample(t, layouts, layouts[:2])
	for name, prepare := range harmless {
		for _, l := range layouts {
			t.Run(fmt.Sprint(name, l), func(t *testing.T) {
				watched, visited := newLogs(l[0], l[1], 1), newLogs(l[0], l[1], 2)
				changeWatched, changeVisited := prepare(watched), prepare(visited)
				watched.open()
				for minute := range 25 {
					changeWatched(minute)
					watched.run(time.Minute)
					changeVisited(minute)
					visited.run(time.Minute)
					if found := visited.firstLook(); found != "" {
						t.Errorf("a new map in minute %d: %s", minute, found)
					}
				}
				for _, a := range watched.alerts {
					t.Errorf("alert since %v: %s", a.Since.Sub(start), a.Text)
				}
			})
		}
	}
}

// The first ranges of a young map come from a few round trips.
func TestDistantHostIsNoFindingInAYoungCluster(t *testing.T) {
	for seed := range testkit.Sample[uint64](t, 100, 10) {
		for _, l := range [][2]int{{4, 1}, {12, 3}} { // the host has half of a link's probes
			c := newLogs(l[0], l[1], seed)
			c.slowDown(inHost1)
			c.open()
			c.run(3 * time.Minute)
			if len(c.alerts) > 0 {
				t.Errorf("%v, seed %d: %s", l, seed, c.alerts[0].Text)
			}
		}
	}
}

func TestOldFaultIsNamedOnceItsBeginningIsFetched(t *testing.T) {
	type fault struct {
		members, racks int
		place, want    string
	}
	faults := []fault{
		{4, 1, "host", "host[m1]"},
		{6, 3, "host", "host[m1]"},
		{3, 1, "host", "host[m1]"},
		{5, 1, "host", "host[m1]"},
		{6, 1, "host", "host[m1]"},
		{9, 9, "host", "host[m1]"},
		{24, 24, "host", "host[m1]"},
		{6, 3, "zone", "group[z1/r1]"},
		{9, 9, "zone", "group[z1]"},
		{9, 9, "network", "network[]"},
	}
	for _, tt := range testkit.Sample(t, faults, faults[:2]) {
		for seed := range testkit.Sample[uint64](t, 6, 1) {
			c := newLogs(tt.members, tt.racks, seed)
			places := map[string]func(int) bool{"host": inHost1, "zone": c.inZone1, "network": everywhere}
			c.run(time.Hour)
			c.slowDown(places[tt.place])
			c.run(2*time.Hour + time.Duration(seed)*100*time.Second)
			c.pause = time.Second
			c.open()
			c.run(40 * time.Second)
			if c.found() != tt.want {
				t.Errorf("%+v, seed %d: %s", tt, seed, c.found())
			}
		}
	}
}

// More than a quarter of the round trips were always far above the median.
func TestRiseIsFoundBesideADistantHost(t *testing.T) {
	c := newLogs(6, 1, 1)
	var delay time.Duration
	c.trip = func(a, b int) time.Duration {
		if inHost1(a) || inHost1(b) {
			return delay + 20*quickTrip
		}
		return delay + quickTrip
	}
	c.run(10 * time.Minute)
	delay = slowTrip
	c.run(3 * time.Minute)
	if found := c.firstLook(); found != "link[z0/r0] [z0/r0]" {
		t.Errorf("a first look finds %q, want the link inside z0/r0", found)
	}
}

// With so many racks, ten minutes of samples give only some of the links a usual range.
func TestFirstLookBlamesNoHostForASlowNetwork(t *testing.T) {
	for seed := range uint64(4) {
		c := newLogs(16, 16, seed)
		c.run(8 * time.Minute)
		c.slowDown(everywhere)
		c.run(3 * time.Minute)
		if found := c.firstLook(); found != "network[]" {
			t.Errorf("seed %d: %s", seed, found)
		}
	}
}

// The first samples show a mild rise. The older ones show that it is usual.
func TestOlderProbesCorrectARangeBeforeTheAlert(t *testing.T) {
	c := newLogs(3, 1, 1)
	trip := 3 * quickTrip
	c.trip = func(int, int) time.Duration { return trip }
	c.run(time.Hour)
	trip = quickTrip
	c.run(30 * time.Minute)
	trip = 3 * quickTrip
	c.run(time.Minute)
	c.pause = time.Second
	c.open()
	c.run(3 * time.Minute)
	if len(c.alerts) > 0 {
		t.Errorf("alert %q, want none for a latency that was usual an hour ago", c.alerts[0].Text)
	}
}

// The history arrives newest first, so the map meets the quick period before the hours that are usual.
func TestLinkThatWasBrieflyFasterIsNoFindingOnceTheHistoryIsThere(t *testing.T) {
	c := newLogs(3, 1, 1)
	c.slowDown(everywhere)
	c.run(3 * time.Hour)
	c.slowDown(nowhere)
	c.run(12 * time.Minute)
	c.slowDown(everywhere)
	c.run(time.Hour)

	c.pause = time.Second
	c.open()
	c.run(time.Minute)
	if found := c.found(); found != "" {
		t.Errorf("with hours of history the map finds %q, want nothing", found)
	}
}

func TestJitterRaisesNoAlertInAYoungCluster(t *testing.T) {
	testkit.Slow(t)
	for seed := range testkit.Sample[uint64](t, 40, 15) {
		c := newLogs(12, 3, seed)
		c.trip = func(_, _ int) time.Duration { // log-normal, with a median of 10 ms
			return time.Duration(float64(10*time.Millisecond) * math.Exp(c.rng.NormFloat64()))
		}
		c.open()
		c.run(6 * time.Minute)
		if len(c.alerts) > 0 {
			t.Errorf("seed %d: %s", seed, c.alerts[0].Text)
		}
	}
}

func TestHostTakesThePlaceOfItsLinksIfItsLogComesLate(t *testing.T) {
	c := newLogs(6, 6, 1)
	c.run(10 * time.Minute)
	c.slowDown(inHost1)
	c.run(3 * time.Minute)
	c.open()
	c.m.byName["m1"].next = c.now.Add(15 * time.Second)
	for _, want := range []string{"group[z1/r1]", "host[m1]"} {
		c.run(10 * time.Second)
		if c.found() != want {
			t.Errorf("%q, want %q", c.found(), want)
		}
	}
}

func TestNewLatencyBecomesUsualAfterSixHours(t *testing.T) {
	testkit.Slow(t)
	c := newLogs(3, 1, 1)
	c.pause = time.Minute
	c.open()
	c.run(time.Hour)
	c.slowDown(everywhere)
	c.run(newNormal - time.Minute)
	if len(c.alerts) != 1 {
		t.Fatalf("before six hours: %+v", c.alerts)
	}
	c.run(30 * time.Minute)
	if len(c.alerts) != 2 || c.found() != "" {
		t.Errorf("after six hours: %q, %+v", c.found(), c.alerts)
	}
}

func TestSlowZoneIsNamedWithARackForEachOfAHundredMembers(t *testing.T) {
	testkit.Long(t)
	c := newLogs(100, 100, 1)
	c.run(time.Hour)
	c.pause = 15 * time.Second
	c.open()
	c.run(2 * time.Minute)
	for i, place := range []func(int) bool{c.inZone1, nowhere} {
		c.slowDown(place)
		c.run(10 * time.Minute)
		if len(c.alerts) != i+1 || !strings.HasPrefix(c.alerts[i].Text, "group z1 is slow") {
			t.Fatalf("alerts: %+v; want %d, and the last about the slow group z1", c.alerts, i+1)
		}
	}
}

// BenchmarkJudgeAmongAThousand times only Judge, at the pace of package status. The map is opened on
// half an hour of logs with 5 % late packets, and runs for five minutes.
func BenchmarkJudgeAmongAThousand(b *testing.B) {
	const pause = 4 * time.Second
	for _, racks := range []int{20, maxGroups} {
		b.Run(fmt.Sprint(racks, " racks"), func(b *testing.B) {
			for range b.N {
				b.StopTimer()
				c := newLogs(1000, racks, 1)
				harmless["5 % late packets"](c)
				c.run(30 * time.Minute)
				c.pause = keptThin
				c.open()
				for range 5 * time.Minute / pause {
					c.run(pause)
					b.StartTimer()
					c.judge()
					b.StopTimer()
				}
			}
		})
	}
}
