package broadcast_test

import (
	"cmp"
	"encoding/binary"
	"flag"
	"fmt"
	"hash/crc32"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/broadcast"
	"github.com/swimguard/memberlist/internal/sim/scenario"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
)

var (
	loadSeed  = flag.Uint64("load.seed", 0, "the first seed of TestAcceptedMessagesArriveUnderAnyLoad")
	loadRuns  = flag.Uint64("load.runs", 0, "how many seeds it runs")
	loadRates = flag.Bool("load.rates", false, "run TestSimulatedRates")
	loadWork  = flag.Int("load.work", 40, "how many MB its members receive in all in a short run, at most, which bounds the CPU time")
)

// The limits of docs/limits.md.
const (
	highestRate  = 1e6 // bytes a second
	assuredRate  = 200 // packets a second
	packetBytes  = 1166
	messageExtra = 20 + len("cache-7d4b9c6f58-00000")
	backlogBytes = 16 << 20
	backlogExtra = 220 + messageExtra
	queueBytes   = 256 << 10 // for each sender
	deliveryTime = 30 * time.Second
)

// throttle is a way to slow one member down.
type throttle string

const (
	smallPackets throttle = "has small packets"
	pauses       throttle = "is paused for 80 ms in 100"
)

// workload is a cluster without packet loss, and what its members try to send.
type workload struct {
	members, senders int           // the first members send
	distant          int           // so many of the last members have the round trip
	roundTrip        time.Duration // to all others
	size, rate       int           // bytes of a message; messages a second in the whole cluster
	lasts            time.Duration
	most             int           // messages; 0 is no limit
	receiveTakes     time.Duration // on the last member
	throttle         throttle      // of the first member that does not send
}

// randomWorkload prefers small clusters, because they take less CPU time.
func randomWorkload(seed uint64) workload {
	rng := rand.New(rand.NewPCG(seed, 0))
	between := func(low, high float64) float64 { return low * math.Pow(high/low, rng.Float64()) }
	w := workload{members: int(between(2, min(101, between(8, 200)))), size: 8 + rng.IntN(1090), lasts: 4 * time.Second}
	if rng.IntN(3) == 0 {
		w.size = int(between(8, 200))
	}
	w.most = *loadWork * 1e6 / w.members / (w.size + 100)
	w.senders = min(w.members, int(between(1, 11)))
	w.rate = int(between(highestRate/10, highestRate*10)) / (w.size + messageExtra)
	w.distant = []int{0, 1, 1, w.members / 2, w.members}[rng.IntN(5)]
	w.roundTrip = time.Duration(1+rng.IntN(300)) * time.Millisecond
	if rng.IntN(3) == 0 {
		w.receiveTakes = time.Duration(between(1, 21)) * time.Millisecond
	}
	w.throttle = []throttle{"", "", smallPackets, pauses}[rng.IntN(4)]
	if rng.IntN(10) == 0 {
		w.prolong(rng)
	}
	return w
}

// prolong lets several members of a small cluster offer more than a backlog holds, for a minute.
// The last member's Receive keeps up with 200 to 400 packets a second.
func (w *workload) prolong(rng *rand.Rand) {
	w.members = min(max(3, w.members), 3+rng.IntN(3))
	w.senders = 2 + rng.IntN(w.members-2)
	w.distant = rng.IntN(2)
	w.lasts, w.most = time.Minute, 0
	w.rate = max(w.rate, 4*assuredRate*w.perPacket())
	w.receiveTakes = time.Second / time.Duration((assuredRate+rng.IntN(assuredRate))*w.perPacket())
}

// perPacket returns how many messages fit into a packet at most.
func (w workload) perPacket() int { return packetBytes / (w.size + messageExtra - 2) }

// assured returns how many messages a second the cluster must carry. A message that has waited or
// has a high number is a few bytes longer.
func (w workload) assured() int {
	return min(w.rate, assuredRate*(packetBytes/(w.size+messageExtra+7)))
}

func (w workload) receiveKeepsUp() bool {
	return time.Duration(assuredRate*w.perPacket())*w.receiveTakes <= time.Second
}

// has reports whether member i has that throttle.
func (w workload) has(i int, t throttle) bool { return i == w.senders && w.throttle == t }

