package packet

import (
	"maps"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// Gossip skips a member while a custom transport blocks on a write to it. Meanwhile the Delegate
// may spend all transmissions of a broadcast on the other members, and no push/pull repeats a
// broadcast. So the outbox keeps the broadcasts of that time, and sends them to the member when the
// write has returned.

const (
	// A write to a custom transport is considered blocked if it takes blockedWrite or longer. After
	// a shorter write, the member still gets the broadcasts by regular gossip.
	blockedWrite = time.Second

	// missedTTL is for how long after its last transmission a broadcast is still worth sending.
	missedTTL = 10 * time.Second

	// missedBytes bounds the memory of missedBroadcasts. Each broadcast takes its length plus
	// missedCost.
	missedBytes = 128 << 10
	missedCost  = 64
)

// missedBroadcasts holds broadcasts, each with the time of its last transmission. When the map
// newer is full, it replaces older.
type missedBroadcasts struct {
	newer, older map[string]time.Time
	bytes        int // total cost of the broadcasts in newer
}

func (b *missedBroadcasts) add(now time.Time, msgs [][]byte) {
	for _, msg := range msgs {
		if _, known := b.newer[string(msg)]; !known {
			cost := len(msg) + missedCost
			if cost > missedBytes/2 {
				continue
			}
			if b.newer == nil || b.bytes+cost > missedBytes/2 {
				*b = missedBroadcasts{newer: map[string]time.Time{}, older: b.newer}
			}
			b.bytes += cost
			delete(b.older, string(msg))
		}
		b.newer[string(msg)] = now
	}
}

// since returns the broadcasts that were last sent at or after from, oldest first.
func (b *missedBroadcasts) since(from time.Time) []string {
	sent := map[string]time.Time{}
	maps.Copy(sent, b.older)
	maps.Copy(sent, b.newer)
	maps.DeleteFunc(sent, func(_ string, at time.Time) bool { return at.Before(from) })
	return slices.SortedFunc(maps.Keys(sent), func(x, y string) int { return sent[x].Compare(sent[y]) })
}

// keepIfMissed stores broadcasts that the Delegate has just returned, if a write of gossip has been
// in progress for swim.SlowWrite or longer.
func (o *outbox) keepIfMissed(msgs [][]byte) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if slices.ContainsFunc(o.writers, func(w *writer) bool { return w.gossip && time.Since(w.began) >= swim.SlowWrite }) {
		o.missed.add(time.Now(), msgs)
	}
}

// sendMissed sends the broadcasts that the destination of w has missed during a blocked write. It
// gives up at the first error, and at the first write that blocks again, because the member may be
// gone.
func (s *Sender) sendMissed(w *writer) {
	s.outbox.mu.Lock()
	msgs := s.outbox.missed.since(time.Now().Add(-min(time.Since(w.began), missedTTL)))
	s.outbox.mu.Unlock()
	p := packetPool.Get().(*packetBuffers)
	defer p.release()
	for len(msgs) > 0 {
		p.reset()
		for room := s.settings.Room(); len(msgs) > 0 && len(p.parts) < wire.MaxCompoundParts; msgs = msgs[1:] {
			part := append([]byte{byte(wire.TypeUser)}, msgs[0]...)
			room -= len(part) + wire.CompoundPartLen
			if room < 0 && len(p.parts) > 0 {
				break
			}
			p.parts = append(p.parts, part)
		}
		// Receivers deliver the last part first. Keep the order, because a newer broadcast may
		// replace an older one.
		slices.Reverse(p.parts)
		began := time.Now()
		err := s.sendPacket(p, &swim.Datagram{To: w.to, Sealing: s.driver.SealingFor(w.to)}, p.parts, true)
		if err != nil || time.Since(began) >= blockedWrite {
			return
		}
	}
}
