package memberlist

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

func TestJoinCountsAddressesAndReportsTheRest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		a, b, c := start(t, testConfig(&network, "a")), start(t, testConfig(&network, "b")), start(t, testConfig(&network, "c"))
		if n, err := a.Join(nil); n != 0 || err != nil {
			t.Errorf("Join(nil) = %d, %v", n, err)
		}
		if n, err := a.Join([]string{address(b), "/x", address(c), address(b), "127.0.0.1:999"}); n != 3 || err != nil {
			t.Errorf("Join = %d, %v", n, err)
		}
		n, err := a.Join([]string{"127.0.0.1:999", "", "/x"})
		want := "3 errors occurred:\n\t* failed to join 127.0.0.1:999: no route to {127.0.0.1:999 }\n\t* failed to resolve : missing host in address\n" +
			"\t* failed to resolve /x: empty node name provided\n\n"
		if n != 0 || fmt.Sprint(err) != want {
			t.Errorf("Join = %d, %v, want %s", n, err, want)
		}
	})
}

// R109: the error says which setting differs.
func TestJoinErrorsSayWhatDiffers(t *testing.T) {
	nothing := func(*Config) {}
	label := func(l string) func(c *Config) { return func(c *Config) { c.Label = l } }
	key := func(b byte) func(c *Config) { return func(c *Config) { c.SecretKey = testKey(b, 16) } }
	for _, test := range []struct {
		name             string
		listener, dialer func(c *Config)
		want             error
		text             string
	}{
		{"labels differ", label("blue"), label("green"), ErrLabelMismatch, "EOF: the other end closed the stream without an answer; most likely its label or its transport is a different one"},
		{"only the listener has a label", label("blue"), nothing, ErrLabelMismatch, "EOF"},
		{"only the dialer has a label", nothing, label("blue"), ErrLabelMismatch, "EOF"},
		{"only the listener encrypts", key(1), nothing, ErrEncryptionNotConfigured, "remote state is encrypted and encryption is not configured"},
		{"only the dialer encrypts", nothing, key(1), ErrNotEncrypted, "encryption is configured but remote state is not encrypted"},
		{"keys differ", key(1), key(2), ErrDecrypt, "no installed keys could decrypt the message"},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				err := joinMismatched(t, test.listener, test.dialer)
				if !errors.Is(err, test.want) || !strings.Contains(fmt.Sprint(err), test.text) {
					t.Errorf("%v, want %v with %q", err, test.want, test.text)
				}
			})
		})
	}
}

func TestVersionMismatchFailsTheJoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		version := func(v uint8) func(c *Config) {
			return func(c *Config) {
				c.DelegateProtocolMin, c.DelegateProtocolMax, c.DelegateProtocolVersion = v, v, v
			}
		}
		err := joinMismatched(t, version(1), version(2))
		if !strings.Contains(fmt.Sprint(err), "delegate protocol version") {
			t.Error(err)
		}
	})
}

// joinMismatched lets a node join another that is configured differently, and returns the
// error of Join.
func joinMismatched(t *testing.T, listener, dialer func(c *Config)) error {
	t.Helper()
	var network MockNetwork
	ca, cb := testConfig(&network, "a"), testConfig(&network, "b")
	listener(ca)
	dialer(cb)
	a, b := start(t, ca), start(t, cb)
	n, err := b.Join([]string{address(a)})
	if n != 0 || a.NumMembers() != 1 || b.NumMembers() != 1 {
		t.Errorf("Join = %d, %v; %d and %d members", n, err, a.NumMembers(), b.NumMembers())
	}
	return err
}

