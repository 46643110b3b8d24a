package packet_test

import (
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/shell/packet"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/wire"
)

// Members announce their addresses without a zone, and the system reports senders with one.
func TestLinkLocalSenderIsKnownWithoutItsZone(t *testing.T) {
	from := &net.UDPAddr{IP: net.ParseIP("fe80::2"), Port: 7946, Zone: "eth0"}
	for own, want := range map[string]string{
		"fe80::1":     "[fe80::2]:7946",
		"2001:db8::1": "[fe80::2%eth0]:7946", // no bound address could supply the zone of an answer
	} {
		c := nodetest.Loopback("a")
		c.AdvertiseAddr = own
		r := nodetest.PartOf[packet.Reader](nodetest.Start(t, c))
		if got := r.SenderOf(&packet.Packet{From: from}).Addr; got != netip.MustParseAddrPort(want) {
			t.Errorf("at %s the sender is %v, want %s", own, got, want)
		}
	}
}

func userMessage(text string) []byte { return append([]byte{byte(wire.TypeUser)}, text...) }

// Packets that wait in the channel are handled together. Their user messages and events keep the order of single packets.
func TestBurstKeepsTheOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := nodetest.TapConfig("a")
		d := new(nodetest.UserDelegate)
		c.Delegate, c.Events = d, d
		tap.Packets = make(chan *memberlist.Packet, 8)
		for _, b := range [][]byte{
			userMessage("1"),
			userMessage("2"),
			wire.AppendCompound(nil, [][]byte{userMessage("4"), userMessage("3")}),
			nodetest.AliveMessage("b", 2),
			userMessage("5"),
		} {
			tap.Packets <- &memberlist.Packet{Buf: b}
		}
		nodetest.Start(t, c)
		synctest.Wait()
		calls := d.Take()
		for _, order := range [][]string{
			{"NotifyMsg 31", "NotifyMsg 32", "NotifyMsg 33", "NotifyMsg 34", "NotifyMsg 35"},
			{"NotifyJoin b", "NotifyMsg 35"},
		} {
			if got := slices.DeleteFunc(slices.Clone(calls), func(c string) bool { return !slices.Contains(order, c) }); !slices.Equal(got, order) {
				t.Errorf("%q, want the order %q", calls, order)
			}
		}
	})
}

// A message stays in its packet only if nobody uses that memory again, and if little else stays alive with it.
func TestWhichUserMessagesAreCopied(t *testing.T) {
	for _, tc := range []struct {
		name            string
		packet          []byte
		channel, copied bool
	}{
		{"from the channel", userMessage("m"), true, false},
		{"from a socket", userMessage("m"), false, true},
		{"in a large buffer", slices.Grow(userMessage("m"), 64<<10), true, true},
		{"in a compound", wire.AppendCompound(nil, [][]byte{userMessage("m")}), true, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			c, tap := nodetest.TapConfig("a")
			var got []string
			c.Delegate = nodetest.MsgFunc(func(b []byte) {
				got = append(got, string(b))
				b[0] = 'x'
			})
			if m := nodetest.Start(t, c); tc.channel {
				tap.Packets <- &memberlist.Packet{Buf: tc.packet}
			} else {
				nodetest.PartOf[packet.Reader](m).Receive(&packet.Packet{Buf: tc.packet})
			}
			synctest.Wait()
			if copied := strings.HasSuffix(string(tc.packet), "m"); copied != tc.copied || !slices.Equal(got, []string{"m"}) {
				t.Errorf("%s: got %q, copied: %v", tc.name, got, copied)
			}
		})
	}
}

func TestOnlyAProbeAsksThePingDelegate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int32
		c, _ := nodetest.TapConfig("a")
		c.Ping = nodetest.AckFunc(func() []byte { return []byte{byte(calls.Add(1))} })
		nodetest.Tell(nodetest.Start(t, c), wire.Ping{SeqNo: 1}, wire.IndirectPing{SeqNo: 2}, wire.Ping{SeqNo: 3, Bare: true})
		if calls.Load() != 1 {
			t.Errorf("%d calls", calls.Load())
		}
	})
}
