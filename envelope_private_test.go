package memberlist

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/metertest"
	"github.com/swimguard/memberlist/internal/wire"
)

// A proxy in front of the node may remove the label with which a message was
// authenticated.
func TestSkipInboundLabelCheckAcceptsWhatWasCutOff(t *testing.T) {
	c, _ := tapConfig("a")
	c.Label, c.SkipInboundLabelCheck = "blue", true
	c.Keyring, _ = NewKeyring(nil, make([]byte, 16))
	m := reader(c, nil, 0).m
	for _, carried := range []string{"", "blue"} {
		frame, err := m.encodeFrame(whole([]byte{byte(wire.TypeUser), 1, 2, 3}), m.label)
		if err != nil {
			t.Fatal(err)
		}
		r := reader(c, frame, 1<<14)
		r.openerLabel = []byte(carried)
		if kind, err := r.readType(); err != nil || kind != wire.TypeUser {
			t.Errorf("a stream that carries %q: %v, %v", carried, kind, err)
		}
		if string(r.label()) != "blue" {
			t.Errorf("a stream that carries %q is answered under %q", carried, r.label())
		}

		packet, err := c.Keyring.primary().seal(labelHeader(carried), sealUnpadded, []byte{byte(wire.TypeUser), 1, 2, 3}, m.label)
		if err != nil {
			t.Fatal(err)
		}
		p := packetReader{m: m}
		if body, ok := p.unwrap(packet); !ok || len(body) != 4 {
			t.Errorf("a packet that carries %q is dropped", carried)
		}
	}
}

func withPolicy(policy SealPolicy, also func(*Config)) func(*Config) {
	return func(c *Config) { c.SealPolicy = policy; also(c) }
}

var required = withPolicy(SealRequired, keyed(1))

// receives gives the node a copy of a packet, and returns what the node has sent since the last call.
func (w *wiretap) receives(packet []byte) []tapPacket {
	w.tap.packets <- packetOf(bytes.Clone(packet))
	synctest.Wait()
	return w.tap.take()
}

// messages returns how many user messages the Delegate has got since the last call.
func (w *wiretap) messages() int {
	synctest.Wait()
	return strings.Count(strings.Join(w.user.take(), " "), "NotifyMsg")
}

func wantReasons(t *testing.T, sink *metertest.Sink, want ...string) {
	t.Helper()
	synctest.Wait()
	if got := sink.Reasons(); !slices.Equal(got, want) {
		t.Errorf("dropped as %q, want %q", got, want)
	}
	sink.Forget()
}

// The vectors of docs/formats.md. internal/seal shows that a sender makes these bytes.
func TestSealVersion2(t *testing.T) {
	for _, vector := range []string{
		"02adc3383f11223344556677886b49d2000000000143af1fb6233161cbf682a9d3a988454cb159c3a6932f",
		"03adc3383f11223344556677886b49d2000000000143af1fb62331915f9954561e313228882f637a441dae",
	} {
		t.Run(vector[:2], func(t *testing.T) {
			sink := metertest.NewSink(t)
			synctest.Test(t, func(t *testing.T) {
				time.Sleep(time.Until(time.Unix(1800000000, 0)))
				configure := func(c *Config) {
					c.Label, c.SealPolicy = "blue", SealRequired
					for i := range byte(32) {
						c.SecretKey = append(c.SecretKey, i)
					}
				}
				n2, n3 := newWiretap(t, "n2", sink, configure), newWiretap(t, "n3", sink, configure)
				packet := append(labelHeader("blue"), unhex(t, vector)...)
				for bit := range 8 * len(packet) {
					changed := bytes.Clone(packet)
					changed[bit/8] ^= 1 << (bit % 8)
					if sent := n2.receives(changed); len(sent) > 0 || n2.messages() > 0 || len(sink.Reasons()) != 1 {
						t.Errorf("bit %d: %d answers, dropped as %q", bit, len(sent), sink.Reasons())
					}
					sink.Forget()
				}
				n2.receives(packet)
				if got := n2.user.take(); !slices.Equal(got, []string{fmt.Sprintf("NotifyMsg %x", "hello")}) {
					t.Errorf("the Delegate got %q", got)
				}
				n2.receives(packet)
				wantReasons(t, sink, "replay")
				n3.receives(packet)
				if got, named := n3.messages(), vector[:2] == "03"; (got == 0) != named || n2.messages() > 0 {
					t.Errorf("another node got %d messages, or the recipient got a second one", got)
				}
			})
		})
	}
	t.Run("allocations", func(t *testing.T) {
		n := newIdle(t, 100, withPolicy(SealRequired, withKey), withLabel)
		budget(t, "ping and its ack", 0, n.sealAndHandle(n.ping()))
		if !n.answered() {
			t.Error("no ack")
		}
	})
}

// sealAndHandle returns a function that makes a new packet of msg, as a member would, and handles it.
func (n *idle) sealAndHandle(msg []byte) func() {
	buffers, parts, d := new(packetBuffers), [][]byte{msg}, &swim.Datagram{To: swim.Endpoint{Name: n.m.name}}
	return func() {
		n.out, _, _ = n.m.encodePacket(buffers, n.out[:0], parts, d)
		n.handle(n.out)
	}
}

