package envelope

import (
	"bytes"
	"fmt"
	"time"

	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// Buffers is scratch memory that is reused from packet to packet. The zero value is ready to use.
type Buffers struct {
	compressed []byte
	cipher     *seal.Cipher // allocated for the first packet in encryption version 2
}

// Size returns how many bytes b keeps for compression.
func (b *Buffers) Size() int { return cap(b.compressed) }

func (b *Buffers) ownCipher() *seal.Cipher {
	if b.cipher == nil {
		b.cipher = new(seal.Cipher)
	}
	return b.cipher
}

// WrapPacket builds one packet from the messages in parts, in buf, which must be empty. If buf is
// too small, WrapPacket allocates no more than the packet needs, because a custom transport may
// keep it. labelled is the length of the label header.
func (c *Codec) WrapPacket(buffers *Buffers, buf []byte, parts [][]byte, datagram *swim.Datagram) (framed []byte, labelled int, err error) {
	out := c.settings.Outgoing()
	checksum := datagram.Checksum
	key, version2, err := out.packetKey(datagram)
	if err != nil {
		return nil, 0, err
	}
	labelled = len(c.labelHeader)
	start := labelled // where the plaintext begins
	size := c.packetOverhead(len(parts), checksum)
	if version2 {
		start += seal.HeaderLen
		size += seal.Overhead
	} else if key != nil {
		start += seal.OldHeaderLen
		size += seal.OldOverhead(out.Version)
	}
	for _, part := range parts {
		size += len(part)
	}
	if cap(buf) < size {
		buf = make([]byte, 0, size)
	}
	if labelled > 0 {
		buf = append(buf, c.labelHeader...)
	}
	body := start
	if checksum {
		body += wire.ChecksumLen
	}
	buf = buf[:body]
	if len(parts) == 1 {
		buf = append(buf, parts[0]...)
	} else {
		buf = wire.AppendCompound(buf, parts)
	}
	// A challenge is never compressed, because the receiver looks for one before it decompresses.
	if msg := buf[body:]; wire.MayShrink(msg) && !HasType(msg, wire.TypeChallenge) {
		if algo := c.settings.Compression(); algo != "" {
			buffers.compressed = c.compress(buffers.compressed[:0], msg, algo)
			if len(buffers.compressed) < len(msg) {
				buf = append(buf[:body], buffers.compressed...)
			}
		}
	}
	if checksum {
		wire.PutChecksum(buf[start:])
	}
	if version2 {
		h := c.Sealer.Begin(buffers.ownCipher(), key, &seal.Scope{Label: c.label, To: datagram.To.Name})
		buf = buffers.cipher.Seal(append(buf[:labelled], h[:]...), buf[start:])
	} else if key != nil {
		buf, err = key.SealOld(buf[:labelled], out.Version, buf[start:], c.label)
	}
	return buf, labelled, err
}

// WrapPlain is a fast path of WrapPacket for a single user message to a custom transport, which
// will own the result. It returns nil if packets are encrypted or compressed.
func (c *Codec) WrapPlain(msg []byte, checksum bool) (framed []byte, labelled int) {
	if !c.settings.Plain() {
		return nil, 0
	}
	labelled = len(c.labelHeader)
	body := c.packetOverhead(1, checksum)
	framed = c.slab.cut(body + wire.UserHeaderLen + len(msg))
	if labelled > 0 {
		copy(framed, c.labelHeader)
	}
	framed[body] = byte(wire.TypeUser)
	copy(framed[body+wire.UserHeaderLen:], msg)
	if checksum {
		wire.PutChecksum(framed[labelled:])
	}
	return framed, labelled
}

// packetOverhead returns how many bytes a packet needs in addition to its parts and its encryption.
func (c *Codec) packetOverhead(parts int, checksum bool) int {
	n := len(c.labelHeader)
	if parts > 1 {
		n += wire.CompoundHeaderLen + parts*wire.CompoundPartLen
	}
	if checksum {
		n += wire.ChecksumLen
	}
	return n
}

// packetKey returns the key for a packet, or nil for plaintext, and whether to use version 2.
func (out Outgoing) packetKey(d *swim.Datagram) (key *seal.RingKey, version2 bool, err error) {
	switch {
	case d.Key != seal.KeyID{}:
		key = out.Keys.WithID(d.Key)
		if key == nil {
			return nil, false, seal.ErrNotInRing
		}
	case out.Encrypt || d.Sealing == swim.SealNew:
		key = out.Keys.Primary()
	}
	newByPolicy := d.Sealing != swim.SealOld && out.Required
	version2 = key != nil && (d.Sealing == swim.SealNew || newByPolicy)
	return key, version2, nil
}

// Opened describes how a received packet was encrypted. Key, Sealing and Header are zero for
// plaintext.
type Opened struct {
	Key     seal.KeyID
	Sealing swim.Sealing
	Header  seal.Header // set only for encryption version 2
	Policy  seal.Policy // the policy in force when the packet was unwrapped
}

// UnwrapPacket removes the label, decrypts the packet in place and checks its checksum. It fills in
// o, which must be zero. After an error, why is the reason under which to count the drop; it is
// reason.Decrypt for all decryption errors.
func (c *Codec) UnwrapPacket(p *Buffers, o *Opened, b []byte, received time.Time) (body []byte, why reason.Reason, err error) {
	label, b, err := wire.CutLabel(b)
	if err != nil {
		return nil, reason.Label, err
	}
	own, skip := c.settings.Label()
	if string(label) != own && (!skip || beginsWithFrameHeader(label, len(b))) {
		return nil, reason.Label, &reason.LabelError{Got: string(label), Own: own}
	}
	if in := c.settings.Incoming(); in.Keys != nil {
		o.Policy = in.Policy
		// A proxy may have removed the label with which the packet is authenticated.
		twoLabels := skip && !bytes.Equal(label, c.label)
		plain, key, err := c.decrypt(p, o, in.Keys, b, label, twoLabels || !in.Verify)
		if err != nil && twoLabels {
			plain, key, err = c.decrypt(p, o, in.Keys, b, c.label, !in.Verify)
		}
		switch {
		case err == nil:
			b = plain
			key.CountOpened(received)
		case in.Verify:
			return nil, reason.Decrypt, err
		default: // plaintext is allowed, so try b as plaintext
		}
	}
	b, err = wire.CutChecksum(b)
	if err != nil {
		return nil, reason.Checksum, err
	}
	return b, 0, nil
}

// decrypt decrypts a packet of any encryption version. If it fails and keep is set, b is unchanged.
func (c *Codec) decrypt(p *Buffers, o *Opened, ring *seal.Ring, b, label []byte, keep bool) (plain []byte, key *seal.RingKey, err error) {
	if keep && (seal.IsVersion2(b) || len(b) > seal.MaxIntact) {
		b = bytes.Clone(b)
	}
	sealing := swim.SealOld
	if seal.IsVersion2(b) {
		sealing = swim.SealNew
		plain, key, err = c.openNew(p, o, ring, b, label)
	} else {
		plain, key, err = ring.Open(b, label)
	}
	if err == nil {
		o.Key, o.Sealing = key.ID, sealing
	}
	return plain, key, err
}

// openNew decrypts a packet of encryption version 2, in place.
func (c *Codec) openNew(p *Buffers, o *Opened, ring *seal.Ring, b, label []byte) ([]byte, *seal.RingKey, error) {
	if len(b) <= seal.Overhead {
		return nil, nil, fmt.Errorf("%w: %d bytes", seal.ErrShort, len(b))
	}
	if seal.FIPSOnly {
		return nil, nil, seal.ErrFIPSOnly
	}
	o.Header = seal.Header(b)
	key := ring.WithID(o.Header.KeyID())
	if key == nil {
		return nil, nil, seal.UnknownKeyError(o.Header.KeyID())
	}
	p.ownCipher().Reset(&key.Key, &o.Header, &seal.Scope{Label: label, To: c.name})
	sealed := b[seal.HeaderLen:]
	plain, ok := p.cipher.Open(sealed[:0], sealed)
	if !ok {
		return nil, nil, reason.ErrNotForUs
	}
	return plain, key, nil
}
