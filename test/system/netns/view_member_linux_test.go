package netns

import (
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"math/rand/v2"
	"net"
	"slices"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/view"
)

var viewMemberFlag = flag.String("view.member", "", "run no test, but the member that this `JSON` describes")

const (
	viewSize  = 5
	viewLease = time.Second

	// askEvery is the pause between two calls of Owns, so it is about the shortest overlap that a history shows.
	askEvery = 10 * time.Millisecond

	// thinkTime lies between a read and its write. A job does nothing else, so nearly each fault falls between the two.
	thinkTime = 50 * time.Millisecond

	// longestBatch is how long a job goes on writing in a planned handover.
	longestBatch = 3 * viewLease
)

var viewKeys = []string{view.Leadership, "red", "green", "blue"}

// viewMember is the program that the test binary runs on each host.
type viewMember struct {
	Name, Process, Addr, Dir, Store string
	Naive                           bool // takes the lowest name in Members for the leader
}

// runViewMember does not return.
func runViewMember(description string) {
	var m viewMember
	exitIf(json.Unmarshal([]byte(description), &m))
	conf := memberlist.DefaultLANConfig()
	conf.Name, conf.BindAddr, conf.SecretKey = m.Name, m.Addr, []byte("a key for a test")
	conf.HealInterval, conf.TCPTimeout = viewLease, 2*viewLease
	list, err := memberlist.Create(conf)
	exitIf(err)
	go func() {
		for n := 0; list.NumMembers() < viewSize; n++ {
			list.Join([]string{ip4(1 + n%viewSize)}) // fails while that member is down
			time.Sleep(viewLease / 10)
		}
	}()
	if m.Naive {
		m.leadNaively(list)
	}
	group, err := view.Start(list, view.Config{Expect: viewSize, Dir: m.Dir, Lease: viewLease})
	exitIf(err)
	go m.askLoop(group)
	go m.statusLoop(group)
	ctx := context.Background()
	go func() { log.Fatal("Lead: ", group.Lead(ctx, m.job(group, view.Leadership))) }()
	for _, key := range viewKeys[1:] {
		go func() { log.Fatal("Own: ", group.Own(ctx, key, m.job(group, key))) }()
	}
	store := m.dial()
	for v, err := range group.Views(ctx) {
		exitIf(err)
		now := monotonic()
		store.send(viewOp{Kind: opSees, Key: fmt.Sprint(v.Epoch, "+", v.Number), View: fmt.Sprint(v.Leader, v.Members), Call: now, Return: now})
	}
	log.Fatal("Views has ended")
}

// job counts in the store. The member has held the key at some instant between two calls of the job.
//
// The job is slow to return. The next holder must wait for it until the lease ends, so the job claims the
// key once more at its end, if the lease has had no gap.
func (m viewMember) job(group *view.Group, key string) func(context.Context, uint64) error {
	store, idleSince := m.dial(), monotonic()
	return func(ctx context.Context, token uint64) error {
		store.send(viewOp{Kind: opHolds, Key: key, Token: token, Call: idleSince, Return: monotonic()})
		until := leaseEnd(group)
		if newest, ok := group.Owns(key); !ok || newest != token {
			until = 0 // this may be a later lease than the one that began the job
		}
		work := func() {
			store.add(key, token)
			if next := leaseEnd(group); monotonic() < until {
				until = next
			}
		}
		for ctx.Err() == nil {
			work()
		}
		if context.Cause(ctx) == view.ErrHandover {
			for end := time.Now().Add(rand.N(longestBatch)); time.Now().Before(end); {
				work()
			}
			if monotonic() < until {
				store.send(viewOp{Kind: opDrained})
			}
		} else {
			time.Sleep(thinkTime)
		}
		idleSince = monotonic()
		if idleSince < until {
			store.send(viewOp{Kind: opHolds, Key: key, Token: token, Call: idleSince, Return: idleSince})
		}
		return nil
	}
}

// leaseEnd reads the clock first, so its result is never too late.
func leaseEnd(group *view.Group) int64 { return monotonic() + int64(group.Status().LeaseLeft) }

func (m viewMember) askLoop(group *view.Group) {
	store := m.dial()
	for range time.Tick(askEvery) {
		for _, key := range viewKeys {
			call := monotonic()
			if token, ok := group.Owns(key); ok {
				store.send(viewOp{Kind: opHolds, Key: key, Token: token, Call: call, Return: monotonic()})
			}
		}
	}
}

func (m viewMember) statusLoop(group *view.Group) {
	store := m.dial()
	for range time.Tick(viewLease / 5) {
		op := viewOp{Kind: opStatus, Call: monotonic()}
		if s := group.Status(); s.Members < viewSize || s.Spare < viewSize/2 || s.LeaseLeft == 0 || s.Draining > 0 {
			s.Changes = nil
			op.View = fmt.Sprintf("%+v", s)
		}
		store.send(op)
	}
}

// leadNaively does not return. Its token is the time at which it began to lead, so each new leader has a higher one.
func (m viewMember) leadNaively(list *memberlist.Memberlist) {
	for list.NumMembers() < viewSize {
		time.Sleep(askEvery)
	}
	store, token := m.dial(), uint64(0)
	for range time.Tick(thinkTime) {
		call := monotonic()
		if slices.ContainsFunc(list.Members(), func(n *memberlist.Node) bool { return n.Name < m.Name }) {
			token = 0
		} else {
			token = cmp.Or(token, uint64(call))
			store.send(viewOp{Kind: opHolds, Key: view.Leadership, Token: token, Call: call, Return: monotonic()})
			store.add(view.Leadership, token)
		}
		store.send(viewOp{Kind: opStatus, Call: call})
	}
}

// storeClient is one goroutine's connection to the fencedStore.
type storeClient struct {
	process string
	in      *json.Decoder
	out     *json.Encoder
}

func (m viewMember) dial() storeClient {
	conn, err := net.Dial("unix", m.Store)
	exitIf(err)
	return storeClient{m.Process, json.NewDecoder(conn), json.NewEncoder(conn)}
}

func (c storeClient) send(op viewOp) {
	op.Process = c.process
	exitIf(c.out.Encode(op))
}

func (c storeClient) add(key string, token uint64) {
	call, counter := monotonic(), 0
	c.send(viewOp{Kind: opReads, Key: key, Token: token})
	exitIf(c.in.Decode(&counter))
	time.Sleep(thinkTime)
	c.send(viewOp{Kind: opAdds, Key: key, Token: token, Value: counter + 1, Call: call})
}

func exitIf(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
