package envelope

import (
	"bytes"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/wire"
)

// behindProxy returns a Codec with a key, the label blue and SkipInboundLabelCheck.
func behindProxy(t *testing.T) (*Codec, *seal.Ring) {
	t.Helper()
	ring := new(seal.Ring)
	if err := ring.Add(make([]byte, 16)); err != nil {
		t.Fatal(err)
	}
	c := New(Settings{
		Label:       func() (string, bool) { return "blue", true },
		Incoming:    func() Incoming { return Incoming{Keys: ring, Verify: true} },
		Outgoing:    func() Outgoing { return Outgoing{Keys: ring, Encrypt: true, Version: seal.Unpadded} },
		Compression: func() string { return "" },
	}, "a", "blue", meter.New(nil))
	return c, ring
}

// A proxy in front of the node may remove the label with which a message was
// authenticated.
func TestSkipInboundLabelCheckAcceptsWhatWasCutOff(t *testing.T) {
	c, ring := behindProxy(t)
	msg := []byte{byte(wire.TypeUser), 1, 2, 3}
	for _, carried := range []string{"", "blue"} {
		dialer, listener := c.Frames(true), c.Frames(false)
		wrapped, err := dialer.Wrap(Whole(msg))
		if err != nil {
			t.Fatal(err)
		}
		frame := wrapped.AppendTo(nil)
		listener.UseLabel(carried)
		if plain, _, err := listener.OpenWhole(ring, frame[:FrameHeaderLen], frame[FrameHeaderLen:]); err != nil || !bytes.Equal(plain, msg) {
			t.Errorf("a stream that carries %q: %x, %v", carried, plain, err)
		}
		if string(listener.label()) != "blue" {
			t.Errorf("a stream that carries %q is answered under %q", carried, listener.label())
		}

		header, _ := wire.AppendLabel(nil, carried)
		packet, err := ring.Primary().SealOld(header, seal.Unpadded, msg, c.label)
		if err != nil {
			t.Fatal(err)
		}
		if body, _, err := c.UnwrapPacket(new(Buffers), new(Opened), packet, time.Now()); err != nil || !bytes.Equal(body, msg) {
			t.Errorf("a packet that carries %q: %x, %v", carried, body, err)
		}
	}
}
