package seeds

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/memberlisttest"
)

const ipv6Seed = "[2001:db8::1]:7946"

func (w *world) transportAt(name, address string) *memberlisttest.Transport {
	transport, err := w.network.TransportAt(name, netip.MustParseAddrPort(address))
	if err != nil {
		w.t.Fatal(err)
	}
	return transport
}

func TestSeedOfAnotherFamilyThatRefusesIsAProblem(t *testing.T) {
	inWorld(t, func(w *world) {
		w.start(2, nodetest.Keyed(2), func(c *memberlist.Config) { c.Transport = w.transportAt("v6", ipv6Seed) })
		w.start(1, nodetest.Keyed(1))
		list := w.start(0, nodetest.Keyed(1))
		w.follow(list, fixed(ipv6Seed, addressOf(1)))
		w.expectProblem(3*time.Minute, "seed-missing", list)
	})
}

func TestLoneNodeMissesASeedOfAnotherFamily(t *testing.T) {
	inWorld(t, func(w *world) {
		list := w.start(0)
		w.follow(list, fixed(ipv6Seed, addressOf(0)))
		w.expectProblem(11*time.Minute, "join-failed", list)
	})
}

func TestSilentSeedThatWasReplacedOrHasCrashedIsNoProblem(t *testing.T) {
	for _, story := range []string{"silence wait newcomer", "newcomer silence", "silence wait newcomer wait leave", "crash silence"} {
		t.Run(story, func(t *testing.T) {
			inWorld(t, func(w *world) {
				transports := map[string]memberlist.Transport{}
				wired := func(c *memberlist.Config) { c.Wires, transports[c.Name] = 2, c.Transport }
				lists := []*memberlist.Memberlist{w.start(0, wired), w.start(1, wired), w.start(2, wired), w.start(3, wired)}
				for _, list := range lists {
					list.Join(addresses(0, 1))
				}
				steps := map[string]func(){
					"wait":     func() { time.Sleep(time.Minute) },
					"silence":  func() { w.network.Partition([]string{"n0"}) },
					"newcomer": func() { w.start(4).Join(addresses(1, 2)) },
					"leave":    func() { lists[3].Leave(time.Minute) },
					"crash":    func() { transports["n0"].Shutdown() },
				}
				for step := range strings.FieldsSeq("wait " + story) {
					steps[step]()
					time.Sleep(2 * time.Second)
				}
				w.expectProblem(3*time.Minute, "", lists[1:]...)
			})
		})
	}
}

func TestOnlyMemberBehindABalancerIsCutOff(t *testing.T) {
	inWorld(t, func(w *world) {
		var lists []*memberlist.Memberlist
		for i := range 3 {
			lists = append(lists, w.start(i, withBalancer(func() (int, error) { return 0, nil })))
			lists[i].Join([]string{balancer})
		}
		w.expectProblem(time.Minute, "", lists...)
		w.network.Partition([]string{"n0"})
		w.expectProblem(3*time.Minute, "no-seed", lists[1:]...)
		w.network.Heal()
		w.expectProblem(2*time.Minute, "", lists...)
	})
}

func TestHandshakeErrorOfAnyTransportKeepsANodeUnready(t *testing.T) {
	for _, err := range []error{x509.UnknownAuthorityError{}, &net.OpError{Op: "remote error", Err: tls.AlertError(42)}, errors.New("bad token")} {
		inWorld(t, func(w *world) {
			list := w.start(0, withBalancer(func() (int, error) { return 0, err }))
			ready := w.followUntilReady(list, addressOf(0), balancer)
			time.Sleep(2 * time.Minute)
			if ready.Load() {
				w.t.Errorf("ready in spite of %q", err)
			}
		})
	}
}

func TestFirstStartBehindAProxyThatAcceptsAndCloses(t *testing.T) {
	inWorld(t, func(w *world) {
		proxy := w.transportAt("proxy", addressOf(1))
		go func() {
			for {
				select {
				case <-w.t.Context().Done():
					return
				case conn := <-proxy.StreamCh():
					conn.Close()
				}
			}
		}()
		var dials atomic.Int64
		list := w.start(0, withBalancer(func() (int, error) { return int(dials.Add(1) % 2), nil }))
		ready := w.followUntilReady(list, balancer)
		time.Sleep(2 * time.Minute)
		if !ready.Load() {
			w.t.Errorf("not ready: %v", list.Status())
		}
	})
}

func TestRefusedNodeGetsNoAdviceAboutServices(t *testing.T) {
	inWorld(t, func(w *world) {
		w.start(1, nodetest.Keyed(2))
		log := new(nodetest.LogLines)
		w.followUntilReady(w.start(0, nodetest.Keyed(1), func(c *memberlist.Config) { c.LogOutput = log }), addressOf(1))
		time.Sleep(2 * time.Minute)
		if strings.Contains(log.Text(), "headless Service") {
			w.t.Errorf("the log advises a headless Service, though the keys differ:\n%s", log.Text())
		}
	})
}

func TestMemberThatHasRefutedDoesNotReplaceASeed(t *testing.T) {
	inWorld(t, func(w *world) {
		var lists []*memberlist.Memberlist
		for i := range 5 {
			lists = append(lists, w.start(i))
			lists[i].Join([]string{addressOf(0)})
		}
		w.expectProblem(time.Minute, "", lists...)
		w.network.Pause("n4")
		time.Sleep(3 * time.Second)
		w.network.Resume("n4")
		time.Sleep(5 * time.Second)
		w.network.Partition([]string{"n0"})
		w.expectProblem(3*time.Minute, "no-seed", lists[1:]...)
	})
}
