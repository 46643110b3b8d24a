package sim

import (
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/swimguard/memberlist/internal/sim/simnet"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// Trace records a run: a hash of all its events, and the last events as lines of text.
type Trace struct {
	Keep  int // how many lines to keep
	hash  uint64
	lines []string
}

// Lines returns the last lines, at most Keep.
func (t *Trace) Lines() []string { return t.lines[max(0, len(t.lines)-t.Keep):] }

func (t *Trace) mix(v uint64) {
	t.hash = (t.hash ^ v) * 0x9E3779B97F4A7C15
	t.hash ^= t.hash >> 29
}

func (t *Trace) mixBytes(b []byte) {
	for ; len(b) >= 8; b = b[8:] {
		t.mix(binary.LittleEndian.Uint64(b))
	}
	for _, v := range b {
		t.mix(uint64(v) | 1<<32)
	}
}

func (t *Trace) add(c *Cluster, node, format string, args ...any) {
	if t.Keep == 0 {
		return
	}
	if len(t.lines) >= 2*t.Keep {
		t.lines = append(t.lines[:0], t.lines[len(t.lines)-t.Keep:]...)
	}
	t.lines = append(t.lines, fmt.Sprintf("%11.6fs %-4s ", c.Net.Now().Seconds(), node)+fmt.Sprintf(format, args...))
}

// event adds an event to the hash. Packets and streams also become lines.
func (t *Trace) event(c *Cluster, ev simnet.Event) {
	t.mix(uint64(c.Net.Now()))
	t.mix(uint64(ev.Kind)<<56 | uint64(uint32(ev.Node))<<24 | uint64(ev.From))
	t.mix(ev.ID)
	t.mixBytes(ev.Payload)
	if t.Keep == 0 || ev.Kind == simnet.Mark || ev.Kind == simnet.Wake {
		return
	}
	name := c.Nodes[ev.Node].String()
	from := c.Nodes[ev.From]
	switch ev.Kind {
	case simnet.Packet:
		t.add(c, name, "<- %s: %s", from, packetText(ev.Payload))
	case simnet.Stream:
		t.add(c, name, "<- %s: stream %d %s", from, ev.ID, c.streamText(ev.ID))
	case simnet.StreamFailed:
		t.add(c, name, "stream %d to %s failed; refused: %v", ev.ID, from, ev.Refused)
	case simnet.Closed:
		t.add(c, name, "wire to %s ended", from)
	}
}

// notice adds a notice of n to the hash and, unless it is a pong, to the lines.
func (t *Trace) notice(c *Cluster, n *Node, x swim.Notice) {
	t.mix(uint64(n.i)<<32 | uint64(x.Kind)<<8 | uint64(x.Node.State))
	t.mixBytes([]byte(x.Node.Name))
	if x.Kind != swim.NoticePong {
		t.add(c, n.String(), "%s %s (%s)", noticeNames[x.Kind], x.Node.Name, x.Node.State)
	}
}

var noticeNames = [...]string{
	swim.NoticeChanged: "changed", swim.NoticeJoin: "join", swim.NoticeLeave: "leave",
	swim.NoticeUpdate: "update", swim.NoticeConflict: "conflict", swim.NoticePong: "pong",
}

func (c *Cluster) streamText(id uint64) string {
	s := c.streams[id]
	switch {
	case s == nil:
		return "given up"
	case s.idleConn != nil:
		return "wire"
	case s.ping:
		return "ping"
	}
	states := s.states
	if s.answered {
		states = s.reply
	}
	var b strings.Builder
	b.WriteString("push/pull")
	for _, r := range states {
		fmt.Fprintf(&b, " %s:%d:%s", r.Name, r.Incarnation, swim.State(r.State))
	}
	return b.String()
}

func packetText(packet []byte) string {
	body, err := wire.CutChecksum(packet)
	if err != nil || len(body) == 0 {
		return fmt.Sprint(err)
	}
	if wire.Type(body[0]) != wire.TypeCompound {
		return messageText(body)
	}
	parts, _ := wire.Parts(body[1:])
	var texts []string
	for part, ok := parts.Next(); ok; part, ok = parts.Next() {
		texts = append(texts, messageText(part))
	}
	return strings.Join(texts, " | ")
}

func messageText(msg []byte) string {
	var m swim.Message
	if m.Decode(wire.Type(msg[0]), msg[1:]) == nil {
		switch m.Type {
		case wire.TypePing:
			return fmt.Sprintf("ping %d", m.Ping.SeqNo)
		case wire.TypeIndirectPing:
			return fmt.Sprintf("indirect %d %s", m.IndirectPing.SeqNo, m.IndirectPing.Node)
		case wire.TypeAck:
			return fmt.Sprintf("ack %d", m.Ack.SeqNo)
		case wire.TypeNack:
			return fmt.Sprintf("nack %d", m.Nack.SeqNo)
		case wire.TypeSuspect:
			return fmt.Sprintf("suspect %s %d by %s", m.Suspect.Node, m.Suspect.Incarnation, m.Suspect.From)
		case wire.TypeAlive:
			return fmt.Sprintf("alive %s %d port %d", m.Alive.Node, m.Alive.Incarnation, m.Alive.Port)
		case wire.TypeDead:
			return fmt.Sprintf("dead %s %d by %s", m.Dead.Node, m.Dead.Incarnation, m.Dead.From)
		}
	}
	return fmt.Sprintf("type %d, %d bytes", msg[0], len(msg))
}
