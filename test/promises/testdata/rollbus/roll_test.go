// Package rollbus is run by runBeside, which supplies the package released.
package rollbus

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/broadcast"
	"github.com/swimguard/memberlist/memberlisttest"
	released "github.com/swimguard/memberlist/test/promises/testdata/rollbus/released"
)

// magic begins the packets of both builds.
const magic = "\xc1mlb"

type bus interface {
	Send([]byte) error
	Flush(context.Context) error
	Memberlist() *memberlist.Memberlist
}

type member struct {
	bus
	name      string
	malformed func() uint64
	want      []string
	got       sync.Map
	missed    atomic.Int64
}

type cluster struct {
	*testing.T
	network *memberlisttest.Network
	members []*member // the oldest first
	packets atomic.Int64
}

func (c *cluster) check(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *cluster) start(name string, isOld bool) {
	conf, m := memberlist.DefaultLANConfig(), &member{name: name}
	conf.Name, conf.Transport, conf.LogOutput, conf.EnableCompression = name, c.network.Transport(name), io.Discard, false
	missed := func(string) { m.missed.Add(1) }
	receive := func(_ string, msg []byte) {
		if _, twice := m.got.LoadOrStore(string(msg), true); twice {
			c.Errorf("%s has got %s twice", name, msg)
		}
	}
	if isOld {
		b, err := released.Create(conf, released.Options{Receive: receive, Missed: missed})
		c.check(err)
		m.bus, m.malformed = b, func() uint64 { return b.Stats().Malformed }
	} else {
		b, err := broadcast.Create(conf, broadcast.Options{Receive: receive, Missed: missed})
		c.check(err)
		m.bus, m.malformed = b, func() uint64 { return b.Stats().Malformed }
	}
	c.Cleanup(func() { m.Memberlist().Shutdown() })
	c.members = append(c.members, m)
	_, err := m.Memberlist().Join([]string{c.members[0].Memberlist().LocalNode().Address()})
	c.check(err)
	time.Sleep(2 * time.Second) // until the others list the member
}

// send sends a message, and expects it on all other members if it is accepted.
func (c *cluster) send(from *member, text string) error {
	if err := from.Send([]byte(text)); err != nil {
		return err
	}
	for _, m := range c.members {
		if m != from {
			m.want = append(m.want, text)
		}
	}
	return nil
}

func (c *cluster) traffic() {
	for i := range 40 {
		c.check(c.send(c.members[i%len(c.members)], fmt.Sprint(time.Now().UnixMilli())))
		time.Sleep(50 * time.Millisecond)
	}
}

func (c *cluster) verify(m *member) {
	lacks := 0
	for _, text := range m.want {
		if _, ok := m.got.Load(text); !ok {
			lacks++
		}
	}
	if lacks > 0 || m.missed.Load() > 0 || m.malformed() > 0 {
		c.Errorf("%s (%T) lacks %d of %d, with %d calls of Missed and %d malformed records",
			m.name, m.bus, lacks, len(m.want), m.missed.Load(), m.malformed())
	}
}

func (c *cluster) replaceOldest(suffix string, isOld bool) {
	c.traffic()
	time.Sleep(3 * time.Second)
	m := c.members[0]
	c.members = c.members[1:]
	c.verify(m)
	c.check(m.Memberlist().Leave(time.Minute))
	c.check(m.Flush(c.Context()))
	c.check(m.Memberlist().Shutdown())
	c.traffic()
	c.start(m.name+suffix, isOld)
}

// expectIdle checks that the members stop sending when all have all messages.
func (c *cluster) expectIdle() {
	time.Sleep(30 * time.Minute)
	before := c.packets.Load()
	time.Sleep(2 * time.Minute)
	if sent := c.packets.Load() - before; before == 0 || sent > 0 {
		c.Errorf("%d packets, and then %d in an idle time; want none", before, sent)
	}
}

func TestRolloutAndBackWithLoss(t *testing.T) {
	const size = 10
	for name, suffix := range map[string]string{"same names": "", "new names": "x"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := &cluster{T: t}
				c.network = memberlisttest.New(memberlisttest.Options{
					Faults: memberlisttest.Faults{Latency: time.Millisecond, Jitter: time.Millisecond, Loss: 0.1},
					Tap: func(_, _ string, packet []byte) {
						if bytes.Contains(packet, []byte(magic)) {
							c.packets.Add(1)
						}
					},
				})
				t.Cleanup(c.network.Close)
				for i := range size {
					c.start(fmt.Sprint("m", i), true)
				}
				for i := range 2 * size {
					c.replaceOldest(suffix, i >= size)
					if i == size/2 || i == size-1 { // mixed, and all new
						c.expectIdle()
					}
				}
				c.traffic()
				time.Sleep(30 * time.Second)
				for _, m := range c.members {
					c.verify(m)
				}
			})
		})
	}
}

// An old member sends as much as its release accepts, and then a new one sends as much.
func TestLoadOfTheReleaseIsCarriedInAMixedCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{T: t, network: memberlisttest.New(memberlisttest.Options{Faults: memberlisttest.Faults{Latency: time.Millisecond}})}
		t.Cleanup(c.network.Close)
		for i := range 11 {
			c.start(fmt.Sprint("m", i), i%2 == 0)
		}
		send := func(from *member, tries int) (accepted int) {
			for i := range tries {
				text := fmt.Sprintf("%s %0990d", from.name, i)
				if c.send(from, text) == nil {
					accepted++
				}
				time.Sleep(4 * time.Second / time.Duration(tries))
			}
			time.Sleep(30 * time.Second)
			return accepted
		}
		byOld := send(c.members[0], 3200)
		if byNew := send(c.members[1], byOld); byOld < 800 || byNew < byOld {
			t.Errorf("the old member has sent %d messages in 4 s, and the new one %d", byOld, byNew)
		}
		for _, m := range c.members {
			c.verify(m)
		}
	})
}
