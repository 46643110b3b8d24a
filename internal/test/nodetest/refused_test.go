// What happens to packets and streams that a node refuses because of a key, a label or
// damage.

package nodetest

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	metrics "github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/metertest"
	"github.com/swimguard/memberlist/internal/wire"
)

// wiretap is a node whose packets and frames the test takes, changes and delivers.
type wiretap struct {
	*memberlist.Memberlist
	tap  *TapTransport
	user *UserDelegate
}

func newWiretap(t *testing.T, name string, sink *metertest.Sink, configure func(*memberlist.Config)) *wiretap {
	t.Helper()
	c, tap := TapConfig(name)
	w := &wiretap{tap: tap, user: &UserDelegate{State: []byte("the state of " + name)}}
	c.Delegate, c.MetricLabels = w.user, []metrics.Label{sink.Label}
	configure(c)
	w.Memberlist = Start(t, c)
	return w
}

// frame returns the frame with which the node begins a join.
func (w *wiretap) frame(t *testing.T) (sent []byte) {
	t.Helper()
	done := make(chan []byte)
	w.tap.Dialed = func(memberlist.Address, time.Duration) (net.Conn, error) {
		near, far := net.Pipe()
		go func() {
			defer far.Close()
			far.SetDeadline(time.Now().Add(time.Second))
			b, _ := io.ReadAll(far)
			done <- b
		}()
		return near, nil
	}
	go func() { sent = <-done; close(done) }()
	if _, err := w.Join([]string{"127.0.0.1:9"}); err == nil {
		t.Fatal("a join without an answer succeeded")
	}
	<-done
	return sent
}

// packet returns a packet with which the node sends a user message.
func (w *wiretap) packet(t *testing.T) []byte {
	t.Helper()
	w.tap.Take()
	if err := w.SendBestEffort(&memberlist.Node{Name: "b", Addr: net.IPv4(127, 0, 0, 1), Port: 9, PMax: 5}, []byte("a word")); err != nil {
		t.Fatal(err)
	}
	synctest.Wait()
	sent := w.tap.Take()
	if len(sent) != 1 {
		t.Fatalf("%d packets", len(sent))
	}
	return sent[0].Buf
}

// answers returns what the node answers to a stream of these bytes.
func (w *wiretap) answers(b []byte) []byte {
	near, far := net.Pipe()
	defer near.Close()
	w.tap.Streams <- &inputConn{Conn: far, in: b}
	reply, _ := io.ReadAll(near)
	return reply
}

// Configurations of the two nodes, and changes to the bytes between them.

func nothingSet(*memberlist.Config) {}

func keyed(keys ...byte) func(*memberlist.Config) {
	return func(c *memberlist.Config) {
		c.Keyring = new(memberlist.Keyring)
		for _, k := range keys {
			c.Keyring.AddKey(FilledKey(k, 16))
		}
	}
}

func labelled(label string, also func(*memberlist.Config)) func(*memberlist.Config) {
	return func(c *memberlist.Config) { c.Label = label; also(c) }
}

func untouched(b []byte) []byte { return b }

func flipAt(i int) func([]byte) []byte {
	return func(b []byte) []byte { b[(i+len(b))%len(b)] ^= 1; return b }
}

func cutTo(n int) func([]byte) []byte {
	return func(b []byte) []byte { return b[:min(len(b), (n+len(b))%len(b))] }
}

// lengthen changes the length in the header of an encrypted frame.
func lengthen(by int) func([]byte) []byte {
	return func(b []byte) []byte {
		binary.BigEndian.PutUint32(b[1:], uint32(int(binary.BigEndian.Uint32(b[1:]))+by))
		return b
	}
}

func versionTo(v byte) func([]byte) []byte {
	return func(b []byte) []byte { b[frameHeaderLen] = v; return b }
}

