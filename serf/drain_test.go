package serf

import (
	"fmt"
	"testing"
	"time"
)

func TestShutdownSendsTheLastEvents(t *testing.T) {
	for _, size := range []int{2, 12} {
		run(t, func(c cluster) {
			nodes := c.form(size, noPushPull)
			n := nodes[0]
			sent := 0
			go n.Leave()
			for n.State() != SerfLeft {
				time.Sleep(20 * time.Millisecond)
				for range 3 {
					c.must(n.UserEvent(fmt.Sprint("e", sent), nil, false))
					sent++
				}
			}
			c.must(n.Shutdown())
			pass(30 * time.Second)
			for _, other := range nodes[1:] {
				c.equal(fmt.Sprintf("events at %s of %d members", other.name, size), len(other.told("user e")), sent)
			}
		})
	}
}

func TestSteadySenderDoesNotProlongShutdown(t *testing.T) {
	run(t, func(c cluster) {
		n := c.form(3)[0]
		c.must(n.Leave())
		send := func() { n.UserEvent("e", make([]byte, 400), false) }
		for range 100 {
			send()
		}
		go func() {
			for n.State() != SerfShutdown {
				send()
				time.Sleep(200 * time.Microsecond)
			}
		}()
		began := time.Now()
		c.must(n.Shutdown())
		if took := time.Since(began); took > time.Second {
			c.Errorf("Shutdown took %v, want a second at most", took)
		}
		pass(time.Second)
	})
}

func TestShutdownDoesNotWaitForEventCh(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(2, func(conf *Config) { conf.EventCh = make(chan Event) })
		n := nodes[0]
		c.must(nodes[1].UserEvent("unread", nil, false))
		c.must(n.Leave())
		began := time.Now()
		c.must(n.Shutdown())
		c.equal("time for Shutdown", time.Since(began), time.Duration(0))
	})
}
