package seeds

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/promise"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
)

// A cluster starts, and twice loses some replicas, most of which return empty. Each start is judged:
//
//   - If a seed has had the data all along, the replica is not ready without it, unless atOnce other
//     seeds lack it.
//   - Ready passes within readyWithin, one transfer and one merge from when the replica lists another
//     member.
//   - If another seed runs, Ready passes and OnReady is called within waveTime.
func TestPromiseReadyReplicaHasItsState(t *testing.T) {
	promise.Check(t, testkit.Sample[uint64](t, 100, 4), func(run *promise.Run) {
		s := newService(run)
		s.wave(s.faults.Add, promise.SomeOf(run, len(s.hosts), s.hosts))
		for range 2 {
			for _, r := range s.running {
				r.full.Store(true)
			}
			time.Sleep(run.Between(5*time.Second, 35*time.Second))
			s.loseReplicas()
		}
	})
}

const (
	readyWithin = 5*time.Second + 100*time.Millisecond
	waveTime    = 75 * time.Second
	bandwidth   = 1e6
)

// holder says who has the data when a replica starts.
type holder string

const (
	nobody         holder = "nobody"
	aSeed          holder = "a seed"
	oneOfManySeeds holder = "a seed among eight or more without it"
	noSeed         holder = "only a member that is no seed"
)

// service is the plan of one run, and its replicas.
type service struct {
	*world
	run    *promise.Run
	faults *promise.Faults

	follows             bool
	seedCount           int // the first hosts are the seeds
	empty, data         []byte
	readTime, mergeTime time.Duration // of the data
	lookupTime          time.Duration // at most, for a source and for each name
	byName              bool

	hosts   []string // each may be down
	stale   []string // replaced hosts that are still among the seeds
	next    int      // the number of the next new host
	running map[string]*replica
}

func newService(run *promise.Run) *service {
	size := 2 + run.Rand.IntN(11)
	link := memberlisttest.Faults{Latency: time.Millisecond, Jitter: time.Millisecond, Bandwidth: bandwidth}
	s := &service{
		world:      &world{t: run.T, network: memberlisttest.New(memberlisttest.Options{Faults: link})},
		run:        run,
		follows:    run.OneIn(2),
		seedCount:  min(size, promise.OneOf(run, 1, 2, 3, size, size)),
		empty:      promise.OneOf(run, nil, []byte("{}")),
		data:       make([]byte, promise.OneOf(run, 100, 100, 100, 300_000)),
		readTime:   promise.OneOf(run, 0, 0, 300*time.Millisecond, 3*time.Second),
		mergeTime:  promise.OneOf(run, 0, 100*time.Millisecond, 3*time.Second),
		lookupTime: promise.OneOf(run, 0, 500*time.Millisecond, 1500*time.Millisecond),
		byName:     run.OneIn(3),
		running:    map[string]*replica{},
	}
	s.faults = &promise.Faults{Run: run, Network: s.network, Link: link, Start: s.startReplica, Stop: s.stopReplica}
	for range size {
		s.hosts = append(s.hosts, s.newHost())
	}
	run.Cleanup(s.network.Close)
	run.Cleanup(func() { time.Sleep(s.readTime + s.mergeTime + 2*s.lookupTime) }) // callbacks end
	return s
}

func (s *service) newHost() string {
	s.next++
	return fmt.Sprint("n", s.next-1)
}

func numberOf(host string) int {
	n, _ := strconv.Atoi(host[1:])
	return n
}

func (s *service) stopReplica(host string, _ bool) {
	s.running[host].list.Shutdown()
	delete(s.running, host)
}

// loseReplicas stops some replicas. Each restarts, is replaced by a new host, or stays down.
func (s *service) loseReplicas() {
	restarts := map[string]*promise.Fault{}
	var starting []string
	for _, host := range promise.SomeOf(s.run, 1+s.run.Rand.IntN(len(s.hosts)-1), s.hosts) {
		fate := promise.OneOf(s.run, "restart", "restart", "replace", "replace", "down")
		switch {
		case s.running[host] == nil:
		case fate == "restart":
			restarts[host] = s.faults.Begin(s.faults.Draw([]string{host}, promise.Kill))
		default:
			s.faults.Begin(s.faults.Draw([]string{host}, promise.Kill, promise.PowerOff))
		}
		if fate == "down" {
			continue
		}
		if restarts[host] == nil {
			host = s.replace(host)
		}
		starting = append(starting, host)
	}
	s.wave(func(hosts ...string) {
		if f := restarts[hosts[0]]; f != nil {
			s.faults.End(f)
		} else {
			s.faults.Add(hosts...)
		}
	}, starting)
}

func (s *service) replace(old string) (host string) {
	i := slices.Index(s.hosts, old)
	if i < s.seedCount && s.run.OneIn(3) {
		s.stale = append(s.stale, old)
	}
	s.hosts[i] = s.newHost()
	return s.hosts[i]
}

