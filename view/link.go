package view

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/peek"
	"github.com/swimguard/memberlist/view/internal/core"
	"github.com/swimguard/memberlist/view/internal/disk"
	"github.com/swimguard/memberlist/view/internal/wire"
)

// link connects the core with memberlist and with the disk.
type link struct {
	driver  *driver
	name    string
	list    *memberlist.Memberlist
	channel *memberlist.Channel
	dir     *disk.Dir              // nil without Config.Dir
	write   func(*wire.File) error // dir.Write, which a test may delay
	dropped *atomic.Int64
	changed signal // the members of list have changed
}

func (l *link) receive(b []byte) {
	if m, err := wire.Decode(b); err != nil {
		l.dropped.Add(1)
	} else if l.isLossy(m.From) {
		l.driver.step(func(c *core.Core) { c.HandleLossy(m) })
	} else {
		l.driver.step(func(c *core.Core) { c.Handle(m) })
	}
}

// isLossy reports whether memberlist hides a member because it loses most packets. Enough of its repeated renewals
// would arrive for it to keep its keys, or to lose and regain them in turn.
func (l *link) isLossy(name string) bool {
	why, _ := l.list.Explain(name)
	return why.LossPercent > 0
}

// sendLoop sends messages and starts writes. The core asks for one write at a time, and keeps the messages that rely on it.
func (l *link) sendLoop() {
	var writes sync.WaitGroup
	defer writes.Wait()
	for l.driver.sleep(l.driver.toSend, nil) {
		var file *wire.File
		var messages []core.Outgoing
		l.driver.step(func(c *core.Core) { file, messages = c.Take() })
		if file != nil {
			writes.Go(func() {
				err := l.write(file)
				l.driver.step(func(c *core.Core) { c.Wrote(err) })
			})
		}
		var own [][]byte // come last, because they can let Leave return
		for _, out := range messages {
			if b := out.Message.Encode(); out.To == l.name {
				own = append(own, b)
			} else {
				l.channel.Send(&memberlist.Node{Name: out.To}, b) // an error is a lost message, which the core repeats
			}
		}
		for _, b := range own {
			l.receive(b)
		}
	}
}

// eventLoop wakes peerLoop.
func (l *link) eventLoop() {
	for l.driver.ctx.Err() == nil {
		_, events := l.list.Subscribe(l.driver.ctx)
		for range events {
			l.changed.raise()
		}
	}
}

// peerLoop sleeps unless the core needs the peers. Then it also looks without an event, because a member that opens or
// closes its channel causes none.
func (l *link) peerLoop() {
	for l.driver.sleep(l.driver.toFindPeers, nil) {
		lease := l.findPeers()
		l.driver.sleep(nil, time.After(core.MinPeerInterval(lease)))
		l.driver.sleep(l.changed, time.After(core.PeerPollInterval(lease)))
	}
}

func (l *link) findPeers() (lease time.Duration) {
	names := []string{l.name}
	suspects := map[string]bool{}
	for _, n := range peek.Members(l.list) {
		if n.Name != l.name && l.channel.Reaches(n.Name) {
			names = append(names, n.Name)
			if n.State == memberlist.StateSuspect {
				suspects[n.Name] = true
			}
		}
	}
	slices.Sort(names)
	l.driver.step(func(c *core.Core) {
		c.SetPeers(names, suspects)
		lease = c.Lease()
	})
	return lease
}

func (l *link) close() (err error) {
	if l.channel != nil {
		err = l.channel.Close()
	}
	if l.dir != nil {
		err = errors.Join(err, l.dir.Close())
	}
	return err
}
