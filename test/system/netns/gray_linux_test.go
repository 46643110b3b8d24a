package netns

import (
	"flag"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swimguard/memberlist/test/internal/target"
)

var grayFor = flag.Duration("gray.for", 0, "how long the faults of TestGrayFailures last; 0 skips it")

const (
	grayMembers  = 8
	grayRecovery = 35 * time.Second // how long a cluster is watched after the repair
	grayLearning = 10 * time.Second // how long members may take to learn a round trip

	keepsLossy library = "keep" // this library with KeepLossyMembers
)

// grayGoal returns what is wrong with a record of this library, or "". them is the record of v0.7.0,
// and kept the one with KeepLossyMembers.
type grayGoal func(r, them, kept grayRecord) string

func unless(ok bool, goal string) string {
	if ok {
		return ""
	}
	return goal
}

func goesOnce(r, _, _ grayRecord) string {
	inTime := r.listed.out > 0 && r.listed.out <= 10*time.Second && r.listed.back > 0 && r.listed.back <= 30*time.Second
	return unless(inTime && r.leaves == grayMembers-1 && r.others == 0, "out in 10 s, back in 30 s, and one leave event at each member")
}

func goesRarely(r, _, _ grayRecord) string {
	return unless(r.leaves <= 3*(grayMembers-1) && r.others == 0, "at most three leave events for each member")
}

func noEvent(r, _, _ grayRecord) string { return unless(r.events() == 0, "no event") }

func noFurtherEvent(r, _, kept grayRecord) string {
	return unless(r.events() <= kept.events(), "no more events than with KeepLossyMembers")
}

func ringAvoids(r, _, _ grayRecord) string {
	return unless(r.events() == 0 && r.routed.share <= 0.1, "no event, and out of the ring for 90 % of the time")
}

func ringKeeps(r, _, _ grayRecord) string {
	return unless(r.events() == 0 && r.learned >= 0.95, "no event, and in the ring for 95 % of the time after the first 10 s")
}

func notHidden(r, _, _ grayRecord) string { return unless(!r.hidden, "nobody is hidden") }

func keptAsByOriginal(r, them, _ grayRecord) string {
	return unless(!r.hidden && r.events() <= them.events(), "nobody is hidden, and no more events than with v0.7.0")
}

func bothGoOnce(r, _, _ grayRecord) string {
	gone := r.hidden && r.listed.out > 0
	return unless(gone && r.leaves == 2*(grayMembers-2) && r.others == 0, "both are out, with one leave event for each at each healthy member")
}

func packetsUpTo(factor float64) grayGoal {
	return func(r, _, kept grayRecord) string {
		return unless(r.events() == 0 && r.packets <= factor*kept.packets, fmt.Sprintf("no event, and at most %v times the packets with KeepLossyMembers", factor))
	}
}

type grayRow struct {
	name, what string
	fault      grayFault
	goal       grayGoal
}

// graySetup is what a group of rows has in common.
type graySetup struct {
	lasts      time.Duration
	twoSick    bool // the fault hits the last two hosts
	noTCPPings bool
}

var lossOfOneRows = []grayRow{
	{"both80", "one loses 80 % both ways", oneLoses(udpAndTCP, 80, 80), goesOnce},
	{"both65", "one loses 65 % both ways", oneLoses(udpAndTCP, 65, 65), goesOnce},
	{"out80", "one loses 80 % outbound", oneLoses(udpAndTCP, 0, 80), goesOnce},
	{"in80", "one loses 80 % inbound", oneLoses(udpAndTCP, 80, 0), goesOnce},
	{"both50", "one loses 50 % both ways", oneLoses(udpAndTCP, 50, 50), goesRarely},
	{"both30", "one loses 30 % both ways", oneLoses(udpAndTCP, 30, 30), noEvent},
	{"out50", "one loses 50 % outbound", oneLoses(udpAndTCP, 0, 50), noEvent},
	{"in50", "one loses 50 % inbound", oneLoses(udpAndTCP, 50, 0), noEvent},
	{"udp80", "one loses 80 % of UDP only", oneLoses("udp", 80, 80), noEvent},
}

var lossOfTwoRows = []grayRow{
	{"two70", "two lose 70 % both ways", twoLose(70), bothGoOnce},
}

// delayRows have round trips below ProbeInterval.
var delayRows = []grayRow{
	{"far400", "one is 400 ms away", oneIsFar(400*time.Millisecond, 0), ringKeeps},
	{"far800", "one is 800 ms away, and loses 2 %", oneIsFar(800*time.Millisecond, 2), ringKeeps},
	{"queue600", "one is behind a queue of 600 ms", oneIsBehindQueue(600 * time.Millisecond), ringKeeps},
}

