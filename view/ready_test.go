package view_test

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func (m *member) holdsAKey() bool {
	for key := range 100 {
		if _, ok := m.Owns(fmt.Sprint(key)); ok {
			return true
		}
	}
	return false
}

func TestMemberIsReadyWhileItHoldsKeys(t *testing.T) {
	inBubble(t, 3, func(c *cluster) {
		m := c.start("m0")
		await := func(answer string) {
			c.Helper()
			c.within(time.Minute, answer, func() bool {
				err := m.Ready()
				if (err == nil) != m.holdsAKey() {
					c.Fatalf("Ready says %v, and Owns says %v", err, m.holdsAKey())
				}
				return strings.Contains(fmt.Sprint(err), answer)
			})
		}
		const ready = "<nil>"
		await("only 1 of the 3 members")
		c.start("m1")
		c.start("m2")
		await("waits for its keys")
		await(ready)

		m.SetStandby(true)
		await("on standby")
		time.Sleep(lease)
		m.SetStandby(false)
		await(ready)

		c.network.Partition([]string{m.name})
		await("voters")
		c.network.Heal()
		await(ready)

		c.check(m.Leave(c.Context()))
		await("has left")

		m = c.members[1]
		await(ready)
		c.check(m.list.Shutdown())
		await("shut down")
	})
}
