package nodetest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/layer"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

func TestJoinCountsAddressesAndReportsTheRest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network memberlist.MockNetwork
		a, b, c := Start(t, MockConfig(&network, "a")), Start(t, MockConfig(&network, "b")), Start(t, MockConfig(&network, "c"))
		if n, err := a.Join(nil); n != 0 || err != nil {
			t.Errorf("Join(nil) = %d, %v", n, err)
		}
		if n, err := a.Join([]string{Address(b), "/x", Address(c), Address(b), "127.0.0.1:999"}); n != 3 || err != nil {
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
	nothing := func(*memberlist.Config) {}
	label := func(l string) func(c *memberlist.Config) { return func(c *memberlist.Config) { c.Label = l } }
	key := func(b byte) func(c *memberlist.Config) {
		return func(c *memberlist.Config) { c.SecretKey = FilledKey(b, 16) }
	}
	for _, test := range []struct {
		name             string
		listener, dialer func(c *memberlist.Config)
		want             error
		text             string
	}{
		{"labels differ", label("blue"), label("green"), memberlist.ErrLabelMismatch, "EOF: the other end closed the stream without an answer; most likely its label or its transport is a different one"},
		{"only the listener has a label", label("blue"), nothing, memberlist.ErrLabelMismatch, "EOF"},
		{"only the dialer has a label", nothing, label("blue"), memberlist.ErrLabelMismatch, "EOF"},
		{"only the listener encrypts", key(1), nothing, memberlist.ErrEncryptionNotConfigured, "remote state is encrypted and encryption is not configured"},
		{"only the dialer encrypts", nothing, key(1), memberlist.ErrNotEncrypted, "encryption is configured but remote state is not encrypted"},
		{"keys differ", key(1), key(2), memberlist.ErrDecrypt, "no installed keys could decrypt the message"},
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
		version := func(v uint8) func(c *memberlist.Config) {
			return func(c *memberlist.Config) {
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
func joinMismatched(t *testing.T, listener, dialer func(c *memberlist.Config)) error {
	t.Helper()
	var network memberlist.MockNetwork
	ca, cb := MockConfig(&network, "a"), MockConfig(&network, "b")
	listener(ca)
	dialer(cb)
	a, b := Start(t, ca), Start(t, cb)
	n, err := b.Join([]string{Address(a)})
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
				var network memberlist.MockNetwork
				da, db := &UserDelegate{Refuse: test.remote}, &UserDelegate{Refuse: test.joiner}
				ca, cb := MockConfig(&network, "a"), MockConfig(&network, "b")
				ca.Merge, cb.Merge = da, db
				a, b := Start(t, ca), Start(t, cb)
				n, err := b.Join([]string{Address(a)})
				if n != 0 || !errors.Is(err, memberlist.ErrMergeRejected) || !strings.Contains(err.Error(), "wrong cluster") {
					t.Errorf("Join = %d, %v", n, err)
				}
				var failed *memberlist.JoinError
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
				for who, d := range map[string]*UserDelegate{"remote": da, "joiner": db} {
					if calls := d.Take(); len(calls) == 0 || !strings.HasPrefix(calls[0], "NotifyMerge") {
						t.Errorf("the %s was asked %q", who, calls)
					}
				}
			})
		})
	}
}

func TestConflictingNameDoesNotFailJoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network memberlist.MockNetwork
		d := &UserDelegate{}
		c := MockConfig(&network, "seed")
		c.Conflict = d
		seed := Start(t, c)
		one, two := Start(t, MockConfig(&network, "twin")), Start(t, MockConfig(&network, "twin"))
		Join(t, one, seed)
		synctest.Wait() // because the seed answers before it merges
		Join(t, two, seed)
		Join(t, seed, seed)
		synctest.Wait()
		want := fmt.Sprintf("NotifyConflict %s %s", one.LocalNode().Address(), two.LocalNode().Address())
		if calls := d.Take(); !slices.Contains(calls, want) {
			t.Errorf("delegate calls = %q, want %q among them", calls, want)
		}
	})
}