var noTCPPingsRows = []grayRow{
	{"notcp-udp70", "`DisableTcpPings`: one loses 70 % of inbound UDP", oneLoses("udp", 70, 0), keptAsByOriginal},
	{"notcp-limit", "`DisableTcpPings`: one loses 2 %, and UDP beyond 5 packets a second", oneIsLimited(2, 5), keptAsByOriginal},
	{"notcp-both70", "`DisableTcpPings`: one loses 70 % both ways", oneLoses(udpAndTCP, 70, 70), notHidden},
}

// otherGrayRows also run with KeepLossyMembers.
var otherGrayRows = []grayRow{
	{"outage", "one is cut off for 3 s", oneIsCutOff(3 * time.Second), noFurtherEvent},
	{"pauses", "one stops for 3 s in every 3.2 s", stopInTurn(1, 3*time.Second, 200*time.Millisecond), ringAvoids},
	{"cpu", "all run for 10 ms in every 0.5 s", stopInTurn(grayMembers, 490*time.Millisecond, 10*time.Millisecond), noFurtherEvent},
	{"all40", "all lose 40 %", allLose(40), noFurtherEvent},
	{"all20", "all lose 20 %", allLose(20), noFurtherEvent},
	{"none", "no loss", allLose(0), packetsUpTo(1.02)}, // each member may have one probe more in a minute
}

// rareLossRows last four times as long, beside the others, because a cluster loses only about ten packets in a minute.
var rareLossRows = []grayRow{
	{"all1", "all lose 1 %", allLose(1), packetsUpTo(1.1)},
}

// TestGrayFailures measures both errors of failure detection: a useless member that stays, and a healthy one
// that goes.
func TestGrayFailures(t *testing.T) {
	if skip != "" || *grayFor == 0 {
		t.Skip("needs namespaces and -gray.for")
	}
	start := func(rows []grayRow, setup graySetup, libraries ...library) <-chan string {
		lines := make(chan string, 1)
		go func() { lines <- playGrayRows(t, rows, setup, libraries...) }()
		return lines
	}
	usual := graySetup{lasts: *grayFor}
	rare := start(rareLossRows, graySetup{lasts: *grayFor * 4}, ours, original, keepsLossy)
	two := start(lossOfTwoRows, graySetup{lasts: *grayFor, twoSick: true}, ours, original)
	delay := start(delayRows, usual, ours, original)
	noTCP := start(noTCPPingsRows, graySetup{lasts: *grayFor, noTCPPings: true}, ours, original)
	smallGroups := <-two + <-delay + <-noTCP
	lines := playGrayRows(t, lossOfOneRows, usual, ours, original) + smallGroups
	lines += playGrayRows(t, otherGrayRows, usual, ours, original, keepsLossy)
	lines += <-rare
	fmt.Println("\n| fault | listed | by v0.7.0 | in `ring` | out after | back after | leaves + joins | false positives | packets |")
	fmt.Println("|---|--:|--:|--:|--:|--:|--:|--:|--:|")
	fmt.Println(lines)
}

// playGrayRows runs a cluster for each row and library, all at the same time, and returns the lines of the table.
func playGrayRows(t *testing.T, grayRows []grayRow, setup graySetup, libraries ...library) string {
	lines := make([]string, len(grayRows))
	var rows sync.WaitGroup
	for i, row := range grayRows {
		rows.Go(func() {
			t.Run(row.name, func(t *testing.T) {
				var us, them, kept grayRecord
				var clusters sync.WaitGroup
				records := map[library]*grayRecord{ours: &us, original: &them, keepsLossy: &kept}
				for _, l := range libraries {
					clusters.Go(func() { t.Run(string(l), func(t *testing.T) { *records[l] = playGray(t, l, row.fault, setup) }) })
				}
				clusters.Wait()
				if goal := row.goal(us, them, kept); goal != "" {
					target.Missed(t, row.what, strconv.Quote(goal), grayFigures(us))
				}
				if !us.listed.stays {
					t.Error("the member is missing after the repair")
				}
				lines[i] = grayLine(row.what, us, them, kept)
				t.Log(lines[i])
			})
		})
	}
	rows.Wait()
	return strings.Join(lines, "")
}

// grayFigures describes what the goals look at.
func grayFigures(r grayRecord) string {
	out, back := r.listed.times()
	return fmt.Sprintf("%d leave events, %d false positives, out after %s, back after %s, "+
		"in the ring for %v (%.0f %% after the first 10 s), %.2f packets, hidden: %t",
		r.leaves, r.others, out, back, r.routed, 100*r.learned, r.packets, r.hidden)
}