func TestMergeRefusalsAreReported(t *testing.T) {
	refuse := func(call string) error {
		if strings.HasPrefix(call, "NotifyMerge") {
			return errors.New("wrong cluster")
		}
		return nil
	}
	for _, test := range []struct {
		name           string
		remote, joiner func(call string) error
	}{
		{"by the remote (regression 39, ml#132)", refuse, nil},
		{"by the joiner", nil, refuse},
		{"by both", refuse, refuse},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var network MockNetwork
				da, db := &userDelegate{refuse: test.remote}, &userDelegate{refuse: test.joiner}
				ca, cb := testConfig(&network, "a"), testConfig(&network, "b")
				ca.Merge, cb.Merge = da, db
				a, b := start(t, ca), start(t, cb)
				n, err := b.Join([]string{address(a)})
				if n != 0 || !errors.Is(err, ErrMergeRejected) || !strings.Contains(err.Error(), "wrong cluster") {
					t.Errorf("Join = %d, %v", n, err)
				}
				var failed *JoinError
				if !errors.As(err, &failed) || len(failed.Failures) != 1 || failed.Failures[0].Address != a.LocalNode().Address() {
					t.Errorf("%#v", err)
				}
				if b.NumMembers() != 1 {
					t.Errorf("the joiner has members %v", b.Members())
				}
				if test.remote != nil {
					time.Sleep(time.Minute)
					if a.NumMembers() != 1 {
						t.Errorf("the remote has members %v", a.Members())
					}
				}
				// Each side asks its MergeDelegate, whatever the other side decides.
				for who, d := range map[string]*userDelegate{"remote": da, "joiner": db} {
					if calls := d.take(); len(calls) == 0 || !strings.HasPrefix(calls[0], "NotifyMerge") {
						t.Errorf("the %s was asked %q", who, calls)
					}
				}
			})
		})
	}
}

func TestConflictingNameDoesNotFailJoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		d := &userDelegate{}
		c := testConfig(&network, "seed")
		c.Conflict = d
		seed := start(t, c)
		one, two := start(t, testConfig(&network, "twin")), start(t, testConfig(&network, "twin"))
		join(t, one, seed)
		synctest.Wait() // because the seed answers before it merges
		join(t, two, seed)
		join(t, seed, seed)
		synctest.Wait()
		want := fmt.Sprintf("NotifyConflict %s %s", one.LocalNode().Address(), two.LocalNode().Address())
		if calls := d.take(); !slices.Contains(calls, want) {
			t.Errorf("%q", calls)
		}
	})
}

// With ConfirmNewcomers a node lists only members that have answered it.
func TestNewcomersAreConfirmed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		d := &userDelegate{}
		ca := testConfig(&network, "a")
		ca.ConfirmNewcomers, ca.Events = true, d
		a, b := start(t, ca), start(t, testConfig(&network, "b"))
		join(t, b, a)
		time.Sleep(time.Second)
		if find(a, "b") == nil || find(b, "a") == nil || a.NumMembers() != 2 {
			t.Errorf("a sees %v, b sees %v", a.Members(), b.Members())
		}
		deaf := start(t, testConfig(&network, "deaf"))
		at := deaf.LocalNode()
		deaf.Shutdown()
		ghost := wire.Alive{Incarnation: 1, Node: []byte("deaf"), Addr: at.Addr, Port: at.Port, Vsn: []byte{1, 5, 2, 0, 0, 0}}
		a.feed(alive(ghost))
		time.Sleep(time.Minute)
		if find(a, "deaf") != nil {
			t.Errorf("a member that never answered is listed: %v", a.Members())
		}
		calls := d.take()
		if want := "NotifyJoin b"; !slices.Contains(calls, want) {
			t.Errorf("events %q, want %q", calls, want)
		}
		for _, not := range []string{"NotifyJoin deaf", "NotifyLeave deaf"} {
			if slices.Contains(calls, not) {
				t.Errorf("events %q", calls)
			}
		}
	})
}

