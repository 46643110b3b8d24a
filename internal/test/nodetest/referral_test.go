package nodetest

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/wire"
)

func TestBusySeedRefersJoiningNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := NewBusySeed(t)
		for i, want := range []int{1002, 1003, 1004, 1005, 1006, 1002, 1002, 1009, 1002} { // 1002 is the member's table too
			if i == 7 {
				time.Sleep(time.Second)
			}
			own, seeds, _ := w.Join()
			if !slices.Equal(own, []string{"LocalState true", fmt.Sprint("NotifyMerge ", want), "MergeRemoteState 00"}) ||
				!slices.Equal(seeds, []string{"LocalState true", "NotifyMerge 1", "MergeRemoteState 09"}) {
				t.Errorf("new member %d: %q, seed: %q", i, own, seeds)
			}
		}
	})
}

type beforeDial struct {
	*memberlist.MockTransport
	hook func(memberlist.Address)
}

func (t beforeDial) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	t.hook(a)
	return t.MockTransport.DialAddressTimeout(a, timeout)
}

// The seed sends a message to a new member while the new member waits for the table. A slow
// delegate of the new member delays the message no longer than it does without a referral.
func TestUserDataWaitsForAReferral(t *testing.T) {
	for merging, want := range map[time.Duration][]string{
		50 * time.Millisecond: {"MergeRemoteState", "NotifyMsg"},
		time.Second:           {"NotifyMsg", "MergeRemoteState"},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := NewBusySeed(t)
			for range 5 {
				w.Join()
			}
			c, user := MockConfig(&w.network, "slow"), new(UserDelegate)
			Quiet(c)
			c.Delegate, c.Merge = user, user
			var m *memberlist.Memberlist
			c.Transport = beforeDial{c.Transport.(*memberlist.MockTransport), func(a memberlist.Address) {
				if a.Name == w.Member.LocalNode().Name {
					w.Seed.SendBestEffort(m.LocalNode(), []byte("old"))
					time.Sleep(2 * time.Second)
				}
			}}
			m = Start(t, c)
			user.SetOn(func(call string) {
				if call == "NotifyMerge 1002" {
					time.Sleep(merging)
				}
			})
			Join(t, m, w.Seed)
			synctest.Wait()
			var got []string
			for _, call := range user.Take() {
				if method, _, _ := strings.Cut(call, " "); slices.Contains(want, method) {
					got = append(got, method)
				}
			}
			if !slices.Equal(got, want) {
				t.Errorf("NotifyMerge takes %v: %q, want %q", merging, got, want)
			}
		})
	}
}

func TestReferralKeepsToCIDRsAllowed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		seed, outside := StateOf(CrowdMember(1, 1)), StateOf(CrowdMember(256, 1))
		sync := (&wire.Sync{Kind: wire.SyncReferral, Members: 2}).Append(nil)
		referral := outside.Append(seed.Append(wire.PushPullHeader{Nodes: 2, Join: true, Sync: sync}.Append(nil)))
		table := seed.Append(wire.PushPullHeader{Nodes: 1, Join: true}.Append(nil))
		conf, tap := TapConfig("self")
		conf.CIDRsAllowed = []net.IPNet{{IP: net.IP{10, 0, 0, 0}, Mask: net.CIDRMask(24, 32)}, {IP: tap.addr.IP, Mask: net.CIDRMask(32, 32)}}
		var dialed []string
		tap.Dialed = func(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
			dialed = append(dialed, to.Addr)
			if len(dialed) == 1 {
				return AnswerWith(referral)(to, timeout)
			}
			return AnswerWith(table)(to, timeout)
		}
		if _, err := Start(t, conf).Join([]string{"10.0.0.1:1"}); err != nil || !slices.Equal(dialed, []string{"10.0.0.1:1", "10.0.0.1:1"}) {
			t.Errorf("%v, dialed %v", err, dialed)
		}
	})
}
