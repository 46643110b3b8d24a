package seeds

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/wait"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/serf"
)

// freezeAddresses makes these addresses accept connections and never answer.
func (w *world) freezeAddresses(all []string) {
	for _, address := range all {
		transport, err := w.network.TransportAt(address, netip.MustParseAddrPort(address))
		if err != nil {
			w.t.Fatal(err)
		}
		go func() {
			for {
				select {
				case conn := <-transport.StreamCh():
					go io.Copy(io.Discard, conn)
				case <-w.t.Context().Done():
					return
				}
			}
		}()
	}
}

func TestFrozenSeedsDelayNoOther(t *testing.T) {
	for _, frozen := range []int{1, 8, 20} {
		for _, latency := range []time.Duration{time.Millisecond, 150 * time.Millisecond} {
			for _, follows := range []bool{false, true} {
				inWorld(t, func(w *world) {
					w.network.SetFaults(memberlisttest.Faults{Latency: latency})
					all := addresses(1, frozen+2)
					w.freezeAddresses(all[:frozen])
					seed, list := w.start(frozen+1), w.start(0)
					if follows {
						w.follow(list, fixed(all...))
					} else {
						go list.Join(all)
					}
					w.expect(2*time.Second+10*latency, 2, seed, list)
				})
			}
		}
	}
}

type refuseMerges struct{}

func (refuseMerges) NotifyMerge([]*memberlist.Node) error { return errors.New("another cluster") }

func TestQuickRefusalsDisplaceNoSlowSeed(t *testing.T) {
	inWorld(t, func(w *world) {
		list, slow := w.start(0), w.start(1)
		w.network.SetLink("n1", "n0", memberlisttest.Faults{Latency: 2 * time.Second})
		w.start(2, func(c *memberlist.Config) { c.Merge = refuseMerges{} })
		newFollower(list, nil).joinBatch(w.t.Context(), addresses(1, 2), addresses(2, 3))
		w.expect(0, 2, list, slow)
	})
}

func TestJoinOfFrozenSeedsEndsAtOnce(t *testing.T) {
	for _, shutDown := range []bool{false, true} {
		inWorld(t, func(w *world) {
			all := addresses(1, 21)
			w.freezeAddresses(all)
			list := w.start(0)
			ctx, end := context.WithCancel(w.t.Context())
			defer end()
			if shutDown {
				end = func() { list.Shutdown() }
			}
			time.AfterFunc(time.Second, end)
			began := time.Now()
			_, err := list.JoinContext(ctx, all)
			var failed *memberlist.JoinError
			allFailed := errors.As(err, &failed) && len(failed.Failures) == len(all)
			if took := time.Since(began); !allFailed || took != time.Second {
				w.t.Errorf("after %v: %v", took, err)
			}
		})
	}
}

// answerWithCode returns a connection to a name server that has only a response code to give.
func answerWithCode(code byte) net.Conn {
	client, server := net.Pipe()
	go func() {
		defer server.Close()
		message := make([]byte, 512)
		n, _ := server.Read(message)
		message[4], message[5] = 0x81, 0x80|code // the flags follow the length and the ID
		server.Write(message[:n])
	}()
	return client
}

func TestFirstNodeIsReadyUnlessDNSIsSilent(t *testing.T) {
	system := net.DefaultResolver
	defer func() { net.DefaultResolver = system }()
	for name, server := range map[string]struct {
		code  byte
		delay time.Duration
	}{
		"no name server":        {},
		"SERVFAIL":              {code: 2},
		"NXDOMAIN after 300 ms": {3, 300 * time.Millisecond},
		"NXDOMAIN after 2 s":    {3, 2 * time.Second},
	} {
		dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
			if server.code == 0 || !wait.Sleep(ctx, server.delay) {
				return nil, &net.OpError{Op: "dial", Err: errors.New("connection refused")}
			}
			return answerWithCode(server.code), nil
		}
		net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: dial}
		t.Run(name, func(t *testing.T) {
			for _, source := range []Source{fixed("a.invalid."), DNS("a.invalid.")} {
				inWorld(t, func(w *world) {
					list := w.start(0)
					w.follow(list, source)
					w.expectReady(70*time.Second, list, "")
				})
			}
		})
	}
}

func TestAllCallsSourcesInTurn(t *testing.T) {
	sharing := func(delay time.Duration) Source {
		var shared []string
		write := func(context.Context) ([]string, error) {
			time.Sleep(delay)
			shared = addresses(1, 2)
			return nil, nil
		}
		return All(write, func(context.Context) ([]string, error) { return shared, nil })
	}
	inWorld(t, func(w *world) {
		if found, _ := sharing(time.Minute)(w.t.Context()); !slices.Equal(found, addresses(1, 2)) {
			w.t.Errorf("a direct call finds %v", found)
		}
		seed := w.start(1)
		w.follow(w.start(0), sharing(time.Second))
		w.expect(1500*time.Millisecond, 2, seed)
	})
}

func TestSourceThatIgnoresItsContextIsHeard(t *testing.T) {
	inWorld(t, func(w *world) {
		list, first, second := w.start(0), w.start(1), w.start(2)
		w.follow(list, All(fixed(addressOf(1)), func(context.Context) ([]string, error) {
			time.Sleep(time.Second)
			return addresses(2, 3), nil
		}))
		w.expect(3*time.Second, 3, list, first, second)
	})
}

func TestJoinUntilTakesAddressesWithAnErrorOnlyFromAll(t *testing.T) {
	inWorld(t, func(w *world) {
		seed := w.start(0)
		broken := errors.New("broken")
		go w.start(1).JoinUntil(w.t.Context(), new(changing).set(addresses(0, 1), broken).source)
		w.expect(time.Minute, 1, seed)
		partial := All(new(changing).set(nil, broken).source, fixed(addressOf(0)))
		go w.start(2).JoinUntil(w.t.Context(), partial)
		w.expect(time.Second, 2, seed)
	})
}

func TestSerfIgnoresOldEventsOfAThrottledSeedBehindFrozenOnes(t *testing.T) {
	inWorld(t, func(w *world) {
		create := func(name string, events chan serf.Event) *serf.Serf {
			conf := serf.DefaultConfig()
			conf.NodeName, conf.LogOutput, conf.EventCh = name, io.Discard, events
			conf.MemberlistConfig.Transport = w.network.Transport(name)
			conf.MemberlistConfig.LogOutput = io.Discard
			node, err := serf.Create(conf)
			if err != nil {
				w.t.Fatal(err)
			}
			w.t.Cleanup(func() { node.Shutdown() })
			return node
		}
		events := make(chan serf.Event, 64)
		seed, node := create("seed", nil), create("node", events)
		w.network.SetLink("seed", "node", memberlisttest.Faults{Bandwidth: 1000})
		seed.UserEvent("old", nil, false)
		w.freezeAddresses(addresses(0, 20))
		source := fixed(append(addresses(0, 20), seed.Memberlist().LocalNode().Address())...)
		join := func(ctx context.Context, to []string) (int, error) {
			return node.JoinContext(ctx, to, true)
		}
		go Follow(w.t.Context(), node.Memberlist(), source, JoinWith(join))
		w.expect(3*time.Second, 2, node.Memberlist())
		w.expect(time.Minute, 2, node.Memberlist())
		for len(events) > 0 {
			if event := <-events; event.EventType() == serf.EventUser {
				w.t.Errorf("got the old user event %v, want it ignored", event)
			}
		}
	})
}
