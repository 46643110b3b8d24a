package broadcast

import (
	"fmt"
	"testing"
	"time"
)

func TestCopiesOfAGreetingAreSecondsApart(t *testing.T) {
	for want, leaves := range map[string]bool{"[0s 2s 4s 6s]": false, "[0s]": true} {
		c, start := coreThatSent()
		c.step(start)
		start = start.Add(tickInterval / 2)
		c.greet(start, c.peers[0].node)
		if leaves {
			c.setMembers(start, nil, nil)
		}
		var times []time.Duration
		for now := start; now.Sub(start) < time.Minute; now, _ = c.next() {
			for _, s := range c.step(now) {
				for _, packet := range s.packets {
					if r, _, _ := decode(now, packet[len(magic):]); r.isDirect() && len(r.payload) == 0 {
						times = append(times, now.Sub(start))
					}
				}
			}
		}
		if fmt.Sprint(times) != want {
			t.Errorf("greetings after %v, want %s", times, want)
		}
	}
}
