package envelope

import (
	"bytes"
	"sync"
	"testing"

	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// A transport may keep the packets and append to them, while other goroutines make more.
func TestPlainPacketsAreThoseOfWrapPacketAndShareNoByte(t *testing.T) {
	for _, label := range []string{"", "blue"} {
		c := New(Settings{
			Outgoing:    func() Outgoing { return Outgoing{} },
			Compression: func() string { return "" },
			Plain:       func() bool { return true },
		}, "a", label, meter.New(nil))
		var senders sync.WaitGroup
		for sender := range 4 {
			senders.Go(func() {
				checksum := sender%2 == 0
				message := func(n int) []byte { return bytes.Repeat([]byte{byte(n + sender)}, n) }
				kept := make([][]byte, 400)
				for n := range kept {
					kept[n], _ = c.WrapPlain(message(n), checksum)
				}
				for n, got := range kept {
					user := append([]byte{byte(wire.TypeUser)}, message(n)...)
					want, _, err := c.WrapPacket(new(Buffers), nil, [][]byte{user}, &swim.Datagram{Checksum: checksum})
					if err != nil || !bytes.Equal(got, want) || cap(got) != len(got) {
						t.Errorf("label %q, %d bytes: %x with a capacity of %d, want %x, %v", label, n, got, cap(got), want, err)
					}
				}
			})
		}
		senders.Wait()
	}
}