// wave calls start for each of the hosts, at about the same time, and judges their replicas.
func (s *service) wave(start func(hosts ...string), hosts []string) {
	seedHosts := s.hosts[:s.seedCount]
	var seeds []string
	for _, host := range slices.Concat(seedHosts, s.stale) {
		seeds = append(seeds, addressOf(numberOf(host)))
	}
	s.stale = nil
	isFirst := len(s.faults.History) == 0
	holder := s.holder(len(seeds))
	spread := promise.OneOf(s.run, 0, time.Second, 5*time.Second)
	time.Sleep(s.run.Between(0, 2*time.Second))
	var watchers sync.WaitGroup
	for _, host := range hosts {
		time.Sleep(s.run.Between(0, 2*spread/time.Duration(len(hosts))))
		start(host)
		r := s.running[host]
		r.holder = holder
		r.hasSeed = slices.ContainsFunc(seedHosts, func(seed string) bool {
			return seed != host && (s.running[seed] != nil || slices.Contains(hosts, seed))
		})
		if neverJoins := isFirst && host == s.hosts[0] && !s.follows && s.run.OneIn(2); !neverJoins {
			go r.join(seeds, s.run.Between(0, s.lookupTime))
		}
		watchers.Go(r.watch)
	}
	watchers.Wait()
	for _, host := range hosts {
		s.running[host].judge()
	}
}

// holder returns who has the data, before a wave with this number of seeds.
func (s *service) holder(seeds int) holder {
	isDown := func(host string) bool { return s.running[host] == nil }
	switch full := len(slices.DeleteFunc(slices.Clone(s.hosts[:s.seedCount]), isDown)); {
	case full > 0 && seeds-full-1 < atOnce:
		return aSeed
	case full > 0:
		return oneOfManySeeds
	case len(s.running) > 0:
		return noSeed
	}
	return nobody
}

// replica is one process of a service. Its times count from began, and are negative for "not yet".
type replica struct {
	memberlist.NopDelegate
	*service
	name    string
	list    *memberlist.Memberlist
	holder  holder
	hasSeed bool // another seed runs

	began               time.Time
	listedAt, readyAt   time.Duration
	full, early, called atomic.Bool // called: by OnReady
}

func (r *replica) LocalState(bool) []byte {
	if !r.full.Load() {
		return r.empty
	}
	time.Sleep(r.readTime)
	return r.data
}

func (r *replica) MergeRemoteState(state []byte, _ bool) {
	if len(state) == len(r.data) {
		time.Sleep(r.mergeTime)
		r.full.Store(true)
	}
}

// slowNames resolves each IP address with an "x" before it, and takes its own time for each.
type slowNames struct {
	*memberlisttest.Transport
	delay func(netip.Addr) time.Duration
}

func (n slowNames) IPOfNode(name string) netip.Addr {
	ip, err := netip.ParseAddr(name[1:])
	if err == nil {
		time.Sleep(n.delay(ip))
	}
	return ip
}

func (s *service) startReplica(host string) {
	r := &replica{service: s, name: host, began: time.Now(), listedAt: -1, readyAt: -1}
	salt := s.run.Rand.Uint64()
	delay := func(ip netip.Addr) time.Duration {
		return time.Duration(rand.New(rand.NewPCG(salt, uint64(ip.As4()[3]))).Float64() * float64(s.lookupTime))
	}
	r.list = s.start(numberOf(host), func(c *memberlist.Config) {
		c.Delegate = r
		c.Wires = 2
		c.Transport = slowNames{c.Transport.(*memberlisttest.Transport), delay}
	})
	s.running[host] = r
}

func (r *replica) join(seeds []string, delay time.Duration) {
	if r.byName {
		seeds, delay = slices.Clone(seeds), 0
		for i := range seeds {
			seeds[i] = "x" + seeds[i]
		}
	}
	source := func(context.Context) ([]string, error) {
		time.Sleep(delay)
		return seeds, nil
	}
	if !r.follows {
		time.Sleep(delay)
		r.list.Join(seeds)
		return
	}
	Follow(context.Background(), r.list, source, OnReady(func() {
		r.noteReady()
		r.called.Store(true)
	}))
}

func (r *replica) noteReady() {
	if !r.full.Load() {
		r.early.Store(true)
	}
}

// watch polls Ready until it has passed and OnReady has been called, or until waveTime is over.
func (r *replica) watch() {
	for time.Since(r.began) < waveTime && (r.readyAt < 0 || r.follows && !r.called.Load()) {
		if r.listedAt < 0 && r.list.NumMembers() > 1 {
			r.listedAt = time.Since(r.began)
		}
		if r.readyAt < 0 && Ready(r.list) == nil {
			r.readyAt = time.Since(r.began)
			r.noteReady()
		}
		time.Sleep(min(10*time.Millisecond+time.Since(r.began)/100, 50*time.Millisecond))
	}
}

func (r *replica) judge() {
	r.run.Count(fmt.Sprintf("%s has the data, starts", r.holder), 1)
	if r.holder != nobody && r.early.Load() {
		r.run.Count(fmt.Sprintf("%s has the data, starts that are ready without it", r.holder), 1)
	}
	transfer := 2 * time.Duration(len(r.data)) * time.Second / bandwidth // a push/pull may share the link
	limit := r.listedAt + readyWithin + transfer + r.mergeTime
	switch {
	case r.holder == aSeed && r.early.Load():
		r.t.Errorf("%s is ready after %v without the data, which a seed has", r.name, r.readyAt)
	case r.listedAt >= 0 && (r.readyAt > limit || r.readyAt < 0 && limit < waveTime):
		r.t.Errorf("%s lists a member after %v, and is ready after %v; want %v at most", r.name, r.listedAt, r.readyAt, limit)
	case r.hasSeed && (r.readyAt < 0 || r.follows && !r.called.Load()):
		r.t.Errorf("%s has a seed, but after %v Ready returns %v, and OnReady is called: %v; want nil, and with Follow a call",
			r.name, waveTime, Ready(r.list), r.called.Load())
	}
}
