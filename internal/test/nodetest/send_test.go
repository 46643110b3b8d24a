package nodetest

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

func TestPacketsAreFramedAsConfigured(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, version := range []uint8{1, 2, 5} {
			for _, label := range []string{"", "blue"} {
				for _, key := range [][]byte{nil, make([]byte, 16), make([]byte, 32)} {
					for _, compress := range []bool{false, true} {
						for _, pmax := range []uint8{4, 5} {
							c, tap := TapConfig("a")
							c.ProtocolVersion, c.Label, c.SecretKey, c.EnableCompression = version, label, key, compress
							m, err := memberlist.Create(c)
							if err != nil {
								t.Fatal(err)
							}
							msg := bytes.Repeat([]byte("abcdefgh"), 50)
							if err := m.SendBestEffort(&memberlist.Node{Name: "b", Addr: net.IPv4(10, 0, 0, 2), Port: 2, PMax: pmax}, msg); err != nil {
								t.Error(err)
							}
							sent := tap.Take()
							got := ReadBack(t, c, sent)
							if len(got) != 1 || len(got[0].User) != 1 || !bytes.Equal(got[0].User[0], msg) {
								t.Errorf("got %v", got)
							}
							if p := sent[0]; p.To != (memberlist.Address{Addr: "10.0.0.2:2", Name: "b"}) {
								t.Errorf("sent to %v", p.To)
							}
							if b := sent[0].Buf; key == nil {
								if label != "" {
									b = b[2+len(label):]
								}
								want := wire.TypeUser
								if compress {
									want = wire.TypeCompress
								}
								if pmax == 5 {
									if wire.Type(b[0]) != wire.TypeChecksum {
										t.Errorf("no checksum: %x", b[:8])
									}
									b = b[wire.ChecksumLen:]
								}
								if wire.Type(b[0]) != want {
									t.Errorf("type %d, want %d", b[0], want)
								}
							}
							m.Shutdown()
						}
					}
				}
			}
		}
	})
}

// R48, H10.
func TestPacketsKeepToTheConfiguredSize(t *testing.T) {
	for _, test := range []struct {
		name   string
		change func(c *memberlist.Config)
	}{
		{"plain", func(*memberlist.Config) {}},
		{"label", func(c *memberlist.Config) { c.Label = strings.Repeat("l", 100) }},
		{"encrypted", func(c *memberlist.Config) { c.SecretKey = make([]byte, 32) }},
		{"encrypted by version 1", func(c *memberlist.Config) { c.SecretKey, c.ProtocolVersion = make([]byte, 32), 1 }},
		{"all", func(c *memberlist.Config) { c.SecretKey, c.Label = make([]byte, 16), "label" }},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, tap := TapConfig("a")
				test.change(c)
				c.GossipInterval = 100 * time.Millisecond
				largest := 0
				c.Delegate = &UserDelegate{Broadcasts: func(overhead, limit int) [][]byte {
					return [][]byte{make([]byte, limit-overhead)} // fills the packet
				}}
				m := Start(t, c)
				Tell(m, testkit.Alive("b", 1, 2))
				time.Sleep(3 * time.Second)
				for _, p := range tap.Take() {
					largest = max(largest, len(p.Buf))
				}
				if largest > c.UDPBufferSize || largest < c.UDPBufferSize-30 {
					t.Errorf("the largest packet has %d bytes of %d", largest, c.UDPBufferSize)
				}
			})
		})
	}
}

// R45 to R47, H9: whatever a delegate adds to a packet, the ack in it arrives.
func TestUserBroadcastsNeverDamageWhatTheyRideOn(t *testing.T) {
	many := func(n, size int) [][]byte {
		msgs := make([][]byte, n)
		for i := range msgs {
			msgs[i] = bytes.Repeat([]byte{byte(i)}, size)
		}
		return msgs
	}
	for _, test := range []struct {
		name    string
		buffer  int
		msgs    [][]byte
		packets int
	}{
		{"none", 1400, nil, 1},
		{"one", 1400, many(1, 10), 1},
		{"empty ones", 1400, many(3, 0), 1},
		{"254 beside the ack", 1400, many(254, 0), 1},
		{"255 beside the ack", 1400, many(255, 0), 2},
		{"1000 tiny ones", 1400, many(1000, 1), 4},
		{"more than fits", 1400, many(3, 580), 2},
		{"one larger than a packet", 1400, many(1, 5000), 2},
		{"64 KiB less one", 10 << 20, many(2, wire.MaxPartLen-1), 1},
		{"64 KiB, which a compound cannot hold", 10 << 20, many(2, wire.MaxPartLen), 3},
		{"large and small", 10 << 20, append(many(1, 100000), many(3, 10)...), 2},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, tap := TapConfig("a")
				c.UDPBufferSize = test.buffer
				limits := 0
				d := new(UserDelegate)
				c.Delegate = d
				m := Start(t, c)
				Befriend(m)
				silence(t, m, tap)
				d.Broadcasts = func(overhead, limit int) [][]byte {
					if overhead != 3 || limit <= overhead || limit > test.buffer {
						t.Errorf("GetBroadcasts(%d, %d)", overhead, limit)
					}
					limits++
					return test.msgs
				}
				tap.Packets <- PingPacket("a", 7)
				synctest.Wait()
				got := ReadBack(t, c, tap.Take())
				if len(got) != test.packets || !slices.Equal(got[0].Acks, []uint32{7}) || limits != 1 {
					t.Fatalf("%d packets, acks %v, %d calls", len(got), got[0].Acks, limits)
				}
				var user [][]byte
				for _, p := range got {
					user = append(user, p.User...)
				}
				slices.SortFunc(user, bytes.Compare)
				want := slices.Clone(test.msgs)
				slices.SortFunc(want, bytes.Compare)
				if !slices.EqualFunc(user, want, bytes.Equal) {
					t.Errorf("%d messages arrived, want %d", len(user), len(want))
				}
			})
		})
	}
}

