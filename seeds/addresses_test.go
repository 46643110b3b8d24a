package seeds

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/hub"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
	"github.com/swimguard/memberlist/memberlisttest"
)

const balancer = "10.9.0.1:7946"

// balanced lets choose decide where a connection to the balancer leads.
type balanced struct {
	*memberlisttest.Transport
	choose func() (node int, err error)
}

func (b balanced) DialAddressTimeout(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	if to.Addr == balancer {
		node, err := b.choose()
		if err != nil {
			return nil, err
		}
		to.Addr = addressOf(node)
	}
	return b.Transport.DialAddressTimeout(to, timeout)
}

func withBalancer(choose func() (int, error)) func(*memberlist.Config) {
	return func(c *memberlist.Config) { c.Transport = balanced{c.Transport.(*memberlisttest.Transport), choose} }
}

func fixed(addresses ...string) Source { return new(changing).set(addresses, nil).source }

// expectProblem checks the most serious problem of each node.
func (w *world) expectProblem(after time.Duration, want string, lists ...*memberlist.Memberlist) {
	w.t.Helper()
	time.Sleep(after)
	for _, list := range lists {
		if got, _, _ := strings.Cut(list.Status().ProblemLines, ":"); got != want {
			w.t.Errorf("want the problem %q: %v", want, list.Status())
		}
	}
}

// serve answers each connection to node i with the same bytes.
func (w *world) serve(i int, answer []byte) *memberlisttest.Transport {
	server, err := w.network.TransportAt("server", netip.MustParseAddrPort(addressOf(i)))
	if err != nil {
		w.t.Fatal(err)
	}
	go func() {
		for {
			select {
			case <-w.t.Context().Done():
				return
			case conn := <-server.StreamCh():
				conn.Write(answer)
				io.Copy(io.Discard, conn)
				conn.Close()
			}
		}
	}()
	return server
}

func (w *world) followUntilReady(list *memberlist.Memberlist, seeds ...string) *atomic.Bool {
	ready := new(atomic.Bool)
	w.follow(list, fixed(seeds...), OnReady(func() { ready.Store(true) }))
	return ready
}

func TestAddressThatNoMemberCouldHaveIsNoProblem(t *testing.T) {
	for address, want := range map[string]string{
		"127.0.1.1:7946":     "",
		"[::1]:7946":         "",
		"0.0.0.0:7946":       "",
		"[2001:db8::1]:7946": "",
		"[fe80::1]:7946":     "",
		"127.0.1.1:7947":     "seed-missing", // another process of this host
		addressOf(2):         "seed-missing",
	} {
		inWorld(t, func(w *world) {
			w.start(1)
			list := w.start(0)
			w.follow(list, fixed(address, addressOf(1)))
			w.expectProblem(11*time.Minute, want, list)
		})
	}
}

func TestFailedSeedOfAnotherFamilyIsAProblem(t *testing.T) {
	inWorld(t, func(w *world) {
		const address = "[2001:db8::1]:7946"
		transport, err := w.network.TransportAt("v6", netip.MustParseAddrPort(address))
		if err != nil {
			w.t.Fatal(err)
		}
		w.start(2, func(c *memberlist.Config) { c.Name, c.Transport = "v6", transport })
		w.start(1)
		list := w.start(0)
		w.follow(list, fixed(address, addressOf(1)))
		w.expect(time.Minute, 3, list)
		w.network.Partition([]string{"v6"})
		w.expectProblem(5*time.Minute, "seed-missing", list)
	})
}

func TestFirstNodeWhoseNameIsALoopbackAddress(t *testing.T) {
	inWorld(t, func(w *world) {
		list := w.start(0)
		ready := w.followUntilReady(list, "127.0.1.1:7946")
		w.expectProblem(75*time.Second, "", list)
		if !ready.Load() || list.Status().NoSeed {
			w.t.Errorf("ready is %v: %v", ready.Load(), list.Status())
		}
	})
}

func TestOnlySeedOfJoinIsCutOff(t *testing.T) {
	testkit.Slow(t)
	inWorld(t, func(w *world) {
		var lists []*memberlist.Memberlist
		for i := range 5 {
			lists = append(lists, w.start(i))
			lists[i].Join(addresses(0, 1))
		}
		w.expectProblem(time.Minute, "", lists...)
		w.network.Partition([]string{"n0"})
		w.expectProblem(10*time.Minute, "isolated", lists[0])
		w.expectProblem(0, "no-seed", lists[1:]...)
		w.network.Heal()
		w.expectProblem(3*time.Minute, "", lists...)
		lists[0].Leave(time.Minute)
		w.network.Partition([]string{"n0"})
		w.expectProblem(2*time.Minute, "", lists[1:]...)
	})
}

func TestReadinessDoesNotDependOnTheTypeOfADialError(t *testing.T) {
	for err, want := range map[error]bool{
		errors.New("timeout: no recent network activity"): true,
		context.DeadlineExceeded:                          true,
		hub.ErrAlert:                                      false,
	} {
		inWorld(t, func(w *world) {
			list := w.start(0, withBalancer(func() (int, error) { return 0, err }))
			ready := w.followUntilReady(list, addressOf(0), balancer)
			time.Sleep(59 * time.Second)
			early := ready.Load()
			time.Sleep(5 * time.Second)
			if early || ready.Load() != want {
				w.t.Errorf("%v: ready is %v before a minute, and %v after it", err, early, ready.Load())
			}
		})
	}
}

