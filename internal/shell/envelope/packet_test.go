package envelope

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

func TestPacketsOpenInTheVersionAskedFor(t *testing.T) {
	c, ring := behindProxy(t)
	msg := bytes.Repeat([]byte{byte(wire.TypeUser)}, seal.MaxIntact) // so long that a try with the wrong label overwrites it
	for sealing, out := range map[swim.Sealing]Outgoing{
		swim.SealOld: {Keys: ring, Encrypt: true, Required: true},
		swim.SealNew: {Keys: ring},
	} {
		c.settings.Outgoing = func() Outgoing { return out }
		packet, labelled, err := c.WrapPacket(new(Buffers), nil, [][]byte{msg}, &swim.Datagram{Sealing: sealing})
		if err != nil {
			t.Fatal(err)
		}
		var opened Opened
		body, _, err := c.UnwrapPacket(new(Buffers), &opened, packet[labelled:], time.Now())
		if err != nil || opened.Sealing != sealing || !bytes.Equal(body, msg) {
			t.Errorf("sealing %d: opened %d bytes as %d, %v", sealing, len(body), opened.Sealing, err)
		}
	}
}

func TestAnswerUnderARemovedKeyIsNotSentInPlaintext(t *testing.T) {
	c, _ := behindProxy(t)
	packet, _, err := c.WrapPacket(new(Buffers), nil, [][]byte{[]byte("secret")}, &swim.Datagram{Key: seal.KeyID{1}})
	if packet != nil || !errors.Is(err, seal.ErrNotInRing) {
		t.Errorf("%q, %v", packet, err)
	}
}
