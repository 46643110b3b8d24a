package packet_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/shell/packet"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/wire"
)

// noise returns messages of these lengths that do not shrink.
func noise(sizes ...int) (msgs [][]byte) {
	random := rand.NewChaCha8([32]byte{})
	for _, size := range sizes {
		msg := make([]byte, size)
		random.Read(msg)
		msgs = append(msgs, msg)
	}
	return msgs
}

func TestLongPacketsAreSplit(t *testing.T) {
	locked := func(c *memberlist.Config) { c.SecretKey, c.Label = make([]byte, 32), strings.Repeat("l", 100) }
	for _, tc := range []struct {
		name    string
		change  func(*memberlist.Config)
		msgs    [][]byte
		packets int
		tooLong int
	}{
		{"the longest safe packet", nil, noise(612, 612), 1, 0},
		{"a byte more", nil, noise(612, 613), 2, 0},
		{"key and label count", locked, noise(400, 400, 400), 2, 0},
		{"many short messages", nil, noise(slices.Repeat([]int{50}, 26)...), 2, 0},
		{"the length after compression counts", func(c *memberlist.Config) { c.EnableCompression = true }, [][]byte{make([]byte, 690), make([]byte, 690)}, 1, 0},
		{"a long message takes no other with it", nil, noise(1300, 20, 20), 3, 1},
		{"a larger UDPBufferSize", func(c *memberlist.Config) { c.UDPBufferSize++ }, noise(690, 690), 1, 1},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, tap := nodetest.TapConfig("a")
				c.EnableCompression = false
				if tc.change != nil {
					tc.change(c)
				}
				m := nodetest.Start(t, c)
				var parts [][]byte
				for _, msg := range tc.msgs {
					parts = append(parts, append([]byte{byte(wire.TypeUser)}, msg...))
				}
				d := &swim.Datagram{To: driver.ParseEndpoint("10.0.0.2:7946", "b"), Gossip: true}
				if err := nodetest.PartOf[packet.Sender](m).SendParts(d, parts); err != nil {
					t.Fatal(err)
				}
				synctest.Wait()
				sent, tooLong := tap.Take(), 0
				var got [][]byte // the reverse of the order of delivery
				for i, p := range nodetest.ReadBack(t, c, sent) {
					got = append(p.User, got...)
					if len(sent[i].Buf) > packet.SafePacket {
						tooLong++
					}
				}
				if len(sent) != tc.packets || tooLong != tc.tooLong {
					t.Errorf("%d packets, %d of them too long", len(sent), tooLong)
				}
				if !slices.EqualFunc(got, tc.msgs, slices.Equal) {
					t.Error("the messages or their order have changed")
				}
			})
		})
	}
}

func TestMissedBroadcastsSharePacketsThatFit(t *testing.T) {
	for excess, packets := range map[int]int{0: 1, 1: 2, 500: 2} {
		synctest.Test(t, func(t *testing.T) {
			c, tap := nodetest.TapConfig("a")
			c.UDPBufferSize = 512 // too small to be split for a tunnel
			m := nodetest.Start(t, c)
			s := nodetest.PartOf[packet.Sender](m)
			s.SendMissed(nodetest.EndpointOf(m), [][]byte{make([]byte, 100), make([]byte, s.Room()-100-2*(1+wire.CompoundPartLen)+excess)})
			synctest.Wait()
			if got := len(tap.Take()); got != packets {
				t.Errorf("%d bytes too many: %d packets", excess, got)
			}
		})
	}
}