// The dialer gets an error that it can match. The listener counts the stream under its
// reason.
func TestRefusedStreamsSayWhy(t *testing.T) {
	sink := metertest.NewSink(t)
	compressed := func(c *memberlist.Config) { c.EnableCompression = true }
	outgoingPlain := func(c *memberlist.Config) { keyed(1)(c); c.GossipVerifyOutgoing = false }
	for _, tc := range []struct {
		name             string
		dialer, listener func(*memberlist.Config)
		tamper           func([]byte) []byte
		want             error
		reason           string
	}{
		{"wrong key", keyed(1), keyed(2), untouched, memberlist.ErrDecrypt, "decrypt"},
		{"wrong key among several", keyed(1, 2), keyed(3, 4), untouched, memberlist.ErrDecrypt, "decrypt"},
		{"a key that was removed", keyed(1, 2), keyed(2), untouched, memberlist.ErrDecrypt, "decrypt"},
		{"wrong label", labelled("blue", nothingSet), labelled("pink", nothingSet), untouched, memberlist.ErrLabelMismatch, "label"},
		{"wrong label, encrypted", labelled("blue", keyed(1)), labelled("pink", keyed(1)), untouched, memberlist.ErrLabelMismatch, "label"},
		{"no label", nothingSet, labelled("pink", nothingSet), untouched, memberlist.ErrLabelMismatch, "label"},
		{"a label too many", labelled("blue", nothingSet), nothingSet, untouched, memberlist.ErrLabelMismatch, "label"},
		{"label exchanged on the way", labelled("blue", keyed(1)), labelled("pink", keyed(1)), func(b []byte) []byte {
			return bytes.Replace(b, []byte("blue"), []byte("pink"), 1)
		}, memberlist.ErrDecrypt, "decrypt"},
		{"label cut off", labelled("blue", nothingSet), labelled("blue", nothingSet), cutTo(4), memberlist.ErrLabelMismatch, "truncated"},
		{"not encrypted", nothingSet, keyed(1), untouched, memberlist.ErrEncryptionNotConfigured, "not encrypted"},
		{"not encrypted, answered in plaintext", nothingSet, outgoingPlain, untouched, memberlist.ErrNotEncrypted, "not encrypted"},
		{"encrypted for nothing", keyed(1), nothingSet, untouched, memberlist.ErrNotEncrypted, "encrypted"},
		{"type flipped", keyed(1), keyed(1), flipAt(0), memberlist.ErrNotEncrypted, "not encrypted"},
		{"length too short", keyed(1), keyed(1), lengthen(-1), memberlist.ErrDecrypt, "decrypt"},
		{"length too long", keyed(1), keyed(1), lengthen(1), memberlist.ErrMalformed, "truncated"},
		{"length absurd", keyed(1), keyed(1), lengthen(1 << 30), memberlist.ErrMalformed, "malformed"},
		{"version flipped", keyed(1), keyed(1), versionTo(sealPadded), memberlist.ErrDecrypt, "decrypt"},
		{"version unknown", keyed(1), keyed(1), versionTo(7), memberlist.ErrDecrypt, "encryption version"},
		{"nonce flipped", keyed(1), keyed(1), flipAt(frameHeaderLen + 1), memberlist.ErrDecrypt, "decrypt"},
		{"body flipped", keyed(1), keyed(1), flipAt(frameHeaderLen + sealHeaderSize + 7), memberlist.ErrDecrypt, "decrypt"},
		{"tag flipped", keyed(1), keyed(1), flipAt(-1), memberlist.ErrDecrypt, "decrypt"},
		{"cut off in the header", keyed(1), keyed(1), cutTo(3), memberlist.ErrMalformed, "truncated"},
		{"cut off", keyed(1), keyed(1), cutTo(40), memberlist.ErrMalformed, "truncated"},
		{"last byte missing", keyed(1), keyed(1), cutTo(-1), memberlist.ErrMalformed, "truncated"},
		{"cut off, compressed", compressed, nothingSet, cutTo(-1), memberlist.ErrMalformed, "truncated"},
		{"cut off, plain", nothingSet, nothingSet, cutTo(-1), memberlist.ErrMalformed, "truncated"},
		{"flipped, compressed", compressed, nothingSet, flipAt(7), memberlist.ErrMalformed, "malformed"},
		{"flipped, plain", nothingSet, nothingSet, flipAt(2), memberlist.ErrMalformed, "malformed"},
		{"type flipped, plain", nothingSet, nothingSet, func(b []byte) []byte { b[0] ^= 0x40; return b }, memberlist.ErrMalformed, "malformed"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dialer, listener := newWiretap(t, "dialer", sink, tc.dialer), newWiretap(t, "listener", sink, tc.listener)
				frame := dialer.frame(t)
				sink.Forget()
				reply := listener.answers(tc.tamper(frame))
				synctest.Wait()
				if got := sink.Reasons(); !slices.Equal(got, []string{tc.reason}) {
					t.Errorf("counted under %q, want %q", got, tc.reason)
				}
				dialer.tap.Dialed = AnswerWith(reply)
				_, err := dialer.Join([]string{"127.0.0.1:9"})
				if !errors.Is(err, tc.want) {
					t.Errorf("the dialer sees %v, want %v", err, tc.want)
				}
				if errors.Is(err, io.EOF) && tc.want != memberlist.ErrLabelMismatch {
					t.Errorf("the dialer sees %v, which is EOF", err)
				}
				if n, m := dialer.NumMembers(), listener.NumMembers(); n != 1 || m != 1 {
					t.Errorf("%d and %d members, as if something had been merged", n, m)
				}
			})
		})
	}
}

