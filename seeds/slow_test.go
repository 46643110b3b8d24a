package seeds

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/resolve"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wait"
	"github.com/swimguard/memberlist/memberlisttest"
)

func hostNames(n int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprintf("seed%d.invalid", i))
	}
	return names
}

// silenceAddresses makes dials to these addresses time out.
func (w *world) silenceAddresses(all []string) {
	for _, address := range all {
		if _, err := w.network.TransportAt("silent", netip.MustParseAddrPort(address)); err != nil {
			w.t.Fatal(err)
		}
	}
	w.network.Partition([]string{"silent"})
}

func answersAfter(delay time.Duration, addresses ...string) Source {
	return func(ctx context.Context) ([]string, error) {
		if !wait.Sleep(ctx, delay) {
			return nil, ctx.Err()
		}
		return addresses, nil
	}
}

func TestSlowSeedsDelayNoOther(t *testing.T) {
	testkit.SilenceDNS(t)
	good, silent := fixed(addressOf(1)), addresses(10, 50)
	slow := resolve.Independent(answersAfter(time.Second, addressOf(1))) // like a slow name server
	parsed, err := Parse(addressOf(1))
	if err != nil {
		t.Fatal(err)
	}
	for name, tt := range map[string]struct {
		source Source
		within time.Duration
	}{
		"names":            {All(fixed(hostNames(3)...), good), time.Second},
		"many names":       {All(fixed(hostNames(40)...), good), time.Second},
		"SRV":              {All(SRV("_a._tcp.invalid"), good), time.Second},
		"DNS":              {All(DNS("a.invalid"), good), time.Second},
		"nested":           {All(All(SRV("_a._tcp.invalid"), fixed()), All(DNS("a.invalid"), parsed)), time.Second},
		"three speeds":     {All(fixed(silent[0]), DNS("a.invalid"), slow), 2 * time.Second},
		"silent addresses": {All(fixed(silent...), good), 3 * time.Second},
	} {
		t.Run("Follow/"+name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.silenceAddresses(silent)
				seed, list := w.start(1), w.start(0)
				w.follow(list, tt.source)
				w.expect(tt.within, 2, seed, list)
				w.expectReady(0, list, "")
			})
		})
		t.Run("JoinUntil/"+name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.silenceAddresses(silent)
				seed, list := w.start(1), w.start(0)
				go list.JoinUntil(w.t.Context(), tt.source)
				w.expect(tt.within, 2, seed, list)
			})
		})
	}
}

func TestSlowDNSDelaysNoRetry(t *testing.T) {
	testkit.SilenceDNS(t)
	inWorld(t, func(w *world) {
		args := append(hostNames(100), addressOf(2))
		go w.start(0).Join(args)
		w.follow(w.start(1), fixed(args...))
		time.Sleep(time.Second)
		w.expect(7*time.Second, 3, w.start(2))
	})
}

func TestSlowSourceIsHeardAndNoFilterIsBypassed(t *testing.T) {
	inWorld(t, func(w *world) {
		list, excluded, late := w.start(0), w.start(1), w.start(2)
		all := All(fixed(addressOf(1)), answersAfter(5*time.Second, addressOf(2)))
		w.follow(list, func(ctx context.Context) ([]string, error) {
			found, err := all(ctx)
			return slices.DeleteFunc(found, func(a string) bool { return a == addressOf(1) }), err
		}, OnError(func(err error) { w.t.Error(err) }))
		w.expect(6*time.Second, 2, list, late)
		w.expect(time.Minute, 1, excluded)
	})
}

func TestSlowNameIsLookedUpOnce(t *testing.T) {
	queries := testkit.SilenceDNS(t)
	inWorld(t, func(w *world) {
		w.follow(w.start(0), fixed("a.invalid."))
		time.Sleep(time.Millisecond)
		first := queries.Load()
		time.Sleep(900 * time.Millisecond) // less than any timeout in resolv.conf
		if first == 0 || queries.Load() != first {
			w.t.Errorf("%d queries at first, and then %d", first, queries.Load())
		}
	})
}

