package main

import (
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist/memberlisttest"
)

func TestHiddenMemberTakesPartInARotation(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		others := []string{"a1", "a2", "b1", "b2", "c1"}
		for _, name := range others {
			c.SetLink(name, "c2", memberlisttest.Faults{Latency: time.Millisecond, Loss: 0.8, StreamLoss: 0.8})
		}
		time.Sleep(2 * time.Minute)
		for _, name := range others {
			c.ResetLink(name, "c2")
		}
		time.Sleep(5 * time.Second)
		c.check("keys install "+testKeys[1], 0, "6 of 6")
		c.check("keys use "+testKeys[1], exitNo, "c2 has failed")
		c.check("keys use -force "+testKeys[1], 0, "6 of 6     6 of 6")
		if out, status := c.exec("forget c2"); status == 0 || !strings.Contains(out, "is hidden, but still runs") {
			t.Errorf("forget: status %d, %s", status, out)
		}
	})
}