// A recorded packet cannot be replayed on a stream, nor a frame as a packet, although the
// key is right.
func TestPacketsAndStreamsCannotStandInForEachOther(t *testing.T) {
	sink := metertest.NewSink(t)
	synctest.Test(t, func(t *testing.T) {
		a, b := newWiretap(t, "a", sink, keyed(1)), newWiretap(t, "b", sink, keyed(1))
		frame, packet := a.frame(t), a.packet(t)
		sink.Forget()
		asFrame := append([]byte{byte(wire.TypeEncrypt), 0, 0, 0, byte(len(packet))}, packet...)
		a.tap.Dialed = AnswerWith(b.answers(asFrame))
		if _, err := a.Join([]string{"127.0.0.1:9"}); !errors.Is(err, memberlist.ErrDecrypt) {
			t.Errorf("a packet on a stream: the dialer sees %v", err)
		}
		for _, p := range [][]byte{frame, frame[frameHeaderLen:]} {
			b.tap.Packets <- &memberlist.Packet{Buf: p}
		}
		synctest.Wait()
		if got, want := sink.Reasons(), []string{"decrypt", "encryption version", "decrypt"}; !slices.Equal(got, want) {
			t.Errorf("counted under %q, want %q", got, want)
		}
	})
}

// With SkipInboundLabelCheck the sender chooses the label. An attacker could use the header of a
// recorded frame as the label, and the frame would then pass as an authentic packet.
func TestHeaderOfAFrameIsNoLabel(t *testing.T) {
	sink := metertest.NewSink(t)
	synctest.Test(t, func(t *testing.T) {
		b := newWiretap(t, "b", sink, func(c *memberlist.Config) { keyed(1)(c); c.SkipInboundLabelCheck = true })
		frame := sealedFrame(FilledKey(1, 16), wire.UserHeader{}.Append(nil))
		b.tap.Packets <- &memberlist.Packet{Buf: append([]byte{byte(wire.TypeLabel), frameHeaderLen}, frame...)}
		synctest.Wait()
		if got, want := sink.Reasons(), []string{"label"}; !slices.Equal(got, want) {
			t.Errorf("counted under %q, want %q", got, want)
		}
	})
}