// BenchmarkSealing measures the sender and the receiver of a packet together, without sockets. The message is an
// ack that nobody waits for, so that the encryption is most of the work.
func BenchmarkSealing(b *testing.B) {
	for _, size := range []int{100, 1350} {
		for i, policy := range []SealPolicy{SealCompatible, SealRequired} {
			b.Run(fmt.Sprintf("%d bytes/version %d", size, i+1), func(b *testing.B) {
				n := newIdle(b, 2, withPolicy(policy, withKey), uncompressed)
				packet := n.sealAndHandle(wire.Ack{SeqNo: 1, Payload: make([]byte, size-19)}.Append(nil))
				b.ReportAllocs()
				for b.Loop() {
					packet()
				}
			})
		}
	}
}

// through returns a dial function that leads to the node. If change is not nil, it gets each frame and returns
// the bytes to deliver instead. n counts the frames of both directions from 1. The stream must have no label.
func (w *wiretap) through(change func(n int, frame []byte) []byte) func(Address, time.Duration) (net.Conn, error) {
	return func(Address, time.Duration) (net.Conn, error) {
		dialer, from := net.Pipe()
		if change == nil {
			w.tap.streams <- from
			return dialer, nil
		}
		to, listener := net.Pipe()
		w.tap.streams <- listener
		pass := func(n int, from, to net.Conn) {
			defer to.Close()
			for ; ; n += 2 {
				header := make([]byte, frameHeaderLen)
				if _, err := io.ReadFull(from, header); err != nil {
					return
				}
				frame := append(header, make([]byte, binary.BigEndian.Uint32(header[1:]))...)
				io.ReadFull(from, frame[frameHeaderLen:])
				to.Write(change(n, frame))
			}
		}
		go pass(1, from, to)
		go pass(2, to, from)
		return dialer, nil
	}
}

func TestOnlyANewProofCounts(t *testing.T) {
	sink := metertest.NewSink(t)
	synctest.Test(t, func(t *testing.T) {
		a, b := newWiretap(t, "a", sink, required), newWiretap(t, "b", sink, required)
		SetClock(a.Memberlist, -time.Hour)
		packet := a.packet(t)
		proof := a.receives(b.receives(packet)[0].buf)[0].buf

		restarted := newWiretap(t, "b", sink, required)
		restarted.receives(packet)
		restarted.receives(proof)
		wantReasons(t, sink, "replay")

		time.Sleep((seal.ProofTime + 1) * time.Second)
		b.receives(proof)
		wantReasons(t, sink, "replay", "unproven")
		if b.messages()+restarted.messages() > 0 {
			t.Error("the packet was used")
		}

		challenge := b.receives(packet)[0].buf
		b.receives(packet)
		b.receives(a.receives(challenge)[0].buf)
		if wantReasons(t, sink, "replay"); b.messages() != 1 {
			t.Error("two copies of the packet have waited, and not exactly one was used")
		}
	})
}

// Packets and streams use the configured algorithm. Members with different algorithms
// understand each other.
func TestCompressionAlgorithm(t *testing.T) {
	text := []byte(strings.Repeat("all members hear of it, ", 30))
	for algo, number := range map[CompressionAlgorithm]uint8{
		"":                         wire.AlgoLZW,
		CompressionAlgorithmLZW:    wire.AlgoLZW,
		CompressionAlgorithmSnappy: wire.AlgoSnappy,
	} {
		synctest.Test(t, func(t *testing.T) {
			var network MockNetwork
			c := testConfig(&network, "a")
			c.CompressionAlgorithm = algo
			a := start(t, c)
			d := new(userDelegate)
			c = testConfig(&network, "b")
			c.Delegate = d
			b := start(t, c)
			join(t, a, b)

			user := append([]byte{byte(wire.TypeUser)}, text...)
			packet, _, err := a.encodePacket(new(packetBuffers), make([]byte, 0, 2000), [][]byte{user}, new(swim.Datagram))
			if err != nil {
				t.Fatal(err)
			}
			frame, err := a.encodeFrame(whole(user), a.label)
			if err != nil {
				t.Fatal(err)
			}
			for what, got := range map[string][]byte{"packet": packet, "frame": frame} {
				var m wire.Compressed
				if wire.Type(got[0]) != wire.TypeCompress {
					t.Fatalf("%q: %s is of type %d", algo, what, got[0])
				}
				if _, err := m.Decode(got[1:]); err != nil || m.Algo != number {
					t.Errorf("%q: %s has algorithm %d, %v, want %d", algo, what, m.Algo, err, number)
				}
				if plain, err := wire.Decompress(nil, &m, len(user)); err != nil || !bytes.Equal(plain, user) {
					t.Errorf("%q: %s holds %q, %v", algo, what, plain, err)
				}
			}

			synctest.Wait()
			d.take()
			for _, send := range []func(*Node, []byte) error{a.SendBestEffort, a.SendReliable} {
				if err := send(b.LocalNode(), text); err != nil {
					t.Fatal(err)
				}
			}
			synctest.Wait()
			arrived := 0
			for _, call := range d.take() {
				if strings.HasPrefix(call, "NotifyMsg ") {
					arrived++
				}
			}
			if arrived != 2 {
				t.Errorf("%q: %d of 2 messages arrived", algo, arrived)
			}
			a.Shutdown()
			b.Shutdown()
		})
	}
}