func grayLine(what string, us, them, kept grayRecord) string {
	out, back := us.listed.times()
	theirOut, theirBack := them.listed.times()
	packets := fmt.Sprintf("%.2f / %.2f", us.packets, them.packets)
	if kept.packets > 0 {
		packets += fmt.Sprintf(" / %.2f", kept.packets)
	}
	return fmt.Sprintf("| %s | %v | %v | %v | %s / %s | %s / %s | %d+%d / %d+%d | %d / %d | %s |\n",
		what, us.listed, them.listed, us.routed, out, theirOut, back, theirBack,
		us.leaves, us.joins, them.leaves, them.joins, us.others, them.others, packets)
}

// grayStarting counts the clusters that have not yet started. No fault begins meanwhile, because starts load the machine.
var grayStarting atomic.Int32

// playGray takes a new cluster through a fault and its repair.
func playGray(t *testing.T, l library, begin grayFault, setup graySetup) (r grayRecord) {
	nw := newGrayCluster(t, l, setup)
	for grayStarting.Load() > 0 {
		time.Sleep(time.Second)
	}
	time.Sleep(15 * time.Second) // the gossip of the start ends, and all have probed each other
	mark := nw.log.mark()
	repair := begin(nw)
	began, sent := time.Now(), nw.datagrams()
	nw.watch(mark, setup.lasts)
	r.packets = float64(nw.datagrams()-sent) / grayMembers / time.Since(began).Seconds()
	repair()
	repaired := time.Now()
	last := nw.last()
	sick := []*host{last}
	if setup.twoSick {
		sick = nw.hosts[grayMembers-2:]
	}
	failed := nw.watch(mark, grayRecovery, sick...)
	r.listed = nw.presenceOf(last, sick, mark, "joined", "failed", began, repaired)
	r.routed = nw.presenceOf(last, sick, mark, "routed", "avoided", began, repaired)
	r.learned = nw.presenceOf(last, sick, mark, "routed", "avoided", began.Add(grayLearning), repaired).share
	r.hidden = len(nw.log.since(mark, "hidden", nil)) > 0
	for _, h := range sick {
		r.listed = r.listed.worse(nw.presenceOf(h, sick, mark, "joined", "failed", began, repaired))
		r.leaves += len(nw.log.since(mark, "failed", []string{h.name()}, sick...))
		r.joins += len(nw.log.since(mark, "joined", []string{h.name()}, sick...))
	}
	r.others = len(failed) - r.leaves
	if l == ours {
		t.Logf("in the ring after the first %v: %.1f %%; somebody was hidden: %v", grayLearning, 100*r.learned, r.hidden)
		for _, e := range nw.log.since(mark, "failed", nil) {
			t.Logf("%.1f s: %s removes %s", e.read.Sub(began).Seconds(), e.on, e.Name)
		}
	}
	return r
}

func newGrayCluster(t *testing.T, l library, setup graySetup) *network {
	grayStarting.Add(1)
	defer grayStarting.Add(-1)
	clustersStarting <- struct{}{}
	defer func() { <-clustersStarting }()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	nw := newNetwork(t, grayMembers, onlyIPv4)
	var earlier []string
	for _, h := range nw.hosts {
		h.fixNeighbours()
		program, args := self, []string{fmt.Sprint("-gray.member=", h.number), fmt.Sprint("-gray.keep=", l == keepsLossy)}
		args = append(args, fmt.Sprint("-gray.no-tcp-pings=", setup.noTCPPings))
		if l == original {
			program = l.path(os.Getenv(agentVar))
			args = []string{"-name", h.name(), "-bind", ip4(h.number), fmt.Sprint("-no-tcp-pings=", setup.noTCPPings)}
		}
		h.launch(h.ns, program, append(args, earlier...))
		earlier = append(earlier, ip4(h.number)+":7946")
	}
	nw.know(failTime, nw.hosts, nw.everybody())
	return nw
}

// fixNeighbours replaces ARP by permanent entries. By default the kernel learns 1,024 neighbours in all
// namespaces together, which is too few for these clusters.
func (h *host) fixNeighbours() {
	const mac = "02:00:00:00:00:%02x"
	lines := []string{fmt.Sprintf("link set eth0 address "+mac, h.number)}
	for _, o := range h.net.except(h) {
		lines = append(lines, fmt.Sprintf("neigh add %s dev eth0 nud permanent lladdr "+mac, ip4(o.number), o.number))
	}
	if err := h.ns.ip(lines); err != nil {
		h.net.t.Fatal(err)
	}
}
