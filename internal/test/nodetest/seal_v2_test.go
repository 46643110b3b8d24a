// Version 2 of the encryption between two nodes. The root package's security_test.go has whole clusters.

package nodetest

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/test/metertest"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// Each case sends a packet, a reliable message and a join from a to b.
func TestWhoUnderstandsVersion2(t *testing.T) {
	skipping := func(c *memberlist.Config) { Required(c); c.SkipInboundLabelCheck = true }
	sink := metertest.NewSink(t)
	for _, tc := range []struct {
		name   string
		a, b   func(*memberlist.Config)
		err    error
		reason string
	}{
		{"required", Required, Required, nil, ""},
		{"compressed", func(c *memberlist.Config) { Required(c); c.EnableCompression = true }, Required, nil, ""},
		{"to preferred", Required, WithPolicy(memberlist.SealPreferred, Keyed(1)), nil, ""},
		{"to compatible", Required, Keyed(1), nil, ""},
		{"another primary key", WithPolicy(memberlist.SealRequired, Keyed(2, 1)), WithPolicy(memberlist.SealRequired, Keyed(1, 2)), nil, ""},
		{"label", labelled("blue", Required), labelled("blue", Required), nil, ""},
		{"another label, not checked", labelled("blue", Required), labelled("green", skipping), nil, ""},
		{"no label, not checked", Required, labelled("green", skipping), nil, ""},
		{"another label", labelled("blue", Required), labelled("green", Required), memberlist.ErrLabelMismatch, "label"},
		{"foreign key", WithPolicy(memberlist.SealRequired, Keyed(2)), Required, memberlist.ErrDecrypt, "unknown key"},
		{"key used too early", WithPolicy(memberlist.SealRequired, Keyed(2, 1)), Required, memberlist.ErrDecrypt, "unknown key"},
		{"from compatible", Keyed(1), Required, memberlist.ErrSealPolicy, "old sealing"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a, b := NewWiretap(t, "a", sink, tc.a), NewWiretap(t, "b", sink, tc.b)
				a.Tap.Dialed = b.Through(nil)
				b.Receives(a.Packet(t))
				a.SendReliable(b.LocalNode(), []byte("a word"))
				if got := b.Messages(); got != 2 && tc.err == nil || got != 0 && tc.err != nil {
					t.Errorf("%d messages", got)
				}
				// Consul gives Join names such as this, for its transport.
				if _, err := a.Join([]string{"*.dc1/127.0.0.1:7000"}); !errors.Is(err, tc.err) {
					t.Errorf("Join: %v, want %v", err, tc.err)
				}
				if tc.err == nil {
					WantReasons(t, sink)
				} else {
					WantReasons(t, sink, tc.reason, tc.reason, tc.reason)
				}
			})
		})
	}
}

func TestProxyMayRemoveTheLabelOfVersion2(t *testing.T) {
	sink := metertest.NewSink(t)
	synctest.Test(t, func(t *testing.T) {
		skipping := labelled("blue", func(c *memberlist.Config) { Required(c); c.SkipInboundLabelCheck = true })
		a, b := NewWiretap(t, "a", sink, skipping), NewWiretap(t, "b", sink, skipping)
		a.Tap.Dialed = func(memberlist.Address, time.Duration) (net.Conn, error) {
			near, far := net.Pipe()
			go func() {
				io.ReadFull(far, LabelHeader("blue"))
				b.Tap.Streams <- far
			}()
			return near, nil
		}
		packet := a.Packet(t)
		b.Receives(packet[len(LabelHeader("blue")):])
		b.Receives(packet)
		if got := b.Messages(); got != 1 {
			t.Errorf("%d messages", got)
		}
		Join(t, a.Memberlist, b.Memberlist)
		WantReasons(t, sink, "replay")
	})
}