func TestSilentDNSPostponesReadinessExceptOfASeed(t *testing.T) {
	testkit.SilenceDNS(t)
	for _, source := range []Source{fixed("a.invalid."), DNS("a.invalid."), SRV("_a._tcp.invalid.")} {
		inWorld(t, func(w *world) {
			list, seed := w.start(0), w.start(1)
			w.follow(list, source)
			w.follow(seed, All(source, fixed(addressOf(1))))
			w.expectReady(10*time.Minute, list, "not joined")
			w.expectReady(0, seed, "")
			w.expectReady(10*time.Minute, list, "") // a round is as slow as resolv.conf makes it
		})
	}
}

// dialCounter counts the dials to addresses from addressOf(200) on.
type dialCounter struct {
	*memberlisttest.Transport
	dials *atomic.Int64
}

func (d dialCounter) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	if a.Addr > "10.1.1" {
		d.dials.Add(1)
	}
	return d.Transport.DialAddressTimeout(a, timeout)
}

func withDialCounter(dials *atomic.Int64) func(*memberlist.Config) {
	return func(c *memberlist.Config) {
		c.Transport = dialCounter{c.Transport.(*memberlisttest.Transport), dials}
	}
}

func TestSlowDialsAreBounded(t *testing.T) {
	inWorld(t, func(w *world) {
		var dials atomic.Int64
		w.silenceAddresses(addresses(200, 400))
		go w.start(0, withDialCounter(&dials)).Join(addresses(200, 400))
		time.Sleep(9 * time.Second)
		if dials.Load() != 64 {
			w.t.Errorf("%d dials at once", dials.Load())
		}
	})
}

func TestSlowDNSSendsNoCrowdToASeed(t *testing.T) {
	testkit.Long(t)
	testkit.SilenceDNS(t)
	for _, members := range []int{3, 33, 200} {
		inWorld(t, func(w *world) {
			var dials atomic.Int64
			var lists []*memberlist.Memberlist
			for i := range members {
				lists = append(lists, w.start(i, withDialCounter(&dials)))
				lists[i].Join(addresses(0, 1))
			}
			time.Sleep(5 * time.Second)
			seed := w.start(200)
			for _, list := range lists {
				w.follow(list, fixed("a.invalid", addressOf(200)))
			}
			w.expect(9*time.Second, members+1, seed)
			w.t.Logf("%d members: %d dials, %d joins", members, dials.Load(), w.joins.Load())
			if w.joins.Load() > 6*joiners {
				w.t.Error("too many joins")
			}
		})
	}
}

func TestSlowDNSAddsNoChecksOfAMissingSeed(t *testing.T) {
	testkit.SilenceDNS(t)
	inWorld(t, func(w *world) {
		var dials atomic.Int64
		list := w.start(0, withDialCounter(&dials))
		w.start(1).Join(addresses(0, 1))
		f := newFollower(list, nil)
		f.listed = []string{"a.invalid", addressOf(200)}
		for range 3 {
			f.wasMember, _ = f.lookUpListed(w.t.Context())
		}
		if dials.Load() != 1 {
			w.t.Errorf("%d checks, want one while the address is new", dials.Load())
		}
	})
}

func TestSlowSRVLookupsAreBounded(t *testing.T) {
	system := lookupSRV
	defer func() { lookupSRV = system }()
	var lookups atomic.Int64
	lookupSRV = func(ctx context.Context, _ string) ([]*net.SRV, error) {
		lookups.Add(1)
		<-ctx.Done()
		return nil, ctx.Err()
	}
	source, err := Parse(append(slices.Repeat([]string{"srv:a.invalid"}, 200), addressOf(1))...)
	if err != nil {
		t.Fatal(err)
	}
	inWorld(t, func(w *world) {
		list, seed := w.start(0), w.start(1)
		w.follow(list, source)
		w.expect(time.Second, 2, list, seed)
		if lookups.Load() != resolve.Parallel {
			w.t.Errorf("%d look-ups at once", lookups.Load())
		}
	})
}
