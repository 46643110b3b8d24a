package packet

import "github.com/swimguard/memberlist/internal/swim"

// The default UDPBufferSize suits Ethernet. Tunnels have a smaller MTU, and often lose fragments without a word.
// Each repeat of a full packet is then lost too. So the messages of such a packet leave in two packets. A smaller
// UDPBufferSize would not do: it would carry less, and longer messages would stay in the Delegate's queue.

// safePacket is the longest packet that needs no fragments with IPv6's smallest MTU: 1,280 less 40 bytes of IP and 8 of UDP header.
const safePacket = 1280 - 40 - 8

// mustSplit reports whether a packet of size bytes with that many messages is to be sent by sendHalves. A program that has
// raised UDPBufferSize knows its paths.
func (s *Sender) mustSplit(size, messages int) bool {
	return size > safePacket && messages > 1 && s.settings.Size() <= DefaultSize
}

// sendHalves sends two or more messages in two packets, or in more if these are still too long. The second half leaves
// first, because receivers deliver the user messages of one packet from the last to the first, and deaths after them.
// The first half is the larger one, so that an accusation stays with the ping behind it.
func (s *Sender) sendHalves(p *packetBuffers, d *swim.Datagram, parts [][]byte, direct bool) error {
	half := (len(parts) + 1) / 2
	seq, gossip := d.Seq, d.Gossip // a copy of d would cost an allocation
	d.Seq, d.Gossip = 0, true      // no ping or ack waits behind the second half
	restErr := s.sendPacket(p, d, parts[half:], direct)
	d.Seq, d.Gossip = seq, gossip
	if err := s.sendPacket(p, d, parts[:half], direct); err != nil || d.Seq != 0 {
		return err
	}
	return restErr
}