// An attacker on the path changes one frame of a join. The receiver of that frame merges nothing.
func TestChangedStreamsAreRefused(t *testing.T) {
	testkit.Heavy(t)
	const first, part = frameHeaderLen + seal.HeaderLen, seal.PartLen + seal.TagLen
	type frames = [5][]byte
	sink := metertest.NewSink(t)
	for name, change := range map[string]func(n int, this, earlier *frames) []byte{
		"recorded":       func(n int, _, earlier *frames) []byte { return earlier[n] },
		"reflected":      func(n int, this, _ *frames) []byte { return this[n-1] },
		"bit in header":  func(n int, this, _ *frames) []byte { return flipAt(first - 1)(this[n]) },
		"bit at the end": func(n int, this, _ *frames) []byte { return flipAt(-1)(this[n]) },
		"parts: cut": func(n int, this, _ *frames) []byte {
			return lengthen(first + 2*part - len(this[n]))(this[n][:first+2*part])
		},
		"parts: swapped": func(n int, this, _ *frames) []byte {
			f := this[n]
			return slices.Concat(f[:first], f[first+part:first+2*part], f[first:first+part], f[first+2*part:])
		},
		"parts: one recorded": func(n int, this, earlier *frames) []byte {
			copy(this[n][first+part:first+2*part], earlier[n][first+part:])
			return this[n]
		},
	} {
		for target := 2; target <= 4; target++ {
			if target == 2 && strings.HasPrefix(name, "parts") {
				continue
			}
			t.Run(fmt.Sprint(name, "/frame ", target), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					a, b := NewWiretap(t, "a", sink, Required), NewWiretap(t, "b", sink, Required)
					a.User.State, b.User.State = make([]byte, 3*seal.PartLen), make([]byte, 3*seal.PartLen)
					var this, earlier frames
					a.Tap.Dialed = b.Through(func(n int, f []byte) []byte { earlier[n] = f; return f })
					Join(t, a.Memberlist, b.Memberlist)
					synctest.Wait()
					a.User.Take()
					b.User.Take()
					sink.Forget()

					a.Tap.Dialed = b.Through(func(n int, f []byte) []byte {
						this[n] = f
						if n == target {
							return change(n, &this, &earlier)
						}
						return f
					})
					if _, err := a.Join([]string{Address(b.Memberlist)}); !errors.Is(err, memberlist.ErrDecrypt) {
						t.Errorf("Join: %v", err)
					}
					synctest.Wait()
					victim := a
					if target == 3 {
						victim = b
						WantReasons(t, sink, "replay")
					}
					if strings.Contains(fmt.Sprint(victim.User.Take()), "MergeRemoteState") {
						t.Error("the state was merged")
					}
				})
			})
		}
	}
}

// With SealRequired an answer in version 1 does not make the dialer use version 1. With SealPreferred it does.
func TestOnlySealPreferredFallsBack(t *testing.T) {
	sink := metertest.NewSink(t)
	for policy, want := range map[memberlist.SealPolicy][]bool{memberlist.SealRequired: {true}, memberlist.SealPreferred: {true, false}} {
		synctest.Test(t, func(t *testing.T) {
			a := NewWiretap(t, "a", sink, WithPolicy(policy, Keyed(1)))
			b := NewWiretap(t, "b", sink, WithPolicy(memberlist.SealPreferred, Keyed(1)))
			a.Tap.Dialed = b.Through(nil)
			Join(t, a.Memberlist, b.Memberlist)
			old := sealedFrame(FilledKey(1, 16), []byte{byte(wire.TypeChallenge)})
			var version2 []bool
			a.Tap.Dialed = b.Through(func(n int, f []byte) []byte {
				if n > 1 {
					return old
				}
				version2 = append(version2, seal.IsVersion2(f[frameHeaderLen:]))
				return f
			})
			err := a.SendReliable(b.LocalNode(), []byte("a word"))
			synctest.Wait()
			if !slices.Equal(version2, want) || errors.Is(err, memberlist.ErrSealPolicy) != (policy == memberlist.SealRequired) {
				t.Errorf("%v: streams in version 2: %v, want %v; error: %v", policy, version2, want, err)
			}
		})
	}
}