func TestBalancerThatLeadsToTheCallerIsNotItsOwnAddress(t *testing.T) {
	for name, tt := range map[string]struct {
		then  int // where the balancer leads after 50 s
		after time.Duration
		ready bool
	}{
		"a single replica": {0, 15 * time.Second, true},
		"a peer":           {1, 3 * time.Second, true},
		"a peer refuses":   {2, 3 * time.Minute, false},
	} {
		inWorld(t, func(w *world) {
			w.start(1)
			w.start(2, nodetest.Keyed(2))
			var target atomic.Int64
			list := w.start(0, withBalancer(func() (int, error) { return int(target.Load()), nil }))
			ready := w.followUntilReady(list, balancer)
			time.Sleep(50 * time.Second)
			early := ready.Load()
			target.Store(int64(tt.then))
			time.Sleep(tt.after)
			if early || ready.Load() != tt.ready {
				w.t.Errorf("%s: ready is %v, and then %v", name, early, ready.Load())
			}
		})
	}
}

func TestBalancerThatOnceLedToTheCallerDoesNotHideIsolation(t *testing.T) {
	inWorld(t, func(w *world) {
		var target atomic.Int64
		list := w.start(0, withBalancer(func() (int, error) { return int(target.Load()), nil }))
		w.follow(list, fixed(balancer))
		w.start(1).Join(addresses(0, 1))
		w.expectProblem(time.Minute, "", list)
		w.network.Partition([]string{"n0"})
		target.Store(1)
		w.expectProblem(5*time.Minute, "isolated", list)
	})
}

func TestLogSaysWhyNobodyBehindAClusterIPIsReady(t *testing.T) {
	for other, want := range map[string]int{addressOf(1): 1, addressOf(0): 0} {
		inWorld(t, func(w *world) {
			log := new(nodetest.LogLines)
			ready := w.followUntilReady(w.start(0, func(c *memberlist.Config) { c.LogOutput = log }), balancer, other)
			time.Sleep(59 * time.Second)
			early := strings.Contains(log.Text(), "headless Service")
			time.Sleep(3 * time.Minute)
			if early || strings.Count(log.Text(), "headless Service") != want || ready.Load() != (want == 0) {
				w.t.Errorf("with %s, ready is %v: %s", other, ready.Load(), log.Text())
			}
		})
	}
}

// The answer of hashicorp/memberlist does not say which of its members has sent it.
func TestBalancerBeforeOriginalMembersIsNoProblemWhileItAnswers(t *testing.T) {
	inWorld(t, func(w *world) {
		table := wire.PushPullHeader{Nodes: 2, Join: true}.Append(nil)
		peers := []*memberlist.Memberlist{w.start(1), w.start(2)}
		for _, peer := range peers {
			n := peer.LocalNode()
			table = wire.NodeState{Name: []byte(n.Name), Addr: n.Addr, Port: n.Port, Incarnation: 1, Vsn: []byte{1, 5, 2, 0, 0, 0}}.Append(table)
		}
		server, list := w.serve(9, table), w.start(0)
		for _, peer := range peers {
			peer.Join(addresses(0, 1))
		}
		w.follow(list, fixed(addressOf(9)))
		w.expectProblem(12*time.Minute, "", list)
		if list.Status().NoSeed {
			w.t.Error("NoSeed is set")
		}
		server.Shutdown()
		w.expectProblem(2*time.Minute, "no-seed", list)
	})
}

func TestJoinNamesTheProtocolThatHasAnswered(t *testing.T) {
	for answer, want := range map[string]string{
		"HTTP/1.1 400 Bad Request\r\n\r\n": "an HTTP server has answered",
		"SSH-2.0-x\r\n":                    "an SSH server has answered",
	} {
		for kind, change := range map[error]func(*memberlist.Config){
			memberlist.ErrMalformed:    func(*memberlist.Config) {},
			memberlist.ErrNotEncrypted: nodetest.Keyed(1),
		} {
			inWorld(t, func(w *world) {
				w.serve(1, []byte(answer))
				log := new(nodetest.LogLines)
				_, err := w.start(0, change, func(c *memberlist.Config) { c.LogOutput = log }).Join(addresses(1, 2))
				if !errors.Is(err, kind) || !strings.Contains(err.Error(), want) {
					w.t.Errorf("got %v, want %q and a match with %q", err, want, kind)
				}
				time.Sleep(10 * time.Second)
				if !strings.Contains(log.Text(), "gossip port") || strings.Contains(log.Text(), "same keys") {
					w.t.Errorf("the log must mention the gossip port, and not \"same keys\":\n%s", log.Text())
				}
			})
		}
	}
}

func TestSeedThatNeverAnsweredDoesNotHideASplit(t *testing.T) {
	inWorld(t, func(w *world) {
		lists := []*memberlist.Memberlist{w.start(0), w.start(1), w.start(2)}
		for _, list := range lists {
			list.Join([]string{addressOf(0), addressOf(8), "[2001:db8::1]:7946"})
		}
		w.expectProblem(time.Minute, "", lists...)
		w.network.Partition([]string{"n0"})
		w.expectProblem(5*time.Minute, "no-seed", lists[1:]...)
		w.network.Heal()
		w.expectProblem(3*time.Minute, "", lists...)
	})
}

func TestBalancerThatAlsoLeadsToTheCallerDoesNotHideRefusals(t *testing.T) {
	inWorld(t, func(w *world) {
		w.start(1, nodetest.Keyed(2))
		var dials, replicas atomic.Int64
		replicas.Store(2)
		list := w.start(0, withBalancer(func() (int, error) { return int(dials.Add(1) % replicas.Load()), nil }))
		w.followUntilReady(list, balancer)
		w.expectProblem(3*time.Minute, "join-failed", list)
		replicas.Store(1)
		w.expectProblem(2*time.Minute, "", list)
	})
}
