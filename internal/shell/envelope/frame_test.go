package envelope

import (
	"bytes"
	"errors"
	"io"
	"testing"

	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/wire"
)

func TestWrapRefusesWhatNoReceiverAccepts(t *testing.T) {
	c, _ := behindProxy(t)
	large := make([]byte, wire.MaxDecompressed+1)
	frames := c.Frames(true)
	refuses := func(what string, size int, want error) {
		t.Helper()
		if _, err := frames.Wrap(Whole(large[:size])); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", what, err, want)
		}
	}
	refuses("version 1", wire.MaxCiphertext, reason.ErrMessageTooLarge)
	frames.Chain("a")
	refuses("version 2", wire.MaxCiphertext, reason.ErrMessageTooLarge)
	c.settings.Outgoing = func() Outgoing { return Outgoing{} }
	refuses("version 2 without a key", 1, seal.ErrNoKeys)
	frames = c.Frames(true)
	refuses("plaintext", len(large), reason.ErrMessageTooLarge)
}

func TestWhichFirstFramesOpen(t *testing.T) {
	c, ring := behindProxy(t)
	for name, tt := range map[string]struct {
		size, missing int
		asAnswer      bool
		want          error
	}{
		"without its label":     {size: 1},
		"too long":              {size: maxFirstFrame, want: ErrFrameTooLarge},
		"cut in the header":     {size: 1, missing: seal.Overhead, want: io.EOF},
		"cut in the message":    {size: 1, missing: 1, want: io.EOF},
		"replayed as an answer": {size: 1, asAnswer: true, want: reason.ErrOtherStream},
	} {
		sender, receiver := c.Frames(true), c.Frames(tt.asAnswer)
		sender.Chain("a")
		receiver.UseLabel("")
		frame, err := sender.Wrap(Whole(make([]byte, tt.size)))
		if err != nil {
			t.Fatal(err)
		}
		sealed := frame.AppendTo(nil)[FrameHeaderLen:]
		arrived := bytes.NewBuffer(sealed[:len(sealed)-tt.missing])
		_, _, err = receiver.OpenParts(ring, len(sealed), func(n int) ([]byte, error) {
			if n > arrived.Len() {
				return nil, io.EOF
			}
			return arrived.Next(n), nil
		})
		if !errors.Is(err, tt.want) {
			t.Errorf("%s: %v, want %v", name, err, tt.want)
		}
	}
}

// Otherwise a replayed push/pull could merge two clusters that share a key.
func TestFrameOfAClusterWithoutTheLabelIsRefused(t *testing.T) {
	c, ring := behindProxy(t)
	sender := c.Frames(true)
	sender.UseLabel("")
	wrapped, err := sender.Wrap(Whole([]byte{byte(wire.TypeUser)}))
	if err != nil {
		t.Fatal(err)
	}
	frame := wrapped.AppendTo(nil)
	receiver := c.Frames(false) // without UseLabel, it expects the node's own label
	_, _, err = receiver.OpenWhole(ring, frame[:FrameHeaderLen], frame[FrameHeaderLen:])
	if !errors.Is(err, reason.ErrDecrypt) {
		t.Errorf("got %v, want %v", err, reason.ErrDecrypt)
	}
}
