package memberlist_test

import (
	"context"
	"errors"
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

// seed matches which seed was tried last, which differs from run to run.
var seed = regexp.MustCompile(`join 10\.0\.0\.[12]:`)

// Status names the fault in these situations of situations_test.go.
func TestStatusNamesWhatIsWrong(t *testing.T) {
	for title, want := range map[string]string{
		"The node has another key":            "web-4 at 10.0.0.4:7946: alone, healthy; failed to join 10.0.0.N: no installed keys could decrypt the message",
		"The node has another label":          "web-4 at 10.0.0.4:7946: alone, healthy; failed to join 10.0.0.N: EOF: the other end closed",
		"The node advertises a wrong address": "web-4 at 192.0.2.1:7946: 4 members, healthy; others may not reach it at this address",
		"The name is taken":                   "web-3 at 10.0.0.4:7946: 3 members, healthy; its name belongs to the node at 10.0.0.3:7946",
		"A callback blocks":                   "web-4 at 10.0.0.4:7946: 4 members, healthy; NotifyJoin about web-5 has been running for 2m",
	} {
		i := slices.IndexFunc(situations, func(s situation) bool { return s.title == title })
		synctest.Test(t, func(t *testing.T) {
			h := newHour(t)
			defer h.end()
			situations[i].run(h)
			time.Sleep(2 * time.Minute)
			got := h.members[3].Status()
			if text := seed.ReplaceAllString(got.String(), "join 10.0.0.N:"); !strings.HasPrefix(text, want) {
				t.Errorf("%s:\ngot  %s\nwant %s", title, got, want)
			}
			if got := h.members[0].Status(); got.Alone || got.JoinError != "" || got.Blocked != "" || got.NameTakenBy != "" || got.Doubtful {
				t.Errorf("%s: a healthy member: %+v", title, got)
			}
		})
	}
}

// Join with the node's own address succeeds, as in the incumbent, but the status says that the node is alone.
func TestStatusOfNodeThatJoinedItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHour(t)
		defer h.end()
		h.network.Partition([]string{"web-4"})
		m := h.start("web-4", nil)
		if n, err := m.Join([]string{m.LocalNode().Address()}); n != 1 || err != nil {
			t.Fatal(n, err)
		}
		if got, want := m.Status().String(), "web-4 at 10.0.0.4:7946: alone, healthy; joining has found no other member"; got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
		// Once another member has joined the node, the status no longer shows the earlier failure.
		h.network.Heal()
		if _, err := h.members[0].Join([]string{m.LocalNode().Address()}); err != nil {
			t.Fatal(err)
		}
		if got, want := m.Status().String(), "web-4 at 10.0.0.4:7946: 4 members, healthy"; got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	})
}

// A seed may be another address of the node itself, such as 127.0.1.1 for its host name.
func TestStatusOfNodeThatJoinedItselfAtAnotherAddress(t *testing.T) {
	conf := memberlist.DefaultLANConfig()
	conf.Name, conf.BindAddr, conf.BindPort, conf.AdvertiseAddr = "a", "127.0.0.1", 0, "192.0.2.1"
	conf.LogOutput = io.Discard
	m, err := memberlist.Create(conf)
	if err != nil {
		t.Fatal(err)
	}
	defer m.Shutdown()
	if n, err := m.Join([]string{"127.0.0.1"}); n != 1 || err != nil {
		t.Fatal(n, err)
	}
	if got, want := m.Status().JoinError, "joining has found no other member"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// JoinError is empty for the first node of a cluster, which has no address to join. It is also empty for a node
// that is alone again, because its old failure is not the cause.
func TestStatusHasNoJoinErrorWithoutAPresentFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memberlisttest.New(memberlisttest.Options{})
		defer network.Close()
		start := func(name string) *memberlist.Memberlist {
			conf := memberlist.DefaultLANConfig()
			conf.Name, conf.Transport, conf.LogOutput = name, network.Transport(name), io.Discard
			m, err := memberlist.Create(conf)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { m.Shutdown() })
			return m
		}
		first, second := start("first"), start("second")
		if n, err := first.Join(nil); n != 0 || err != nil || first.Status().JoinError != "" {
			t.Errorf("Join without an address returned %d, %v: %v", n, err, first.Status())
		}
		addr := []string{first.LocalNode().Address()}
		if first.Join(addr); first.Status().JoinError == "" {
			t.Fatalf("after it has joined only itself: %v", first.Status())
		}
		if _, err := second.Join(addr); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		if err := second.Leave(time.Minute); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		if got := first.Status(); !got.Alone || got.JoinError != "" {
			t.Errorf("after another member has come and gone: %v", got)
		}
	})
}

func TestStatusSaysWhyJoinUntilGoesOn(t *testing.T) {
	for _, test := range []struct {
		err  error
		want string
	}{
		{errors.New("the cloud API is down"), "the cloud API is down"},
		{nil, "joining has found no other member"}, // there was no address
	} {
		synctest.Test(t, func(t *testing.T) {
			network := memberlisttest.New(memberlisttest.Options{})
			defer network.Close()
			var out hourLog
			conf := memberlist.DefaultLANConfig()
			conf.Transport, conf.LogOutput = network.Transport("a"), &out
			m, err := memberlist.Create(conf)
			if err != nil {
				t.Fatal(err)
			}
			defer m.Shutdown()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			err = m.JoinUntil(ctx, func(context.Context) ([]string, error) { return nil, test.err })
			if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), test.want) {
				t.Errorf("JoinUntil returned %v, want also %s", err, test.want)
			}
			if got := m.Status().JoinError; got != test.want {
				t.Errorf("Status has %q, want %q", got, test.want)
			}
			if test.err != nil && !strings.Contains(strings.Join(out.lines, "\n"), "The function given to JoinUntil failed: "+test.want) {
				t.Errorf("the log does not say why: %q", out.lines)
			}
		})
	}
}

func TestStatusOfNodeThatIsNotMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHour(t)
		defer h.end()
		refused := h.start("web-4", func(c *memberlist.Config) { c.CIDRsAllowed, _ = memberlist.ParseCIDRs([]string{"192.0.2.0/24"}) })
		if got, want := refused.Status().NotMember, "this node was refused as a member"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		m := h.members[0]
		if got := m.Status().NotMember; got != "" {
			t.Errorf("a member: %q", got)
		}
		m.Leave(time.Minute)
		if got, want := m.Status().NotMember, "this node has left the cluster"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