func (w workload) String() string {
	text := fmt.Sprintf("%d members, %d of them %v away; %d send %d a second of %d bytes for %v; the last takes %v for each",
		w.members, w.distant, w.roundTrip, w.senders, w.rate, w.size, w.lasts, w.receiveTakes)
	if w.throttle != "" && w.senders < w.members {
		text += fmt.Sprintf("; member %d %s", w.senders, w.throttle)
	}
	return text
}

// receiver counts how often a member has got each message.
type receiver struct {
	*broadcast.Bus
	mu    sync.Mutex
	times map[uint64]int
}

type loadedCluster struct {
	workload
	t         *testing.T
	network   *memberlisttest.Network
	names     []string
	receivers []*receiver
	accepted  uint64

	mostQueued, mostBacklog int
}

// namesInCircle returns names in the order in which the members forward. So the last member is as far from the first
// as can be, and from 11 members on the first one does not send to it.
func namesInCircle(n int) (names []string) {
	for i := range n {
		names = append(names, podName(i))
	}
	slices.SortFunc(names, func(a, b string) int {
		return cmp.Compare(crc32.ChecksumIEEE([]byte(a)), crc32.ChecksumIEEE([]byte(b)))
	})
	return names
}

func startWorkload(t *testing.T, w workload) *loadedCluster {
	lan := memberlisttest.Faults{Latency: time.Millisecond / 2}
	c := &loadedCluster{workload: w, t: t, network: memberlisttest.New(memberlisttest.Options{Faults: lan, Inbox: 8192})}
	t.Cleanup(c.network.Close)
	c.names = namesInCircle(w.members)
	for i, name := range c.names {
		r, conf := &receiver{times: map[uint64]int{}}, config(c.network, name)
		conf.EnableCompression = false
		if w.has(i, smallPackets) {
			conf.UDPBufferSize = 512
		}
		var err error
		r.Bus, err = broadcast.Create(conf, broadcast.Options{Receive: func(_ string, msg []byte) {
			if i == w.members-1 {
				time.Sleep(w.receiveTakes)
			}
			r.mu.Lock()
			defer r.mu.Unlock()
			r.times[binary.BigEndian.Uint64(msg)]++
		}})
		must(t, err)
		t.Cleanup(func() { r.Memberlist().Shutdown() })
		_, err = r.Memberlist().Join([]string{"10.0.0.1"})
		must(t, err)
		c.receivers = append(c.receivers, r)
	}
	for _, name := range c.names[w.members-w.distant:] {
		c.network.SetLink(name, memberlisttest.Any, memberlisttest.Faults{Latency: w.roundTrip / 2})
		c.network.SetLink(memberlisttest.Any, name, memberlisttest.Faults{Latency: w.roundTrip / 2})
	}
	time.Sleep(5 * time.Second)
	if w.throttle == pauses && w.senders < w.members {
		var pausing sync.WaitGroup
		pausing.Go(func() { c.keepPausing(c.names[w.senders]) })
		t.Cleanup(pausing.Wait)
	}
	return c
}

func (c *loadedCluster) keepPausing(name string) {
	for c.t.Context().Err() == nil {
		c.network.Pause(name)
		time.Sleep(80 * time.Millisecond)
		c.network.Resume(name)
		time.Sleep(20 * time.Millisecond)
	}
}

// send lets the senders take turns for some time, and returns how many messages were accepted.
func (c *loadedCluster) send(d time.Duration) (accepted int) {
	msg, offered := make([]byte, c.size), 0
	for ms := range int(d.Milliseconds()) {
		if c.most > 0 && accepted >= c.most {
			break
		}
		isFull := make([]bool, c.senders)
		for ; offered < (ms+1)*c.rate/1000; offered++ {
			if i := offered % c.senders; !isFull[i] {
				binary.BigEndian.PutUint64(msg, c.accepted)
				isFull[i] = c.receivers[i].Send(msg) != nil
				if !isFull[i] {
					c.accepted++
					accepted++
				}
			}
		}
		if ms%100 == 0 {
			c.sample()
		}
		time.Sleep(time.Millisecond)
	}
	return accepted
}

// mayFallBehind reports whether member i forwards less than the others may send. Its queue can
// overflow then, which must cost no member a message.
func (c *loadedCluster) mayFallBehind(i int) bool { return c.has(i, smallPackets) }