func TestFramesInParts(t *testing.T) {
	sink := metertest.NewSink(t)
	for _, size := range []int{seal.PartLen - 1, seal.PartLen, seal.PartLen + 1, 2 * seal.PartLen, 8 << 20} {
		synctest.Test(t, func(t *testing.T) {
			msg := make([]byte, size-len(wire.UserHeader{UserMsgLen: size - 100}.Append(nil)))
			for i := range msg {
				msg[i] = byte(i % 251)
			}
			got := make(chan []byte, 1)
			a := NewWiretap(t, "a", sink, Required)
			b := NewWiretap(t, "b", sink, func(c *memberlist.Config) { Required(c); c.Delegate = MsgFunc(func(b []byte) { got <- b }) })
			a.Tap.Dialed = b.Through(nil)
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			if err := a.SendReliable(b.LocalNode(), msg); err != nil {
				t.Fatal(err)
			}
			if !bytes.Equal(<-got, msg) {
				t.Errorf("%d bytes have changed on their way", size)
			}
			runtime.ReadMemStats(&after)
			if n := int(after.TotalAlloc - before.TotalAlloc); n > 16*size+16<<20 {
				t.Errorf("%d bytes allocated for %d", n, size)
			}
		})
	}
}

// The new process challenges the sender of a packet from before its start, and the proof shows how old the packet is.
func TestRestartForgetsNoPacket(t *testing.T) {
	sink := metertest.NewSink(t)
	for _, delay := range []time.Duration{0, seal.ProofTime * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			a := NewWiretap(t, "a", sink, Required)
			recorded := a.Packet(t)
			time.Sleep(3 * time.Second)
			b := NewWiretap(t, "b", sink, Required)
			proof := a.Receives(b.Receives(recorded)[0].Buf)[0].Buf
			time.Sleep(delay)
			b.Receives(proof)
			WantReasons(t, sink, "replay")
			if b.Messages() > 0 {
				t.Errorf("with a proof that took %v the replay was used", delay)
			}
			b.Receives(a.Packet(t))
			if b.Messages() != 1 {
				t.Error("a new packet was not used")
			}
		})
	}
}

// A holder of the key can seal packets in the session of a member. The effect must not last
// after that key has been removed.
func TestForgedSessionHasNoLastingEffect(t *testing.T) {
	const year = 365 * 24 * 3600
	sink := metertest.NewSink(t)
	for name, tc := range map[string]struct {
		later, ahead uint32 // added to the time and to the number in a header of the member
	}{
		"number":          {0, 1 << 30},
		"time":            {year, 1000},
		"number and time": {year, 1 << 30},
	} {
		synctest.Test(t, func(t *testing.T) {
			a, b := NewWiretap(t, "a", sink, WithPolicy(memberlist.SealRequired, Keyed(1, 2))), NewWiretap(t, "b", sink, WithPolicy(memberlist.SealRequired, Keyed(1, 2)))
			packet := a.Packet(t)
			h := seal.Header(packet)
			b.Receives(packet)
			binary.BigEndian.PutUint32(h[13:], uint32(h.Time())+tc.later)
			binary.BigEndian.PutUint32(h[17:], binary.BigEndian.Uint32(h[17:])+tc.ahead)
			key, err := seal.NewKey(ConfigOf(a.Memberlist).Keyring.GetPrimaryKey())
			if err != nil {
				t.Fatal(err)
			}
			var c seal.Cipher
			c.Reset(&key, &h, &seal.Scope{To: "b"})
			b.Receives(c.Seal(h[:], []byte{byte(wire.TypeUser), 'x'}))
			if got := b.Messages(); got != 2 {
				t.Fatalf("%s: %d messages, want the member's and the forged one", name, got)
			}
			for _, w := range []*Wiretap{a, b} {
				ConfigOf(w.Memberlist).Keyring.SetKeys(ConfigOf(w.Memberlist).Keyring.GetKeys()[1:])
			}

			exchange := func() int {
				for _, challenge := range b.Receives(a.Packet(t)) {
					b.Receives(a.Receives(challenge.Buf)[0].Buf)
				}
				return b.Messages()
			}
			for range seal.MaxAge + 1 {
				time.Sleep(time.Second)
				exchange()
			}
			if exchange() != 1 {
				t.Errorf("%s: the member's packets are still refused", name)
			}
		})
	}
}
