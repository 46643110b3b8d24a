package serf

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
)

var (
	firstSeed = flag.Uint64("serf.seed", 0, "the first seed of TestRandomFaults")
	large     = flag.Bool("serf.large", false, "give the slowest regression tests their full size")
	runs      = flag.Uint64("serf.runs", testkit.Size[uint64](5, 2), "how many seeds TestRandomFaults tries")
)

// SR30: a seed decides the faults, but not the order of goroutines and packets.
func TestRandomFaults(t *testing.T) {
	testkit.Long(t)
	for seed := *firstSeed; seed < *firstSeed+*runs; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			run(t, func(c cluster) {
				r := &randomRun{cluster: c, sent: map[string]*node{}, rng: rand.New(rand.NewPCG(seed, 0)), sealed: seed%2 == 1}
				r.nodes = c.form(3+r.rng.IntN(6), r.vary)
				for step := range 40 {
					r.act(fmt.Sprint("#", step))
					pass(time.Millisecond << r.rng.IntN(16))
				}
				c.Heal()
				c.SetFaults(localLink)
				pass(12 * time.Minute) // longer than memberlist hides a member that fails again and again
				r.check()
			})
		})
	}
}

type randomRun struct {
	cluster
	rng   *rand.Rand
	nodes []*node          // the newest process of each name; the first one never stops
	sent  map[string]*node // the sender of each event

	sealed bool // the nodes have a key, and SealPreferred or SealRequired
}

// vary gives some nodes coalescing, and some a slow handler.
func (r *randomRun) vary(conf *Config) {
	if list := conf.MemberlistConfig; r.sealed {
		list.SecretKey, list.SealPolicy = []byte("0123456789abcdef"), memberlist.SealRequired
		if conf.NodeName == "n1" {
			list.SealPolicy = memberlist.SealPreferred
		}
	}
	switch handler := conf.OnMemberEvent; r.rng.IntN(4) {
	case 0:
		conf.CoalescePeriod, conf.QuiescentPeriod = 30*time.Second, 10*time.Second
	case 1:
		conf.OnMemberEvent = func(e MemberEvent) {
			time.Sleep(3 * time.Second)
			handler(e)
		}
	}
}

func (r *randomRun) act(id string) {
	i := r.rng.IntN(len(r.nodes))
	n, other := r.nodes[i], r.nodes[r.rng.IntN(len(r.nodes))]
	actions := []string{"event", "event", "query", "tags", "force", "prune", "cut", "heal", "lose", "leave", "stop"}
	action := actions[r.rng.IntN(len(actions))]
	if n.State() == SerfShutdown {
		action = "start"
	}
	r.Log(time.Now().Format("04:05.000"), id, n.name, action, other.name)
	switch action {
	case "start":
		r.nodes[i] = r.start(n.name, r.vary)
		r.nodes[i].Join(r.nodes[0].address(), false)
	case "event":
		r.must(n.UserEvent(id, nil, false))
		r.sent[id] = n
	case "query":
		r.ask(n, id, &QueryParam{RelayFactor: 1})
	case "tags":
		n.SetTags(map[string]string{"id": id})
	case "force", "prune":
		n.removeNode(other.name, action == "prune")
	case "cut":
		r.isolate(n, r.nodes)
	case "heal":
		r.Heal()
	case "lose":
		r.SetFaults(memberlisttest.Faults{Loss: 0.3 * r.rng.Float64(), Duplicate: 0.1, Jitter: 50 * time.Millisecond})
	case "leave", "stop":
		if i > 0 && action == "leave" {
			r.must(n.Leave())
		}
		if i > 0 {
			n.Shutdown()
		}
	}
}

// check verifies the rules of this layer. All nodes have got the same events, and each event once. They agree
// on each member. Exactly the running members have StatusAlive. Each node's events add up to its members.
func (r *randomRun) check() {
	live := slices.DeleteFunc(slices.Clone(r.nodes), func(n *node) bool { return n.State() != SerfAlive })
	for _, n := range live {
		r.equal("events at "+n.name, slices.Sorted(slices.Values(n.told("user"))), slices.Sorted(slices.Values(live[0].told("user"))))
		got := n.told("#")
		for id, from := range r.sent {
			if from.State() == SerfAlive && !slices.Contains(got, "user "+id) {
				r.Errorf("%s has missed the event %s", n.name, id)
			}
		}
		r.equal("different events and queries at "+n.name, len(slices.Compact(slices.Sorted(slices.Values(got)))), len(got))
	}
	for _, m := range r.nodes {
		agreed := StatusNone
		for _, n := range live {
			status := n.status(m.name)
			r.equal(fmt.Sprint(n.name, ": the sum of ", n.told(" "+m.name)), sumOf(n.told(" "+m.name)), status)
			r.equal(m.name+" is alive at "+n.name, status == StatusAlive, m.State() == SerfAlive)
			if seen, _ := n.member(m.name); status == StatusAlive {
				r.equal("tags of "+m.name+" at "+n.name, newMember(seen).Tags, m.LocalMember().Tags)
			}
			if status != StatusNone { // a node may have pruned the member, or never have known it
				agreed = cmp.Or(agreed, status)
				r.equal(m.name+" at "+n.name, status, agreed)
			}
		}
	}
}

// sumOf returns the status after the events about one member, or says which event is impossible.
func sumOf(events []string) string {
	status := "none"
	for _, e := range events {
		step := status + ", " + strings.Fields(e)[0]
		status = map[string]string{
			"none, member-join": "alive", "failed, member-join": "alive", "left, member-join": "alive", "alive, member-update": "alive",
			"alive, member-failed": "failed", "alive, member-leave": "left", "failed, member-leave": "left",
			"failed, member-reap": "none", "left, member-reap": "none",
		}[step]
		if status == "" {
			return step
		}
	}
	return status
}