// With ConfirmNewcomers a node lists only members that have answered it.
func TestNewcomersAreConfirmed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network memberlist.MockNetwork
		d := &UserDelegate{}
		ca := MockConfig(&network, "a")
		ca.ConfirmNewcomers, ca.Events = true, d
		a, b := Start(t, ca), Start(t, MockConfig(&network, "b"))
		Join(t, b, a)
		time.Sleep(time.Second)
		if Find(a, "b") == nil || Find(b, "a") == nil || a.NumMembers() != 2 {
			t.Errorf("a sees %v, b sees %v", a.Members(), b.Members())
		}
		isolated := Start(t, MockConfig(&network, "isolated"))
		at := isolated.LocalNode()
		isolated.Shutdown()
		ghost := wire.Alive{Incarnation: 1, Node: []byte("isolated"), Addr: at.Addr, Port: at.Port, Vsn: []byte{1, 5, 2, 0, 0, 0}}
		Tell(a, ghost)
		time.Sleep(time.Minute)
		if Find(a, "isolated") != nil {
			t.Errorf("a member that never answered is listed: %v", a.Members())
		}
		calls := d.Take()
		if want := "NotifyJoin b"; !slices.Contains(calls, want) {
			t.Errorf("events %q, want %q", calls, want)
		}
		for _, not := range []string{"NotifyJoin isolated", "NotifyLeave isolated"} {
			if slices.Contains(calls, not) {
				t.Errorf("events %q", calls)
			}
		}
	})
}

func TestJoinUntil(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network memberlist.MockNetwork
		a, b := Start(t, MockConfig(&network, "a")), Start(t, MockConfig(&network, "b"))
		asked := 0
		err := a.JoinUntil(t.Context(), func(context.Context) ([]string, error) {
			asked++
			switch asked {
			case 1:
				return nil, errors.New("the file is missing")
			case 2:
				return nil, nil
			case 3:
				return []string{"127.0.0.1:999"}, nil
			case 4:
				return []string{Address(a)}, nil
			}
			return []string{Address(b)}, nil
		})
		if err != nil || asked != 5 || Find(a, "b") == nil {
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
		act  func(m, other *memberlist.Memberlist, cancel context.CancelCauseFunc)
		want error // nil if JoinUntil succeeds
	}{
		{"another node joins", func(m, other *memberlist.Memberlist, _ context.CancelCauseFunc) { other.Join([]string{Address(m)}) }, nil},
		{"ctx ends", func(_, _ *memberlist.Memberlist, cancel context.CancelCauseFunc) { cancel(cause) }, cause},
		{"Leave", func(m, _ *memberlist.Memberlist, _ context.CancelCauseFunc) { m.Leave(time.Second) }, memberlist.ErrLeft},
		{"Shutdown", func(m, _ *memberlist.Memberlist, _ context.CancelCauseFunc) { m.Shutdown() }, memberlist.ErrShutdown},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var network memberlist.MockNetwork
				m, other := Start(t, MockConfig(&network, "a")), Start(t, MockConfig(&network, "b"))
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

func TestJoinIfLooksFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network memberlist.MockNetwork
		a, b := Start(t, MockConfig(&network, "a")), Start(t, MockConfig(&network, "b"))
		join := func(name string) error {
			defer time.Sleep(time.Minute)
			return layer.Of(a).JoinIf(t.Context(), b.LocalNode().Address(), "b", func(members []*swim.Node) bool { return members[0].Name == name })
		}
		if err := join("c"); !errors.Is(err, memberlist.ErrMergeRejected) || a.NumMembers()+b.NumMembers() != 2 {
			t.Errorf("refused: %v; members %v and %v", err, a.Members(), b.Members())
		}
		if err := join("b"); err != nil || a.NumMembers()+b.NumMembers() != 4 {
			t.Errorf("accepted: %v; members %v and %v", err, a.Members(), b.Members())
		}
	})
}