// sample notes the longest queues, and reports whether all messages have reached the members.
func (c *loadedCluster) sample() (haveArrived bool) {
	haveArrived = true
	for i, r := range c.receivers {
		s := r.Stats()
		if !c.mayFallBehind(i) {
			c.mostQueued = max(c.mostQueued, s.Queued)
		}
		c.mostBacklog = max(c.mostBacklog, s.Backlog)
		haveArrived = haveArrived && s.Sent+s.Received == c.accepted
	}
	return haveArrived
}

// expectDelivery checks that each member gets each accepted message once, and that no queue has passed its limit.
func (c *loadedCluster) expectDelivery() {
	for end := time.Now().Add(deliveryTime); !c.sample() && time.Now().Before(end); {
		time.Sleep(100 * time.Millisecond)
	}
	time.Sleep(time.Duration(c.receivers[c.members-1].Stats().Backlog+1) * c.receiveTakes)
	synctest.Wait()
	backlog := c.mostBacklog * (c.size + backlogExtra)
	mayQueue := (c.senders + 3) * queueBytes // backpressure adds a little with each hop
	if c.mostQueued > mayQueue || backlog > backlogBytes {
		c.t.Errorf("%v: %d bytes have waited to be sent, and %d for Receive", c.workload, c.mostQueued, backlog)
	}
	checked := c.receivers
	wasFull := backlog > backlogBytes*98/100 // perhaps between two samples
	if wasFull && !c.receiveKeepsUp() {
		checked = checked[:c.members-1]
	}
	for i, r := range checked {
		s, once := r.Stats(), uint64(0)
		for _, n := range r.times {
			if n == 1 {
				once++
			}
		}
		hasOverflowed := s.NotForwarded > 0 && !c.mayFallBehind(i)
		if s.Sent+once != c.accepted || s.Missed > 0 || hasOverflowed {
			c.t.Errorf("%v: member %d has got %d of %d messages once; %+v", c.workload, i, once, c.accepted-s.Sent, s)
			return
		}
	}
}

func runWorkload(t *testing.T, w workload) {
	synctest.Test(t, func(t *testing.T) {
		c := startWorkload(t, w)
		began := time.Now()
		accepted := c.send(w.lasts)
		if want := w.assured() * int(time.Since(began).Milliseconds()) / 1000; accepted < want {
			t.Errorf("%v: %d messages were accepted, want at least %d", w, accepted, want)
		}
		c.expectDelivery()
		t.Logf("%v: %d messages accepted; %d KB queued; a backlog of %d", w, accepted, c.mostQueued/1000, c.mostBacklog)
	})
}

func TestAcceptedMessagesArriveUnderAnyLoad(t *testing.T) {
	testkit.Heavy(t)
	seeds := scenario.SeedsFor(*loadSeed, 0, *loadRuns, testkit.Sample[uint64](t, 8, 1))
	if *loadSeed == 0 {
		seeds.First = 2366 // without backpressure, the forwarders of this seed overflow
	}
	seeds.Run(runtime.GOMAXPROCS(0), func(seed uint64) {
		testkit.SeedSchedule(seed)
		if !t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { runWorkload(t, randomWorkload(seed)) }) {
			t.Log("To repeat it:", testkit.ReplayCommand("./broadcast", "-run", "UnderAnyLoad", fmt.Sprint("-load.seed=", seed), fmt.Sprint("-load.work=", *loadWork)))
		}
	})
}

func TestDistantMemberCausesNoLoss(t *testing.T) {
	testkit.Long(t)
	testkit.Heavy(t)
	runWorkload(t, workload{members: 11, senders: 1, distant: 1, roundTrip: 100 * time.Millisecond, size: 1000, rate: 800, lasts: 20 * time.Second})
}

func TestBulkSendToASlowReceiveLosesNothing(t *testing.T) {
	testkit.Long(t)
	testkit.Heavy(t)
	for name, w := range map[string]workload{
		"2 ms":           {members: 3, senders: 1, size: 1000, most: 40_000, receiveTakes: 2 * time.Millisecond},
		"short messages": {members: 3, senders: 2, size: 8, most: 120_000, receiveTakes: 200 * time.Microsecond},
	} {
		w.rate, w.lasts = 2000*w.perPacket(), 2*time.Minute
		t.Run(name, func(t *testing.T) { runWorkload(t, w) })
	}
}

