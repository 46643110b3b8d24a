package seeds

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
	"github.com/swimguard/memberlist/memberlisttest"
)

// world is a network in virtual time. Node i has the address addressOf(i).
type world struct {
	t       *testing.T
	network *memberlisttest.Network
	joins   atomic.Int64 // addresses that Follow has given to Join
}

func inWorld(t *testing.T, f func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, network: memberlisttest.New(memberlisttest.Options{Faults: memberlisttest.Faults{Latency: time.Millisecond}})}
		t.Cleanup(func() { w.network.Close() })
		f(w)
	})
}

func addressOf(i int) string { return fmt.Sprintf("10.1.%d.%d:7946", i/200, 1+i%200) }

func addresses(from, to int) (all []string) {
	for i := from; i < to; i++ {
		all = append(all, addressOf(i))
	}
	return all
}

func (w *world) start(i int, changes ...func(*memberlist.Config)) *memberlist.Memberlist {
	conf := memberlist.DefaultLANConfig()
	conf.Name, conf.LogOutput, conf.EnableCompression = fmt.Sprint("n", i), io.Discard, false
	transport, err := w.network.TransportAt(conf.Name, netip.MustParseAddrPort(addressOf(i)))
	if err != nil {
		w.t.Fatal(err)
	}
	conf.Transport = transport
	for _, change := range changes {
		change(conf)
	}
	list, err := memberlist.Create(conf)
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { list.Shutdown() })
	return list
}

func (w *world) follow(list *memberlist.Memberlist, source Source, options ...Option) {
	count := JoinWith(func(ctx context.Context, to []string) (int, error) {
		w.joins.Add(int64(len(to)))
		return list.JoinContext(ctx, to)
	})
	var done sync.WaitGroup
	done.Go(func() { Follow(w.t.Context(), list, source, append(options, count)...) })
	w.t.Cleanup(done.Wait)
}

func (w *world) expect(after time.Duration, members int, lists ...*memberlist.Memberlist) {
	w.t.Helper()
	time.Sleep(after)
	synctest.Wait()
	for _, list := range lists {
		if list.NumMembers() != members {
			w.t.Errorf("%v; want %d members", list.Status(), members)
		}
	}
}

// changing is a source whose answer a test sets.
type changing struct {
	mu    sync.Mutex
	found []string
	err   error
}

func (c *changing) set(found []string, err error) *changing {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.found, c.err = found, err
	return c
}

func (c *changing) source(context.Context) ([]string, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.found, c.err
}

func TestThreeGroupsBecomeOneCluster(t *testing.T) {
	testkit.Slow(t)
	inWorld(t, func(w *world) {
		var groups [3]changing
		var lists []*memberlist.Memberlist
		for i := range 30 {
			lists = append(lists, w.start(i))
			w.follow(lists[i], groups[i/10].set(addresses(i/10*10, i/10*10+10), nil).source)
		}
		w.expect(30*time.Second, 10, lists...)
		for i := range groups {
			groups[i].set(addresses(0, 30), nil)
		}
		w.expect(35*time.Second, 30, lists...)
	})
}

// The thousand members do not run, and nobody probes them: one stream has brought their records.
func TestListedMembersCauseNoJoin(t *testing.T) {
	inWorld(t, func(w *world) {
		const members = 1000
		list := w.start(0, func(c *memberlist.Config) { c.ProbeInterval, c.GossipInterval, c.PushPullInterval = 0, 0, 0 })
		w.addAbsent(list, members)
		var asked atomic.Int64
		w.follow(list, func(context.Context) ([]string, error) {
			asked.Add(1)
			return addresses(0, members), nil
		})
		w.expect(2*time.Minute, members, list)
		joins, n := w.joins.Load(), asked.Load()
		if joins != 0 {
			t.Errorf("%d joins, want 0 when all seeds are members", joins)
		}
		if n < 6 || n > 10 {
			t.Errorf("the source was asked %d times, want 6 to 10", n)
		}
		if list.Status().NoSeed {
			t.Errorf("NoSeed = true, want false; status: %v", list.Status())
		}
	})
}

