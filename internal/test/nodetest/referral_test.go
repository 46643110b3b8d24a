package nodetest

import (
	"bytes"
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

// busySeed is a seed with more than 1,000 members. Only one has been a member long enough to take referrals.
type busySeed struct {
	t            *testing.T
	network      memberlist.MockNetwork
	seed, member *memberlist.Memberlist
	users        [2]UserDelegate
	newcomers    int
	selection    memberlist.NodeSelectionDelegate // of the next newcomers
}

func newBusySeed(t *testing.T) *busySeed {
	w := &busySeed{t: t}
	nodes := group(t, &w.network, 2, func(i int, c *memberlist.Config) {
		Quiet(c)
		w.users[i].State = []byte{byte(i)}
		c.ProbeInterval, c.Delegate, c.Merge = time.Minute, &w.users[i], &w.users[i]
	})
	w.seed, w.member = nodes[0], nodes[1]
	time.Sleep(time.Minute)
	for i := range 1000 {
		Tell(w.seed, CrowdMember(i, 1))
		Tell(w.member, CrowdMember(i, 1))
	}
	return w
}

// join starts a newcomer. It returns the calls of the newcomer's delegates and of the seed's, and the newcomer's log.
func (w *busySeed) join() (own, seeds []string, log string) {
	w.t.Helper()
	w.newcomers++
	c, user, lines := MockConfig(&w.network, fmt.Sprint("new-", w.newcomers)), &UserDelegate{State: []byte{9}}, new(LogLines)
	Quiet(c)
	c.Delegate, c.Merge, c.Logger, c.LogOutput = user, user, nil, lines
	c.NodeSelection = w.selection
	w.users[0].Take()
	m := Start(w.t, c)
	Join(w.t, m, w.seed)
	if seed := Find(m, w.seed.LocalNode().Name); m.NumMembers() < 1003 || seed == nil || !bytes.Equal(seed.Meta, w.seed.LocalNode().Meta) {
		w.t.Errorf("%s has %d members, and the seed as %#v", m.LocalNode().Name, m.NumMembers(), seed)
	}
	if synctest.Wait(); Find(w.seed, m.LocalNode().Name) == nil || Find(w.member, m.LocalNode().Name) != nil {
		w.t.Errorf("%s has not joined the seed, or has joined the member", m.LocalNode().Name)
	}
	return user.Take(), w.users[0].Take(), lines.Text()
}

func TestBusySeedRefersNewcomers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newBusySeed(t)
		for i, want := range []int{1002, 1003, 1004, 1005, 1006, 1002, 1002, 1009, 1002} { // 1002 is the member's table too
			if i == 7 {
				time.Sleep(time.Second)
			}
			own, seeds, _ := w.join()
			if !slices.Equal(own, []string{"LocalState true", fmt.Sprint("NotifyMerge ", want), "MergeRemoteState 00"}) ||
				!slices.Equal(seeds, []string{"LocalState true", "NotifyMerge 1", "MergeRemoteState 09"}) {
				t.Errorf("newcomer %d: %q, seed: %q", i, own, seeds)
			}
		}
	})
}

// The seed sends a message to a newcomer while the newcomer waits for the table. A slow delegate of the
// newcomer delays the message no longer than it does without a referral.
func TestUserDataWaitsForAReferral(t *testing.T) {
	for merging, want := range map[time.Duration][]string{
		50 * time.Millisecond: {"MergeRemoteState", "NotifyMsg"},
		time.Second:           {"NotifyMsg", "MergeRemoteState"},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newBusySeed(t)
			for range 5 {
				w.join()
			}
			c, user := MockConfig(&w.network, "slow"), new(UserDelegate)
			Quiet(c)
			c.Delegate, c.Merge = user, user
			m := Start(t, c)
			w.users[1].SetOn(func(string) { // LocalState
				w.seed.SendBestEffort(m.LocalNode(), []byte("old"))
				time.Sleep(2 * time.Second)
			})
			user.SetOn(func(call string) {
				if call == "NotifyMerge 1002" {
					time.Sleep(merging)
				}
			})
			Join(t, m, w.seed)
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
			if dialed = append(dialed, to.Addr); len(dialed) == 1 {
				return AnswerWith(referral)(to, timeout)
			}
			return AnswerWith(table)(to, timeout)
		}
		if _, err := Start(t, conf).Join([]string{"10.0.0.1:1"}); err != nil || !slices.Equal(dialed, []string{"10.0.0.1:1", "10.0.0.1:1"}) {
			t.Errorf("%v, dialed %v", err, dialed)
		}
	})
}