// R54 (ml#348).
func TestSendBestEffortAboveTheLimitIsAnError(t *testing.T) {
	c := Loopback("a")
	c.EnableCompression = false
	m := Start(t, c)
	d := &UserDelegate{}
	got := make(chan string, 1)
	d.SetOn(func(call string) { got <- call })
	c2 := Loopback("b")
	c2.Delegate = d
	b := Start(t, c2)
	if err := m.SendBestEffort(b.LocalNode(), make([]byte, udpPayloadMax)); !errors.Is(err, memberlist.ErrMessageTooLarge) {
		t.Errorf("one byte too long: %v", err)
	}
	if err := m.SendBestEffort(b.LocalNode(), make([]byte, 100<<20)); !errors.Is(err, memberlist.ErrMessageTooLarge) {
		t.Errorf("far too long: %v", err)
	}
	for _, size := range []int{0, LargeDatagram()} {
		if err := m.SendBestEffort(b.LocalNode(), make([]byte, size)); err != nil {
			t.Errorf("%d bytes: %v", size, err)
		}
		if call := <-got; len(call) != len("NotifyMsg ")+2*size {
			t.Errorf("%d bytes: %d arrived", size, (len(call)-len("NotifyMsg "))/2)
		}
	}
	if err := m.SendBestEffort(nil, nil); err == nil {
		t.Error("sent to nobody")
	}
}

// H20.
func TestSendReliableDoesNotWaitForEver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := TapConfig("a")
		c.Label = "blue"
		m := Start(t, c)
		var far net.Conn
		tap.Dialed = func(memberlist.Address, time.Duration) (net.Conn, error) {
			var near net.Conn
			near, far = net.Pipe() // the other end does not read
			return near, nil
		}
		to := &memberlist.Node{Name: "b", Addr: net.IPv4(10, 0, 0, 2)}
		began := time.Now()
		if err := m.SendReliable(to, []byte("x")); !errors.Is(err, os.ErrDeadlineExceeded) || time.Since(began) > 2*c.TCPTimeout {
			t.Errorf("%v after %v", err, time.Since(began))
		}
		if _, err := far.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("the stream was not closed: %v", err)
		}
		ctx, cancel := context.WithCancel(context.Background())
		time.AfterFunc(time.Second, cancel)
		if err := m.SendReliableContext(ctx, to, []byte("x")); !errors.Is(err, context.Canceled) {
			t.Error("cancelled:", err)
		}
		if err := m.SendReliable(to, make([]byte, wire.MaxUserMessage+1)); !errors.Is(err, memberlist.ErrMessageTooLarge) {
			t.Error("too long:", err)
		}
		if err := m.SendReliable(nil, nil); err == nil {
			t.Error("sent to nobody")
		}
	})
}

func TestReliableMessagesArriveWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, encrypted := range []bool{false, true} {
			var network memberlist.MockNetwork
			ca, cb := MockConfig(&network, "a"), MockConfig(&network, "b")
			if encrypted {
				ca.SecretKey = make([]byte, 32)
				cb.SecretKey = ca.SecretKey
			}
			sizes := make(chan int, 1)
			cb.Delegate = MsgFunc(func(b []byte) { sizes <- len(b) })
			a, b := Start(t, ca), Start(t, cb)
			for _, size := range []int{1, 5000, largeFrame, 5 << 20} {
				if err := a.SendReliable(b.LocalNode(), bytes.Repeat([]byte{'x'}, size)); err != nil {
					t.Error(err)
				}
				if got := <-sizes; got != size {
					t.Errorf("%d bytes arrived of %d", got, size)
				}
			}
		}
	})
}

// X24.
func TestAcksCarryAChecksumToMembersThatReadIt(t *testing.T) {
	for _, pmax := range []uint8{4, 5} {
		synctest.Test(t, func(t *testing.T) {
			c, tap := TapConfig("a")
			m := Start(t, c)
			reader := Friend
			reader.Vsn = []byte{1, pmax, 2, 0, 0, 0}
			Tell(m, reader)
			silence(t, m, tap)
			tap.Packets <- PingPacket("a", 7)
			synctest.Wait()
			sent := tap.Take()
			if len(sent) != 1 || (wire.Type(sent[0].Buf[0]) == wire.TypeChecksum) != (pmax == 5) {
				t.Errorf("PMax %d: %d packets, the first is %x", pmax, len(sent), sent[0].Buf)
			}
			if got := ReadBack(t, c, sent); len(got[0].Acks) != 1 {
				t.Errorf("PMax %d: no ack", pmax)
			}
		})
	}
}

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

func TestBroadcastThatFillsUDPBufferSizeIsSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := TapConfig("a")
		c.GossipInterval = 100 * time.Millisecond
		msg := noise(c.UDPBufferSize - 2 - 5 - userOverhead) // the headers of a compound and of a checksum
		c.Delegate = &UserDelegate{Broadcasts: func(overhead, limit int) [][]byte {
			if overhead+len(msg[0]) > limit {
				return nil
			}
			return msg
		}}
		Befriend(Start(t, c))
		time.Sleep(3 * time.Second)
		if !slices.ContainsFunc(ReadBack(t, c, tap.Take()), func(p Received) bool { return len(p.User) == 1 }) {
			t.Error("it was never sent")
		}
	})
}

// userOverhead is what a user broadcast costs in a packet, beside its bytes.
const userOverhead = 3

// udpPayloadMax is what one UDP datagram over IPv4 carries.
const udpPayloadMax = 65535 - 20 - 8

// largeFrame is from how many bytes a frame counts as large.
const largeFrame = 256 << 10