// addAbsent lets list join a seed that answers with a table of members 1 to n-1.
func (w *world) addAbsent(list *memberlist.Memberlist, n int) {
	seed, err := w.network.TransportAt("n1", netip.MustParseAddrPort(addressOf(1)))
	if err != nil {
		w.t.Fatal(err)
	}
	table := wire.PushPullHeader{Nodes: n - 1, Join: true}.Append(nil)
	for i := 1; i < n; i++ {
		at := netip.MustParseAddrPort(addressOf(i))
		table = wire.NodeState{Name: fmt.Append(nil, "n", i), Addr: at.Addr().AsSlice(), Port: at.Port(), Incarnation: 1, Vsn: []byte{1, 5, 2, 0, 0, 0}}.Append(table)
	}
	go func() {
		conn := <-seed.StreamCh()
		defer conn.Close()
		go conn.Write(table)
		io.Copy(io.Discard, conn)
	}()
	if _, err := list.Join(addresses(1, 2)); err != nil {
		w.t.Fatal(err)
	}
}

func TestAFailingSourceRemovesNothing(t *testing.T) {
	down := errors.New("the API is down")
	for _, test := range []struct {
		found   []string
		err     error
		members int
	}{{nil, down, 2}, {addresses(2, 3), down, 2}, {addresses(2, 3), nil, 1}, {nil, nil, 1}} {
		inWorld(t, func(w *world) {
			var reported atomic.Bool
			list, c := w.start(0), new(changing).set(addresses(1, 2), nil)
			w.follow(list, c.source, OnError(func(err error) { reported.CompareAndSwap(false, err == down) }))
			time.Sleep(time.Minute)
			c.set(test.found, test.err)
			time.Sleep(time.Minute)
			w.start(1)
			w.expect(30*time.Second, test.members, list)
			if reported.Load() != (test.err != nil) {
				t.Errorf("after %v, %v: reported is %v", test.found, test.err, reported.Load())
			}
		})
	}
}

func TestFollowMergesWhateverItNamesButForALabel(t *testing.T) {
	for label, members := range map[string]int{"": 4, "other": 2} {
		inWorld(t, func(w *world) {
			seed, a, b := w.start(0), w.start(1), w.start(2)
			for _, list := range []*memberlist.Memberlist{a, b} {
				w.follow(list, new(changing).set(addresses(0, 1), nil).source)
			}
			w.expect(5*time.Second, 3, a, b)
			seed.Leave(time.Second)
			seed.Shutdown()
			w.expect(time.Minute, 2, a, b)
			if !a.Status().NoSeed {
				t.Errorf("without its seed: %v", a.Status())
			}
			other := func(c *memberlist.Config) { c.Name, c.Label = "other "+c.Name, label }
			w.start(0, other)
			w.start(3, other).Join(addresses(0, 1))
			w.expect(30*time.Second, members, a, b)
			if a.Status().NoSeed != (members == 2) {
				t.Errorf("label %q: %v", label, a.Status())
			}
		})
	}
}

// A seed that advertises another address than the listed one is joined once.
func TestAMemberBehindAnotherAddressIsNotJoinedAgain(t *testing.T) {
	inWorld(t, func(w *world) {
		w.start(0)
		list := w.start(1, func(c *memberlist.Config) { c.Transport = translated{c.Transport.(*memberlisttest.Transport)} })
		w.follow(list, new(changing).set(addresses(9, 10), nil).source)
		w.expect(2*time.Minute, 2, list)
		if w.joins.Load() != 1 || list.Status().NoSeed {
			t.Errorf("%d joins: %v", w.joins.Load(), list.Status())
		}
	})
}

// translated sends all streams to node 0.
type translated struct{ *memberlisttest.Transport }

