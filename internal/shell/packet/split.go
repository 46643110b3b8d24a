package packet

import "github.com/swimguard/memberlist/internal/swim"

// The default UDPBufferSize suits Ethernet. Tunnels have a smaller MTU, and often drop IP fragments
// silently, so a full packet would be lost however often it is repeated. Therefore the messages of
// such a packet are sent in two packets. A smaller UDPBufferSize would be worse: each packet would
// carry less, and longer messages would never leave the Delegate's queue.

// safePacket is the longest packet that needs no fragments with IPv6's smallest MTU: 1,280 less 40
// bytes of IP and 8 of UDP header.
const safePacket = 1280 - 40 - 8

// mustSplit reports whether a packet of size bytes, with the given number of messages, must be sent
// by sendHalves. A program that has raised UDPBufferSize is assumed to know its MTU.
func (s *Sender) mustSplit(size, messages int) bool {
	return size > safePacket && messages > 1 && s.settings.Size() <= DefaultSize
}

// sendHalves sends two or more messages in two packets, or in more if these are still too long. The
// second half is sent first, because receivers deliver a packet's user messages from last to first,
// and its dead messages after them. The first half is the larger one, so that a suspect or dead
// message stays with the ping that follows it.
func (s *Sender) sendHalves(p *packetBuffers, d *swim.Datagram, parts [][]byte, direct bool) error {
	half := (len(parts) + 1) / 2
	seq, gossip := d.Seq, d.Gossip // a copy of d would cost an allocation
	d.Seq, d.Gossip = 0, true      // send it as gossip, so that it delays no ping or ack
	restErr := s.sendPacket(p, d, parts[half:], direct)
	d.Seq, d.Gossip = seq, gossip
	if err := s.sendPacket(p, d, parts[:half], direct); err != nil || d.Seq != 0 {
		return err
	}
	return restErr
}
