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

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/metertest"
	"github.com/swimguard/memberlist/internal/wire"
)

// frame returns the frame with which the node begins a join.
func (w *Wiretap) frame(t *testing.T) []byte {
	t.Helper()
	done := make(chan []byte, 1)
	w.Tap.Dialed = func(memberlist.Address, time.Duration) (net.Conn, error) {
		near, far := net.Pipe()
		go func() {
			defer far.Close()
			far.SetDeadline(time.Now().Add(time.Second))
			b, _ := io.ReadAll(far)
			done <- b
		}()
		return near, nil
	}
	if _, err := w.Join([]string{"127.0.0.1:9"}); err == nil {
		t.Fatal("a join without an answer succeeded")
	}
	return <-done
}

// answers returns what the node answers to a stream of these bytes.
func (w *Wiretap) answers(b []byte) []byte {
	near, far := net.Pipe()
	defer near.Close()
	w.Tap.Streams <- &InputConn{Conn: far, In: b}
	reply, _ := io.ReadAll(near)
	return reply
}

// Configurations of the two nodes, and changes to the bytes between them.

func nothingSet(*memberlist.Config) {}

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
	outgoingPlain := func(c *memberlist.Config) { Keyed(1)(c); c.GossipVerifyOutgoing = false }
	for _, tc := range []struct {
		name             string
		dialer, listener func(*memberlist.Config)
		tamper           func([]byte) []byte
		want             error
		reason           string
	}{
		{"wrong key", Keyed(1), Keyed(2), untouched, memberlist.ErrDecrypt, "decrypt"},
		{"wrong key among several", Keyed(1, 2), Keyed(3, 4), untouched, memberlist.ErrDecrypt, "decrypt"},
		{"a key that was removed", Keyed(1, 2), Keyed(2), untouched, memberlist.ErrDecrypt, "decrypt"},
		{"wrong label", labelled("blue", nothingSet), labelled("pink", nothingSet), untouched, memberlist.ErrLabelMismatch, "label"},
		{"wrong label, encrypted", labelled("blue", Keyed(1)), labelled("pink", Keyed(1)), untouched, memberlist.ErrLabelMismatch, "label"},
		{"no label", nothingSet, labelled("pink", nothingSet), untouched, memberlist.ErrLabelMismatch, "label"},
		{"a label too many", labelled("blue", nothingSet), nothingSet, untouched, memberlist.ErrLabelMismatch, "label"},
		{"label exchanged on the way", labelled("blue", Keyed(1)), labelled("pink", Keyed(1)), func(b []byte) []byte {
			return bytes.Replace(b, []byte("blue"), []byte("pink"), 1)
		}, memberlist.ErrDecrypt, "decrypt"},
		{"label cut off", labelled("blue", nothingSet), labelled("blue", nothingSet), cutTo(4), memberlist.ErrLabelMismatch, "truncated"},
		{"not encrypted", nothingSet, Keyed(1), untouched, memberlist.ErrEncryptionNotConfigured, "not encrypted"},
		{"not encrypted, answered in plaintext", nothingSet, outgoingPlain, untouched, memberlist.ErrNotEncrypted, "not encrypted"},
		{"encrypted for nothing", Keyed(1), nothingSet, untouched, memberlist.ErrNotEncrypted, "encrypted"},
		{"type flipped", Keyed(1), Keyed(1), flipAt(0), memberlist.ErrNotEncrypted, "not encrypted"},
		{"length too short", Keyed(1), Keyed(1), lengthen(-1), memberlist.ErrDecrypt, "decrypt"},
		{"length too long", Keyed(1), Keyed(1), lengthen(1), memberlist.ErrMalformed, "truncated"},
		{"length absurd", Keyed(1), Keyed(1), lengthen(1 << 30), memberlist.ErrMalformed, "malformed"},
		{"version flipped", Keyed(1), Keyed(1), versionTo(sealPadded), memberlist.ErrDecrypt, "decrypt"},
		{"version unknown", Keyed(1), Keyed(1), versionTo(7), memberlist.ErrDecrypt, "encryption version"},
		{"nonce flipped", Keyed(1), Keyed(1), flipAt(frameHeaderLen + 1), memberlist.ErrDecrypt, "decrypt"},
		{"body flipped", Keyed(1), Keyed(1), flipAt(frameHeaderLen + sealHeaderSize + 7), memberlist.ErrDecrypt, "decrypt"},
		{"tag flipped", Keyed(1), Keyed(1), flipAt(-1), memberlist.ErrDecrypt, "decrypt"},
		{"cut off in the header", Keyed(1), Keyed(1), cutTo(3), memberlist.ErrMalformed, "truncated"},
		{"cut off", Keyed(1), Keyed(1), cutTo(40), memberlist.ErrMalformed, "truncated"},
		{"last byte missing", Keyed(1), Keyed(1), cutTo(-1), memberlist.ErrMalformed, "truncated"},
		{"cut off, compressed", compressed, nothingSet, cutTo(-1), memberlist.ErrMalformed, "truncated"},
		{"cut off, plain", nothingSet, nothingSet, cutTo(-1), memberlist.ErrMalformed, "truncated"},
		{"flipped, compressed", compressed, nothingSet, flipAt(7), memberlist.ErrMalformed, "malformed"},
		{"flipped, plain", nothingSet, nothingSet, flipAt(2), memberlist.ErrMalformed, "malformed"},
		{"type flipped, plain", nothingSet, nothingSet, func(b []byte) []byte { b[0] ^= 0x40; return b }, memberlist.ErrMalformed, "malformed"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dialer, listener := NewWiretap(t, "dialer", sink, tc.dialer), NewWiretap(t, "listener", sink, tc.listener)
				frame := dialer.frame(t)
				sink.Forget()
				reply := listener.answers(tc.tamper(frame))
				synctest.Wait()
				if got := sink.Reasons(); !slices.Equal(got, []string{tc.reason}) {
					t.Errorf("counted under %q, want %q", got, tc.reason)
				}
				dialer.Tap.Dialed = AnswerWith(reply)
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
		a, b := NewWiretap(t, "a", sink, Keyed(1)), NewWiretap(t, "b", sink, Keyed(1))
		frame, packet := a.frame(t), a.Packet(t)
		sink.Forget()
		asFrame := append([]byte{byte(wire.TypeEncrypt), 0, 0, 0, byte(len(packet))}, packet...)
		a.Tap.Dialed = AnswerWith(b.answers(asFrame))
		if _, err := a.Join([]string{"127.0.0.1:9"}); !errors.Is(err, memberlist.ErrDecrypt) {
			t.Errorf("a packet on a stream: the dialer sees %v", err)
		}
		for _, p := range [][]byte{frame, frame[frameHeaderLen:]} {
			b.Tap.Packets <- &memberlist.Packet{Buf: p}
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
		b := NewWiretap(t, "b", sink, func(c *memberlist.Config) { Keyed(1)(c); c.SkipInboundLabelCheck = true })
		frame := sealedFrame(FilledKey(1, 16), wire.UserHeader{}.Append(nil))
		b.Tap.Packets <- &memberlist.Packet{Buf: append([]byte{byte(wire.TypeLabel), frameHeaderLen}, frame...)}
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
		{"wrong key", Keyed(1), Keyed(2), untouched, "decrypt"},
		{"wrong label", labelled("blue", nothingSet), labelled("pink", nothingSet), untouched, "label"},
		{"no label", Keyed(1), labelled("pink", Keyed(1)), untouched, "label"},
		{"label exchanged on the way", labelled("blue", Keyed(1)), labelled("pink", Keyed(1)), func(b []byte) []byte {
			return bytes.Replace(b, []byte("blue"), []byte("pink"), 1)
		}, "decrypt"},
		{"label cut off", labelled("blue", nothingSet), labelled("blue", nothingSet), cutTo(4), "label"},
		{"not encrypted", nothingSet, Keyed(1), untouched, "encryption version"},
		{"version flipped", Keyed(1), Keyed(1), flipAt(0), "malformed"},
		{"version unknown", Keyed(1), Keyed(1), func(b []byte) []byte { b[0] = 7; return b }, "encryption version"},
		{"nonce flipped", Keyed(1), Keyed(1), flipAt(1), "decrypt"},
		{"body flipped", Keyed(1), Keyed(1), flipAt(sealHeaderSize), "decrypt"},
		{"tag flipped", Keyed(1), Keyed(1), flipAt(-1), "decrypt"},
		{"last byte missing", Keyed(1), Keyed(1), cutTo(-1), "decrypt"},
		{"cut off", Keyed(1), Keyed(1), cutTo(20), "malformed"},
		{"flipped, plain", nothingSet, nothingSet, flipAt(-1), "checksum"},
		{"last byte missing, plain", nothingSet, nothingSet, cutTo(-1), "checksum"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				sender, receiver := NewWiretap(t, "a", sink, tc.sender), NewWiretap(t, "b", sink, tc.receiver)
				packet := sender.Packet(t)
				sink.Forget()
				receiver.Tap.Packets <- &memberlist.Packet{Buf: tc.tamper(packet)}
				synctest.Wait()
				if got := sink.Reasons(); !slices.Equal(got, []string{tc.reason}) {
					t.Errorf("counted under %q, want %q", got, tc.reason)
				}
				for _, call := range receiver.User.Take() {
					if strings.HasPrefix(call, "NotifyMsg") {
						t.Errorf("delivered: %s", call)
					}
				}
			})
		})
	}
}