func TestSeveralSendersLoseNothingInAMinute(t *testing.T) {
	testkit.Long(t)
	testkit.Heavy(t)
	runWorkload(t, workload{members: 4, senders: 3, size: 1000, rate: 3000, lasts: time.Minute, receiveTakes: 5 * time.Millisecond})
}

func TestThrottledMemberLeavesTheOthers200PacketsASecond(t *testing.T) {
	testkit.Long(t)
	testkit.Heavy(t)
	runWorkload(t, workload{
		members: 5, senders: 1, distant: 5, roundTrip: 100 * time.Millisecond, throttle: smallPackets,
		size: 300, rate: 600, lasts: 10 * time.Second,
	})
}

func TestThrottledMemberWhoseQueueOverflowsStillSends(t *testing.T) {
	testkit.Long(t)
	testkit.Heavy(t)
	synctest.Test(t, func(t *testing.T) {
		c := startWorkload(t, workload{
			members: 3, senders: 1, distant: 3, roundTrip: 100 * time.Millisecond, throttle: smallPackets,
			size: 300, rate: 600,
		})
		c.send(35 * time.Second)
		throttled := c.receivers[1]
		if s := throttled.Stats(); s.NotForwarded == 0 {
			t.Errorf("the queue has not overflowed: %+v", s)
		}
		for range 200 {
			must(t, throttled.Send(binary.BigEndian.AppendUint64(nil, c.accepted)))
			c.accepted++
		}
		c.expectDelivery()
	})
}

func TestShortBacklogLosesNothingAndSlowsNoSender(t *testing.T) {
	testkit.Long(t)
	testkit.Heavy(t)
	synctest.Test(t, func(t *testing.T) {
		c := startWorkload(t, workload{members: 2, senders: 1, size: 1000, rate: 800, receiveTakes: 10 * time.Millisecond})
		if accepted := c.send(10 * time.Second); accepted != 8000 {
			t.Errorf("%d of 8,000 messages were accepted", accepted)
		}
		c.expectDelivery()
	})
}

func TestFaultyMemberStallsNoOther(t *testing.T) {
	testkit.Long(t)
	testkit.Heavy(t)
	for name, fault := range map[string]func(network *memberlisttest.Network, name string){
		"frozen": (*memberlisttest.Network).Pause,
		"lossy": func(network *memberlisttest.Network, name string) {
			network.SetLink(name, memberlisttest.Any, memberlisttest.Faults{Loss: 0.5})
			network.SetLink(memberlisttest.Any, name, memberlisttest.Faults{Loss: 0.5})
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := startWorkload(t, workload{members: 12, senders: 1, size: 1000, rate: 1000})
				c.send(time.Second)
				fault(c.network, c.names[11])
				if accepted := c.send(6 * time.Second); accepted < 6*190 {
					t.Errorf("%d messages were accepted in 6 s", accepted)
				}
				c.receivers, c.members = c.receivers[:11], 11
				c.expectDelivery()
			})
		})
	}
}

// TestSimulatedRates measures for make measure.
func TestSimulatedRates(t *testing.T) {
	if !*loadRates {
		t.Skip("needs -load.rates")
	}
	fmt.Println("| members, round trip, senders × rate | accepted | longest queue |\n|---|--:|--:|")
	for _, members := range []int{8, 11, 64} {
		for _, w := range []workload{
			{senders: 1, rate: 1000, roundTrip: time.Millisecond},
			{senders: 1, rate: 200, roundTrip: 100 * time.Millisecond},
			{senders: 8, rate: 10000, roundTrip: 100 * time.Millisecond},
		} {
			w.members, w.distant, w.size, w.lasts = members, 1, 1000, 10*time.Second
			synctest.Test(t, func(t *testing.T) {
				c := startWorkload(t, w)
				c.send(w.lasts / 2) // until the queues are full
				accepted := c.send(w.lasts)
				c.expectDelivery()
				fmt.Printf("| %d, %d ms, %d × %d | %d | %d KB |\n",
					members, w.roundTrip.Milliseconds(), w.senders, w.rate/w.senders, accepted/int(w.lasts.Seconds()), c.mostQueued/1000)
			})
		}
	}
}