func (t translated) DialAddressTimeout(_ memberlist.Address, timeout time.Duration) (net.Conn, error) {
	return t.Transport.DialAddressTimeout(memberlist.Address{Addr: addressOf(0)}, timeout)
}

func TestOneRunningSeedAmongManyIsFound(t *testing.T) {
	inWorld(t, func(w *world) {
		w.start(0)
		list := w.start(1)
		w.follow(list, new(changing).set(slices.Delete(addresses(0, 41), 1, 2), nil).source)
		w.expect(10*time.Second, 2, list)
	})
}

func TestFollowEnds(t *testing.T) {
	stopped := errors.New("stopped")
	for _, want := range []error{stopped, memberlist.ErrLeft, memberlist.ErrShutdown} {
		inWorld(t, func(w *world) {
			list := w.start(0)
			ctx, cancel := context.WithCancelCause(context.Background())
			defer cancel(nil)
			time.AfterFunc(time.Minute, map[error]func(){
				stopped:                func() { cancel(stopped) },
				memberlist.ErrLeft:     func() { list.Leave(time.Second) },
				memberlist.ErrShutdown: func() { list.Shutdown() },
			}[want])
			if err := Follow(ctx, list, All()); !errors.Is(err, want) {
				t.Errorf("got %v, want %v", err, want)
			}
		})
	}
}

func TestASourceThatHangsIsAskedAgain(t *testing.T) {
	inWorld(t, func(w *world) {
		w.start(1)
		list, calls := w.start(0), 0
		w.follow(list, func(ctx context.Context) ([]string, error) {
			calls++
			if calls == 1 {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			return addresses(1, 2), nil
		})
		w.expect(70*time.Second, 2, list)
	})
}

// The seed has joined this node, so only Follow knows its address.
func TestOneFailingSourceOfSeveralRemovesNothing(t *testing.T) {
	inWorld(t, func(w *world) {
		seed, list := w.start(0), w.start(1)
		seed.Join(addresses(1, 2))
		w.start(2).Join(addresses(1, 2))
		api := new(changing).set(addresses(0, 1), nil)
		w.follow(list, All(api.source, new(changing).set(addresses(2, 3), nil).source))
		w.expect(time.Second, 3, list)
		api.set(nil, errors.New("the API is down"))
		time.Sleep(30 * time.Second)
		seed.Leave(time.Second)
		seed.Shutdown()
		w.expect(time.Minute, 2, list)
		w.start(0)
		w.expect(30*time.Second, 3, list)
	})
}

func TestAddressesOfAHostNameOutlastAFailedLookUp(t *testing.T) {
	inWorld(t, func(w *world) {
		f := &follower{list: w.start(0), listed: []string{"seed.example"}}
		for _, tt := range []struct {
			found string
			kept  bool
		}{{addressOf(1), true}, {"seed.example", true}, {addressOf(2), false}} {
			f.remember(map[string]bool{tt.found: false})
			if _, kept := f.known[addressOf(1)]; kept != tt.kept {
				t.Errorf("the look-up gives %s: kept %v", tt.found, kept)
			}
		}
	})
}

func TestSourceThatKeepsFailingIsAProblem(t *testing.T) {
	inWorld(t, func(w *world) {
		list, source := w.start(0), new(changing).set(nil, errors.New("access denied"))
		w.follow(list, source.source)
		expect := func(after time.Duration, want string) {
			t.Helper()
			time.Sleep(after)
			if got := list.Status().ProblemLines; got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}
		expect(30*time.Second, "")
		expect(15*time.Second, "join-failed: its source of seeds keeps failing: access denied\n")
		w.start(1).Join(addresses(0, 1))
		expect(time.Minute, "")
		expect(10*time.Minute, "no-seed: its source of seeds keeps failing: access denied\n")
		source.set(addresses(0, 2), nil)
		expect(20*time.Second, "")
	})
}
