package packet

import (
	"time"

	"github.com/swimguard/memberlist/internal/swim"
)

const (
	Expansion       = packetExpansion
	ExpansionFactor = packetExpansionFactor
	DecompressRate  = decompressRate
	MaxHeld         = maxHeld
	MaxHeldBytes    = maxHeldBytes
	OutboxBytes     = outboxBytes
	SafePacket      = safePacket
)

// BudgetLeft returns how many bytes packets may decompress to now.
func (r *Reader) BudgetLeft() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.budget.left(time.Now())
}

// SenderOf returns whom r takes for the sender of p.
func (r *Reader) SenderOf(p *Packet) swim.Endpoint {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.begin(p)
	return *r.sender()
}

// Held returns how many packets wait for a proof, and their bytes.
func (r *Reader) Held() (packets, bytes int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.guard == nil {
		return 0, 0
	}
	return len(r.guard.held), r.guard.heldBytes
}

// InLine returns how many packets wait for a writer.
func (s *Sender) InLine() int {
	s.outbox.mu.Lock()
	defer s.outbox.mu.Unlock()
	return s.outbox.line.len()
}

// Push queues a packet that is no gossip.
func (s *Sender) Push(to swim.Endpoint, buf []byte) error {
	return s.pushPacket(&outPacket{route: route{to: to}, buf: buf})
}

// SendParts sends messages as a step does.
func (s *Sender) SendParts(d *swim.Datagram, parts [][]byte) error {
	return s.sendParts(new(packetBuffers), d, parts, false)
}

// SendMissed sends these broadcasts as after a blocked write.
func (s *Sender) SendMissed(to swim.Endpoint, msgs [][]byte) {
	s.outbox.mu.Lock()
	s.outbox.missed.add(time.Now(), msgs)
	s.outbox.mu.Unlock()
	w := new(writer)
	w.to = to
	s.sendMissed(w)
}

// Room returns how many bytes of messages fit into a packet.
func (s *Sender) Room() int { return s.settings.Room() }

// OldestHeld returns the place of the oldest body that waits for a proof.
func (r *Reader) OldestHeld() *[]byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	return &r.guard.held[0].body
}