// R37 and R38 (ml#105, ml#291).
func TestJoinDoesNotWaitForDeadSeedsOneByOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		tap.dialed = func(_ Address, timeout time.Duration) (net.Conn, error) {
			select {
			case <-time.After(timeout):
			case <-tap.gone:
			}
			return nil, os.ErrDeadlineExceeded
		}
		m := start(t, c)
		var seeds []string
		for i := range 16 {
			seeds = append(seeds, fmt.Sprintf("10.0.0.%d", i))
		}
		began := time.Now()
		n, err := m.Join(seeds)
		if took := time.Since(began); n != 0 || took > 2*c.TCPTimeout {
			t.Errorf("Join = %d after %v", n, took)
		}
		var failed *JoinError
		if !errors.As(err, &failed) || len(failed.Failures) != 16 || !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatal(err)
		}
		for i, f := range failed.Failures {
			if want := fmt.Sprintf("10.0.0.%d:%d", i, c.BindPort); f.Address != want || f.Unresolved {
				t.Errorf("failure %d is about %s, want %s", i, f.Address, want)
			}
		}

		ctx, cancel := context.WithCancelCause(context.Background())
		cause := errors.New("changed my mind")
		time.AfterFunc(time.Second, func() { cancel(cause) })
		began = time.Now()
		n, err = m.JoinContext(ctx, seeds)
		if took := time.Since(began); n != 0 || took > time.Second || !errors.Is(err, cause) {
			t.Errorf("cancelled: Join = %d, %v after %v", n, err, took)
		}
	})
}

func TestJoinUntil(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		a, b := start(t, testConfig(&network, "a")), start(t, testConfig(&network, "b"))
		asked := 0
		err := a.JoinUntil(t.Context(), func(context.Context) ([]string, error) {
			switch asked++; asked {
			case 1:
				return nil, errors.New("the file is missing")
			case 2:
				return nil, nil
			case 3:
				return []string{"127.0.0.1:999"}, nil
			case 4:
				return []string{address(a)}, nil
			}
			return []string{address(b)}, nil
		})
		if err != nil || asked != 5 || find(a, "b") == nil {
			t.Errorf("%v after %d attempts; members %v", err, asked, a.Members())
		}
	})
}

// While nothing answers, JoinUntil asks less and less often. It ends when another node has
// joined this node, or when it cannot succeed any more.
func TestJoinUntilEnds(t *testing.T) {
	cause := errors.New("changed my mind")
	for _, test := range []struct {
		name string
		act  func(m, other *Memberlist, cancel context.CancelCauseFunc)
		want error // nil if JoinUntil succeeds
	}{
		{"another node joins", func(m, other *Memberlist, _ context.CancelCauseFunc) { other.Join([]string{address(m)}) }, nil},
		{"ctx ends", func(_, _ *Memberlist, cancel context.CancelCauseFunc) { cancel(cause) }, cause},
		{"Leave", func(m, _ *Memberlist, _ context.CancelCauseFunc) { m.Leave(time.Second) }, ErrLeft},
		{"Shutdown", func(m, _ *Memberlist, _ context.CancelCauseFunc) { m.Shutdown() }, ErrShutdown},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var network MockNetwork
				m, other := start(t, testConfig(&network, "a")), start(t, testConfig(&network, "b"))
				ctx, cancel := context.WithCancelCause(t.Context())
				defer cancel(nil)
				const after = time.Hour
				time.AfterFunc(after, func() { test.act(m, other, cancel) })
				began, asked, unknown := time.Now(), 0, errors.New("unknown")
				err := m.JoinUntil(ctx, func(context.Context) ([]string, error) {
					asked++
					return nil, unknown
				})
				if !errors.Is(err, test.want) || test.want == cause && !errors.Is(err, unknown) {
					t.Errorf("%v, want %v", err, test.want)
				}
				if took := time.Since(began); took < after || took > after+time.Second {
					t.Errorf("it took %v", took)
				}
				if asked < 80 || asked > 250 {
					t.Errorf("%d attempts in an hour", asked)
				}
			})
		})
	}
}

// R89 (am#5182, weave#1329).
func TestJoiningDeadPeersForDaysLeavesNothingBehind(t *testing.T) {
	testkit.Heavy(t)
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		c := testConfig(&network, "a")
		c.ProbeInterval, c.GossipInterval = 0, 0
		m := start(t, c)
		dead := network.NewTransport("dead")
		dead.Shutdown()
		before := testkit.Goroutines()
		for range 500 {
			if n, err := m.Join([]string{"dead/127.0.0.1:2", "127.0.0.1:77"}); n != 0 || err == nil {
				t.Fatal(n, err)
			}
			time.Sleep(time.Minute)
		}
		synctest.Wait()
		if after := testkit.Goroutines(); strings.Count(after, "goroutine ") > strings.Count(before, "goroutine ")+3 {
			t.Errorf("goroutines:\n%s", after)
		}
		members := len(m.table())
		m.mu.Lock()
		defer m.mu.Unlock()
		if len(m.waits) > 0 || members != 1 {
			t.Errorf("%d waits, %d members", len(m.waits), members)
		}
	})
}

func TestJoinIfLooksFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		a, b := start(t, testConfig(&network, "a")), start(t, testConfig(&network, "b"))
		join := func(name string) error {
			defer time.Sleep(time.Minute)
			return a.JoinIf(t.Context(), b.LocalNode().FullAddress(), func(members []*Node) bool { return members[0].Name == name })
		}
		if err := join("c"); !errors.Is(err, ErrMergeRejected) || a.NumMembers()+b.NumMembers() != 2 {
			t.Errorf("refused: %v; members %v and %v", err, a.Members(), b.Members())
		}
		if err := join("b"); err != nil || a.NumMembers()+b.NumMembers() != 4 {
			t.Errorf("accepted: %v; members %v and %v", err, a.Members(), b.Members())
		}
	})
}

// Members that have joined through v0.7.0 have different cluster ids, and gossip may have missed one of them.
func TestMergerIsLoggedOnlyWithoutACommonMember(t *testing.T) {
	// "b'" has the name of b, and another address.
	for table, want := range map[string]bool{"c d": true, "b' c": true, "a b c": false, "c d e a b": false, "c d b": false} {
		synctest.Test(t, func(t *testing.T) {
			var network MockNetwork
			var lines strings.Builder
			conf := testConfig(&network, "a")
			conf.Logger, conf.LogOutput = nil, &lines
			a, b := start(t, conf), start(t, testConfig(&network, "b"))
			b.Join([]string{address(a)})
			synctest.Wait()
			var remote remoteState
			for name := range strings.FieldsSeq(table) {
				state := wire.NodeState{Name: []byte(name[:1]), Addr: []byte{192, 0, 2, 1}, Port: 1}
				if m := map[string]*Memberlist{"a": a, "b": b}[name]; m != nil {
					state.Addr, state.Port = m.LocalNode().Addr, m.LocalNode().Port
				}
				remote.nodes = append(remote.nodes, encodedStates{state.Append(nil), 1})
			}
			a.reportMerger(&remote)
			if got := strings.Contains(lines.String(), "Two clusters are one now"); got != want {
				t.Errorf("table %s: logged: %v", table, got)
			}
		})
	}
}

// The seed may send user data to the newcomer before the newcomer has merged the seed's state. The data
// waits briefly, because Serf's ignoreOld needs that state first.
func TestUserDataWaitsBrieflyForTheFirstJoin(t *testing.T) {
	for delay, want := range map[time.Duration]int{50 * time.Millisecond: 0, time.Second: 2} {
		synctest.Test(t, func(t *testing.T) {
			network, user := new(MockNetwork), new(userDelegate)
			seedConf, conf := testConfig(network, "a"), testConfig(network, "b")
			seedUser := &userDelegate{state: []byte{1}}
			seedConf.Delegate, conf.Delegate, conf.Merge = seedUser, user, user
			seed, m := start(t, seedConf), start(t, conf)
			user.setOn(func(call string) {
				if strings.HasPrefix(call, "NotifyMerge") {
					seed.SendBestEffort(m.LocalNode(), []byte("old"))
					seedUser.state = []byte{2}
					seed.dialPushPull(nodeEndpoint(m.LocalNode()), false)
					time.Sleep(delay)
				}
			})
			join(t, m, seed)
			synctest.Wait()
			calls := slices.DeleteFunc(user.take(), func(call string) bool {
				return !strings.HasPrefix(call, "NotifyMsg") && !strings.HasPrefix(call, "MergeRemoteState")
			})
			if len(calls) != 3 || calls[want] != "MergeRemoteState 01" {
				t.Errorf("Join took %v: want its state at index %d of %q", delay, want, calls)
			}
		})
	}
}
