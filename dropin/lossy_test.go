package memberlist

import (
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/memberlisttest"
)

// The defaults have no flap damping, which could hide further events.
func TestLossyMemberLeavesAndJoinsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memberlisttest.New(memberlisttest.Options{})
		defer network.Close()
		var events [8]memberlisttest.Events
		for i := range events {
			c := DefaultLANConfig()
			c.Name = fmt.Sprint(i)
			c.Transport, c.Wires, c.Events, c.LogOutput = network.Transport(c.Name), 2, &events[i], io.Discard
			m, err := Create(c)
			if err != nil {
				t.Fatal(err)
			}
			defer m.Shutdown()
			if _, err := m.Join([]string{"10.0.0.1"}); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Minute)
		expect := func(loss float64, want NodeEventType) {
			for i := range events {
				events[i].Reset()
			}
			link := memberlisttest.Faults{Loss: loss, StreamLoss: loss}
			network.SetLink("0", memberlisttest.Any, link)
			network.SetLink(memberlisttest.Any, "0", link)
			time.Sleep(2 * time.Minute)
			for i := 1; i < len(events); i++ {
				if got := events[i].All(); len(got) != 1 || got[0].Event != want || got[0].Node.Name != "0" {
					t.Fatalf("with a loss of %v, member %d got %v", loss, i, got)
				}
			}
		}
		expect(0.8, NodeLeave)
		expect(0, NodeJoin)
	})
}
