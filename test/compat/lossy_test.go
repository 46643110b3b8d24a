package compat

import (
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/memberlisttest"
)

func TestLossyUnmodifiedMemberLeavesAndJoinsOnce(t *testing.T) {
	bubble(t, func(t *testing.T) {
		medium := newMemory()
		c := newCluster(t, medium, modes[0], fakePace, proportion{7, 1, ours})
		defer c.close()
		c.start()
		for _, n := range c.nodes[1:] {
			if err := n.join(c.nodes[0].addr()); err != nil {
				t.Fatal(err)
			}
		}
		c.wait(time.Minute)
		sick := c.of(theirs)[0].name()
		expect := func(loss float64, want string) {
			marks := c.marks()
			link := memberlisttest.Faults{Latency: time.Millisecond, Loss: loss, StreamLoss: loss}
			medium.network.SetLink(sick, memberlisttest.Any, link)
			medium.network.SetLink(memberlisttest.Any, sick, link)
			c.wait(2 * time.Minute)
			for _, n := range c.of(ours) {
				if got := n.book().eventsSince(marks[n]); !slices.Equal(got, []event{{kind: want, name: sick}}) {
					t.Fatalf("with a loss of %v at %s, %s got %v", loss, sick, n.name(), got)
				}
			}
		}
		expect(0.65, "leave")
		expect(0, "join")
	})
}