// R75: a client that speaks HTTP to the port and waits for the end of the answer gets it
// at once. Its stream does not stay open until TCPTimeout.
func TestRefusedStreamsEndWithTheAnswer(t *testing.T) {
	c := Loopback("a")
	c.TCPTimeout = time.Hour
	m := Start(t, c)
	conn, err := net.Dial("tcp", m.LocalNode().Address())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(30 * time.Second))
	conn.Write([]byte("GET / HTTP/1.1\r\nHost: a\r\n\r\n"))
	if answer, err := io.ReadAll(conn); err != nil || len(answer) == 0 {
		t.Errorf("%q, %v", answer, err)
	}
}

// A refused packet is counted, and has no other effect.
func TestRefusedPacketsAreCountedByReason(t *testing.T) {
	sink := metertest.NewSink(t)
	for _, tc := range []struct {
		name             string
		sender, receiver func(*memberlist.Config)
		tamper           func([]byte) []byte
		reason           string
	}{
		{"wrong key", keyed(1), keyed(2), untouched, "decrypt"},
		{"wrong label", labelled("blue", nothingSet), labelled("pink", nothingSet), untouched, "label"},
		{"no label", keyed(1), labelled("pink", keyed(1)), untouched, "label"},
		{"label exchanged on the way", labelled("blue", keyed(1)), labelled("pink", keyed(1)), func(b []byte) []byte {
			return bytes.Replace(b, []byte("blue"), []byte("pink"), 1)
		}, "decrypt"},
		{"label cut off", labelled("blue", nothingSet), labelled("blue", nothingSet), cutTo(4), "label"},
		{"not encrypted", nothingSet, keyed(1), untouched, "encryption version"},
		{"version flipped", keyed(1), keyed(1), flipAt(0), "malformed"},
		{"version unknown", keyed(1), keyed(1), func(b []byte) []byte { b[0] = 7; return b }, "encryption version"},
		{"nonce flipped", keyed(1), keyed(1), flipAt(1), "decrypt"},
		{"body flipped", keyed(1), keyed(1), flipAt(sealHeaderSize), "decrypt"},
		{"tag flipped", keyed(1), keyed(1), flipAt(-1), "decrypt"},
		{"last byte missing", keyed(1), keyed(1), cutTo(-1), "decrypt"},
		{"cut off", keyed(1), keyed(1), cutTo(20), "malformed"},
		{"flipped, plain", nothingSet, nothingSet, flipAt(-1), "checksum"},
		{"last byte missing, plain", nothingSet, nothingSet, cutTo(-1), "checksum"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				sender, receiver := newWiretap(t, "a", sink, tc.sender), newWiretap(t, "b", sink, tc.receiver)
				packet := sender.packet(t)
				sink.Forget()
				receiver.tap.Packets <- &memberlist.Packet{Buf: tc.tamper(packet)}
				synctest.Wait()
				if got := sink.Reasons(); !slices.Equal(got, []string{tc.reason}) {
					t.Errorf("counted under %q, want %q", got, tc.reason)
				}
				for _, call := range receiver.user.Take() {
					if strings.HasPrefix(call, "NotifyMsg") {
						t.Errorf("delivered: %s", call)
					}
				}
			})
		})
	}
}

// receives gives the node a copy of a packet, and returns what the node has sent since the last call.
func (w *wiretap) receives(packet []byte) []TapPacket {
	w.tap.Packets <- PacketOf(bytes.Clone(packet))
	synctest.Wait()
	return w.tap.Take()
}

// messages returns how many user messages the Delegate has got since the last call.
func (w *wiretap) messages() int {
	synctest.Wait()
	return strings.Count(strings.Join(w.user.Take(), " "), "NotifyMsg")
}

// through returns a dial function that leads to the node. If change is not nil, it gets each frame and returns
// the bytes to deliver instead. n counts the frames of both directions from 1. The stream must have no label.
func (w *wiretap) through(change func(n int, frame []byte) []byte) func(memberlist.Address, time.Duration) (net.Conn, error) {
	return func(memberlist.Address, time.Duration) (net.Conn, error) {
		dialer, from := net.Pipe()
		if change == nil {
			w.tap.Streams <- from
			return dialer, nil
		}
		to, listener := net.Pipe()
		w.tap.Streams <- listener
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
