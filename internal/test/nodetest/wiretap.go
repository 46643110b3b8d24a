package nodetest

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	metrics "github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/shell/envelope"
	"github.com/swimguard/memberlist/internal/test/metertest"
	"github.com/swimguard/memberlist/internal/wire"
)

// Wiretap is a node whose packets and frames the test takes, changes and delivers.
type Wiretap struct {
	*memberlist.Memberlist
	Tap  *TapTransport
	User *UserDelegate
}

func NewWiretap(t *testing.T, name string, sink *metertest.Sink, configure func(*memberlist.Config)) *Wiretap {
	t.Helper()
	c, tap := TapConfig(name)
	w := &Wiretap{Tap: tap, User: &UserDelegate{State: []byte("the state of " + name)}}
	c.Delegate, c.MetricLabels = w.User, []metrics.Label{sink.Label}
	configure(c)
	w.Memberlist = Start(t, c)
	return w
}

func Keyed(keys ...byte) func(*memberlist.Config) {
	return func(c *memberlist.Config) {
		c.Keyring = new(memberlist.Keyring)
		for _, k := range keys {
			c.Keyring.AddKey(FilledKey(k, 16))
		}
	}
}

// Through returns a dial function that leads to the node. If change is not nil, it gets each frame and returns
// the bytes to deliver instead. n counts the frames of both directions from 1. The stream must have no label.
func (w *Wiretap) Through(change func(n int, frame []byte) []byte) func(memberlist.Address, time.Duration) (net.Conn, error) {
	return func(memberlist.Address, time.Duration) (net.Conn, error) {
		dialer, from := net.Pipe()
		if change == nil {
			w.Tap.Streams <- from
			return dialer, nil
		}
		to, listener := net.Pipe()
		w.Tap.Streams <- listener
		pass := func(n int, from, to net.Conn) {
			defer to.Close()
			for ; ; n += 2 {
				header := make([]byte, envelope.FrameHeaderLen)
				if _, err := io.ReadFull(from, header); err != nil {
					return
				}
				frame := append(header, make([]byte, binary.BigEndian.Uint32(header[1:]))...)
				io.ReadFull(from, frame[envelope.FrameHeaderLen:])
				to.Write(change(n, frame))
			}
		}
		go pass(1, from, to)
		go pass(2, to, from)
		return dialer, nil
	}
}

func WithPolicy(policy memberlist.SealPolicy, also func(*memberlist.Config)) func(*memberlist.Config) {
	return func(c *memberlist.Config) { c.SealPolicy = policy; also(c) }
}

// Required gives a node a key and SealRequired.
var Required = WithPolicy(memberlist.SealRequired, Keyed(1))

// WantReasons checks for which reasons the nodes of sink have dropped something since the last call.
func WantReasons(t *testing.T, sink *metertest.Sink, want ...string) {
	t.Helper()
	synctest.Wait()
	if got := sink.Reasons(); !slices.Equal(got, want) {
		t.Errorf("dropped as %q, want %q", got, want)
	}
	sink.Forget()
}

// Packet returns a packet with which the node sends a user message.
func (w *Wiretap) Packet(t *testing.T) []byte {
	t.Helper()
	w.Tap.Take()
	if err := w.SendBestEffort(&memberlist.Node{Name: "b", Addr: net.IPv4(127, 0, 0, 1), Port: 9, PMax: 5}, []byte("a word")); err != nil {
		t.Fatal(err)
	}
	synctest.Wait()
	sent := w.Tap.Take()
	if len(sent) != 1 {
		t.Fatalf("%d packets", len(sent))
	}
	return sent[0].Buf
}

// Receives gives the node a copy of a packet, and returns what the node has sent since the last call.
func (w *Wiretap) Receives(packet []byte) []TapPacket {
	w.Tap.Packets <- PacketOf(bytes.Clone(packet))
	synctest.Wait()
	return w.Tap.Take()
}

// Messages returns how many user messages the Delegate has got since the last call.
func (w *Wiretap) Messages() int {
	synctest.Wait()
	return strings.Count(strings.Join(w.User.Take(), " "), "NotifyMsg")
}

// LabelHeader returns the bytes that precede a packet or stream with that label, which must not be empty.
func LabelHeader(label string) []byte {
	return append([]byte{byte(wire.TypeLabel), byte(len(label))}, label...)
}
