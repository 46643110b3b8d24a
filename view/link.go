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
	changed signal // raised when the members of list change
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

// isLossy reports whether memberlist hides a member because it loses most packets. The core must
// ignore such a member's lease renewals. Otherwise enough retries would arrive for the member to
// keep its keys, or to lose and regain them repeatedly.
func (l *link) isLossy(name string) bool {
	why, _ := l.list.Explain(name)
	return why.LossPercent > 0
}

// sendLoop sends the core's messages and starts its writes to the disk. The core asks for one write
// at a time, and holds back the messages that depend on that write.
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
		// Messages to this member itself are delivered last, because they can let Leave return.
		var own [][]byte
		for _, out := range messages {
			if b := out.Message.Encode(); out.To == l.name {
				own = append(own, b)
			} else {
				// Ignore an error: it is like a lost message, which the core repeats.
				l.channel.Send(&memberlist.Node{Name: out.To}, b)
			}
		}
		for _, b := range own {
			l.receive(b)
		}
	}
}

// eventLoop wakes peerLoop at each membership event.
func (l *link) eventLoop() {
	for l.driver.ctx.Err() == nil {
		_, events := l.list.Subscribe(l.driver.ctx)
		for range events {
			l.changed.raise()
		}
	}
}

// peerLoop passes the current peers to the core, but only while the core needs them. It polls in
// addition to waiting for events, because a member that opens or closes its channel causes no
// event.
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
