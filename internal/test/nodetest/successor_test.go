package nodetest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
	"github.com/swimguard/memberlist/memberlisttest"
)

// A program that keeps its peers by address loses a new member if the leave event of the former
// member at that address comes after the new one's join event.

func leaveOf(name string, incarnation uint32) wire.Dead {
	return wire.Dead{Incarnation: incarnation, Node: []byte(name), From: []byte(name)}
}

func TestLeaveComesBeforeTheJoinAtItsAddress(t *testing.T) {
	const host = 9
	successor := *testkit.Alive("new", 2, host)
	for _, test := range []struct {
		name     string
		knownAt  byte // the host on which the successor's name has left before, or 0
		pushPull bool
	}{
		{name: "new name"},
		{name: "name known at this address", knownAt: host},
		{name: "name known at another address", knownAt: host + 1},
		{name: "push/pull", pushPull: true},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, _ := TapConfig("a")
				program := new(UserDelegate)
				c.Events = program
				m := Start(t, c)
				Befriend(m)
				if test.knownAt != 0 {
					Tell(m, testkit.Alive("new", 1, test.knownAt), leaveOf("new", 1))
					time.Sleep(5 * time.Second)
				}
				Tell(m, testkit.Alive("old", 1, host), testkit.Alive("elsewhere", 1, host+2))
				program.Take()
				subscribed := Follow(t.Context(), m)

				Tell(m, leaveOf("elsewhere", 1), leaveOf("old", 1))
				if test.pushPull {
					MergeTable(t, m, false, false, successor)
				} else {
					Tell(m, successor)
				}
				time.Sleep(5 * time.Second)
				synctest.Wait()

				want := []string{"NotifyLeave old", "NotifyJoin new", "NotifyLeave elsewhere"}
				if got := program.Take(); !slices.Equal(got, want) {
					t.Errorf("the callbacks are %q, want %q", got, want)
				}
				if got := strings.Join(*subscribed, " "); !strings.HasSuffix(got, "-old +new -elsewhere") {
					t.Errorf("the subscription has %q, want it to end with -old +new -elsewhere", got)
				}
			})
		})
	}
}

func TestJoinAtItsAddressRemovesNoMemberWithAnIdentity(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		seed := byte(0)
		c := memberlisttest.NewCluster(t, 3, func(conf *memberlist.Config) {
			seed++
			conf.Identity = &memberlist.Identity{Key: OwnKey(seed)}
		})
		time.Sleep(time.Minute)
		observer := c.Members()[0]
		target := c.Members()[1].LocalNode()
		subscribed := Follow(t.Context(), observer)
		forged := wire.Alive{Incarnation: 1, Node: []byte("forged"), Addr: target.Addr, Port: target.Port, Vsn: Friend.Vsn}
		leave := leaveOf(target.Name, IncarnationInTable(observer, target.Name))
		Feed(observer, &swim.Message{Type: wire.TypeDead, Dead: leave}, Alive(forged))
		time.Sleep(3 * time.Second)
		synctest.Wait()
		if got := fmt.Sprint(*subscribed); !strings.Contains(got, "+forged") || strings.Contains(got, "-"+target.Name) {
			t.Errorf("the subscription has %s, want the join of forged, and no leave of %s", got, target.Name)
		}
	})
}
