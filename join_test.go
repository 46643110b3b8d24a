package memberlist_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/memberlisttest"
)

// R37 and R38 (ml#105, ml#291).
func TestJoinDoesNotWaitForDeadSeedsOneByOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := nodetest.TapConfig("a")
		tap.Dialed = func(_ memberlist.Address, timeout time.Duration) (net.Conn, error) {
			select {
			case <-time.After(timeout):
			case <-tap.Gone:
			}
			return nil, os.ErrDeadlineExceeded
		}
		m := nodetest.Start(t, c)
		var seeds []string
		for i := range 16 {
			seeds = append(seeds, fmt.Sprintf("10.0.0.%d", i))
		}
		began := time.Now()
		n, err := m.Join(seeds)
		if took := time.Since(began); n != 0 || took > 2*c.TCPTimeout {
			t.Errorf("Join = %d after %v", n, took)
		}
		var failed *memberlist.JoinError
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

// seedNetwork returns a function that starts a node. The first one is at 10.0.0.1, the next at 10.0.0.2.
func seedNetwork(t *testing.T, out *hourLog) func(name string, merge memberlist.MergeDelegate) *memberlist.Memberlist {
	network := memberlisttest.New(memberlisttest.Options{})
	t.Cleanup(func() { network.Close() })
	return func(name string, merge memberlist.MergeDelegate) *memberlist.Memberlist {
		conf := memberlist.DefaultLANConfig()
		conf.Name, conf.Transport, conf.Logger, conf.Merge = name, network.Transport(name), log.New(out, "", 0), merge
		m, err := memberlist.Create(conf)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { m.Shutdown() })
		return m
	}
}

type refuser struct{ asked atomic.Int64 }

func (r *refuser) NotifyMerge([]*memberlist.Node) error {
	r.asked.Add(1)
	return errors.New("wrong datacenter")
}

// A refusal is the program's decision. It is final, and no port is to blame.
func TestRefusedJoinIsNotRepeatedOrBlamedOnThePort(t *testing.T) {
	for _, who := range []string{"seed", "joiner", "seed and joiner", "seed that starts later"} {
		synctest.Test(t, func(t *testing.T) {
			var out hourLog
			start, refusing := seedNetwork(t, &out), new(refuser)
			delegate := func(name string) memberlist.MergeDelegate {
				if strings.Contains(who, name) {
					return refusing
				}
				return nil
			}
			joiner, later := start("joiner", delegate("joiner")), strings.HasSuffix(who, "later")
			if later {
				joiner.Join([]string{"10.0.0.2"})
			}
			seed := start("seed", delegate("seed"))
			if !later {
				if _, err := joiner.Join([]string{"10.0.0.2"}); !errors.Is(err, memberlist.ErrMergeRejected) {
					t.Errorf("%s: %v", who, err)
				}
			}
			if who == "joiner" {
				seed.Shutdown() // it has merged the joiner, and would exchange tables with it
				start("seed", nil)
			}
			time.Sleep(2 * time.Minute)
			if asked, want := refusing.asked.Load(), int64(1+strings.Count(who, " and ")); asked != want {
				t.Errorf("%s: asked %d times, want %d", who, asked, want)
			}
			if text := joiner.Status().JoinError; strings.Count(text, "merge rejected") != 1 || !strings.Contains(text, "wrong datacenter") {
				t.Errorf(`%s: JoinError = %q, want "merge rejected" once, and the reason "wrong datacenter"`, who, text)
			}
			out.mu.Lock()
			defer out.mu.Unlock()
			all := strings.Join(out.lines, "\n")
			if strings.Contains(all, "TCP") {
				t.Errorf("%s: the log blames TCP for a refused join:\n%s", who, all)
			}
			if strings.Contains(all, "Refused the join from 10.0.0.1") != (who != "joiner") {
				t.Errorf("%s: the log must say \"Refused the join from 10.0.0.1\" exactly if the seed refuses:\n%s", who, all)
			}
		})
	}
}

func TestStatusSaysWhenNoSeedIsAMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := seedNetwork(t, new(hourLog))
		check := func(when string, want bool, nodes ...*memberlist.Memberlist) {
			t.Helper()
			for _, m := range nodes {
				if s := m.Status(); s.NoSeed != want || strings.HasSuffix(s.String(), "; no seed is a member") != want {
					t.Errorf("%s: NoSeed is %v: %v", when, s.NoSeed, s)
				}
			}
		}
		seed, a, b := start("seed", nil), start("a", nil), start("b", nil)
		check("without seeds", false, seed)
		for _, m := range []*memberlist.Memberlist{seed, a, b} {
			m.Join([]string{"10.0.0.1"})
			check("after Join", false, m)
		}
		time.Sleep(5 * time.Second)
		seed.Leave(time.Second)
		seed.Shutdown()
		time.Sleep(5 * time.Second)
		check("the seed has left", true, a, b)
		start("seed", nil)
		time.Sleep(30 * time.Second)
		check("the seed is back", false, a, b)
	})
}
