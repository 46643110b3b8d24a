// Version 2 of the encryption between two nodes. seal_v2_cluster_test.go has whole clusters.

package memberlist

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

	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/metertest"
	"github.com/swimguard/memberlist/internal/wire"
)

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

// sealAs returns msg as a packet of m for the named node.
func sealAs(m *Memberlist, sealing swim.Sealing, to string, msg []byte) []byte {
	b, _, err := m.encodePacket(new(packetBuffers), nil, [][]byte{msg}, &swim.Datagram{To: swim.Endpoint{Name: to}, Sealing: sealing})
	if err != nil {
		panic(err)
	}
	return b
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

// Each case sends a packet, a reliable message and a join from a to b.
func TestWhoUnderstandsVersion2(t *testing.T) {
	skipping := func(c *Config) { required(c); c.SkipInboundLabelCheck = true }
	sink := metertest.NewSink(t)
	for _, tc := range []struct {
		name   string
		a, b   func(*Config)
		err    error
		reason string
	}{
		{"required", required, required, nil, ""},
		{"compressed", func(c *Config) { required(c); c.EnableCompression = true }, required, nil, ""},
		{"to preferred", required, withPolicy(SealPreferred, keyed(1)), nil, ""},
		{"to compatible", required, keyed(1), nil, ""},
		{"another primary key", withPolicy(SealRequired, keyed(2, 1)), withPolicy(SealRequired, keyed(1, 2)), nil, ""},
		{"label", labelled("blue", required), labelled("blue", required), nil, ""},
		{"another label, not checked", labelled("blue", required), labelled("green", skipping), nil, ""},
		{"no label, not checked", required, labelled("green", skipping), nil, ""},
		{"another label", labelled("blue", required), labelled("green", required), ErrLabelMismatch, "label"},
		{"foreign key", withPolicy(SealRequired, keyed(2)), required, ErrDecrypt, "unknown key"},
		{"key used too early", withPolicy(SealRequired, keyed(2, 1)), required, ErrDecrypt, "unknown key"},
		{"from compatible", keyed(1), required, ErrSealPolicy, "old sealing"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a, b := newWiretap(t, "a", sink, tc.a), newWiretap(t, "b", sink, tc.b)
				a.tap.dialed = b.through(nil)
				b.receives(a.packet(t))
				a.SendReliable(b.LocalNode(), []byte("a word"))
				if got := b.messages(); got != 2 && tc.err == nil || got != 0 && tc.err != nil {
					t.Errorf("%d messages", got)
				}
				// Consul gives Join names such as this, for its transport.
				if _, err := a.Join([]string{"*.dc1/127.0.0.1:7000"}); !errors.Is(err, tc.err) {
					t.Errorf("Join: %v, want %v", err, tc.err)
				}
				if tc.err == nil {
					wantReasons(t, sink)
				} else {
					wantReasons(t, sink, tc.reason, tc.reason, tc.reason)
				}
			})
		})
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

func TestProxyMayRemoveTheLabelOfVersion2(t *testing.T) {
	sink := metertest.NewSink(t)
	synctest.Test(t, func(t *testing.T) {
		skipping := labelled("blue", func(c *Config) { required(c); c.SkipInboundLabelCheck = true })
		a, b := newWiretap(t, "a", sink, skipping), newWiretap(t, "b", sink, skipping)
		a.tap.dialed = func(Address, time.Duration) (net.Conn, error) {
			near, far := net.Pipe()
			go func() {
				io.ReadFull(far, labelHeader("blue"))
				b.tap.streams <- far
			}()
			return near, nil
		}
		packet := a.packet(t)
		b.receives(packet[len(labelHeader("blue")):])
		b.receives(packet)
		if got := b.messages(); got != 1 {
			t.Errorf("%d messages", got)
		}
		join(t, a.Memberlist, b.Memberlist)
		wantReasons(t, sink, "replay")
	})
}

// An attacker on the path changes one frame of a join. The receiver of that frame merges nothing.
func TestChangedStreamsAreRefused(t *testing.T) {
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
					a, b := newWiretap(t, "a", sink, required), newWiretap(t, "b", sink, required)
					a.user.state, b.user.state = make([]byte, 3*seal.PartLen), make([]byte, 3*seal.PartLen)
					var this, earlier frames
					a.tap.dialed = b.through(func(n int, f []byte) []byte { earlier[n] = f; return f })
					join(t, a.Memberlist, b.Memberlist)
					synctest.Wait()
					a.user.take()
					b.user.take()
					sink.Forget()

					a.tap.dialed = b.through(func(n int, f []byte) []byte {
						if this[n] = f; n == target {
							return change(n, &this, &earlier)
						}
						return f
					})
					if _, err := a.Join([]string{address(b.Memberlist)}); !errors.Is(err, ErrDecrypt) {
						t.Errorf("Join: %v", err)
					}
					synctest.Wait()
					victim := a
					if target == 3 {
						victim = b
						wantReasons(t, sink, "replay")
					}
					if strings.Contains(fmt.Sprint(victim.user.take()), "MergeRemoteState") {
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
	for policy, want := range map[SealPolicy][]bool{SealRequired: {true}, SealPreferred: {true, false}} {
		synctest.Test(t, func(t *testing.T) {
			a := newWiretap(t, "a", sink, withPolicy(policy, keyed(1)))
			b := newWiretap(t, "b", sink, withPolicy(SealPreferred, keyed(1)))
			a.tap.dialed = b.through(nil)
			join(t, a.Memberlist, b.Memberlist)
			old, _ := b.encodeFrame(whole(challengeMessage), nil)
			var version2 []bool
			a.tap.dialed = b.through(func(n int, f []byte) []byte {
				if n > 1 {
					return old
				}
				version2 = append(version2, seal.IsVersion2(f[frameHeaderLen:]))
				return f
			})
			err := a.SendReliable(b.LocalNode(), []byte("a word"))
			synctest.Wait()
			if !slices.Equal(version2, want) || errors.Is(err, ErrSealPolicy) != (policy == SealRequired) {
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
			a := newWiretap(t, "a", sink, required)
			b := newWiretap(t, "b", sink, func(c *Config) { required(c); c.Delegate = msgFunc(func(b []byte) { got <- b }) })
			a.tap.dialed = b.through(nil)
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

// X25 and X26 with SealRequired: a stranger gets no place at all, even with many hosts and a recording.
func TestStrangersGetNoPlace(t *testing.T) {
	sink := metertest.NewSink(t)
	synctest.Test(t, func(t *testing.T) {
		a, b := newWiretap(t, "a", sink, required), newWiretap(t, "b", sink, required)
		a.user.state, b.user.state = make([]byte, 1<<20), make([]byte, 1<<20)
		var recorded [5][]byte
		a.tap.dialed = b.through(func(n int, f []byte) []byte { recorded[n] = f; return f })
		join(t, a.Memberlist, b.Memberlist)
		old, _ := a.encodeFrame(whole(a.user.state), nil)
		challenge, request := recorded[1], recorded[3]
		attacks := [][]byte{
			old[:300<<10],
			request[:300<<10],
			slices.Concat(challenge, request[:300<<10]),
			slices.Concat(challenge, request[:seal.PartLen]),
			slices.Concat(challenge, request[:37]),
			challenge,
			wire.PushPullHeader{Nodes: 1}.Append(nil),
		}
		for i := range 3 * maxPushPulls {
			near, far := net.Pipe()
			defer near.Close()
			b.tap.streams <- sourceConn{far, fmt.Sprint("203.0.113.", i%100)}
			go near.Write(attacks[i%len(attacks)])
			go io.Copy(io.Discard, near)
		}
		synctest.Wait()
		if large, pushPulls := b.streams.large.Len(), b.streams.pushPulls.Len(); large+pushPulls > 0 {
			t.Errorf("strangers have %d places for large frames and %d for push/pulls", large, pushPulls)
		}
		began := time.Now()
		if join(t, a.Memberlist, b.Memberlist); time.Since(began) > 0 {
			t.Errorf("a join took %v", time.Since(began))
		}
	})
}

// The new process challenges the sender of a packet from before its start, and the proof shows how old the packet is.
func TestRestartForgetsNoPacket(t *testing.T) {
	sink := metertest.NewSink(t)
	for _, delay := range []time.Duration{0, seal.ProofTime * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			a := newWiretap(t, "a", sink, required)
			recorded := a.packet(t)
			time.Sleep(3 * time.Second)
			b := newWiretap(t, "b", sink, required)
			proof := a.receives(b.receives(recorded)[0].buf)[0].buf
			time.Sleep(delay)
			b.receives(proof)
			if wantReasons(t, sink, "replay"); b.messages() > 0 {
				t.Errorf("with a proof that took %v the recording was used", delay)
			}
			if b.receives(a.packet(t)); b.messages() != 1 {
				t.Error("a new packet was not used")
			}
		})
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

// A node that is flooded with one recording keeps little memory, and sends fewer bytes than it receives.
func TestRecordingsCostLittle(t *testing.T) {
	sink := metertest.NewSink(t)
	ping := pingPacket("b", 1<<30).Buf
	for name, tc := range map[string]struct {
		sealing swim.Sealing
		msg     []byte
		most    float64 // bytes sent for each byte received
	}{
		"ping":              {swim.SealNew, ping, 0.6},
		"ping in version 1": {swim.SealOld, ping, 0.6},
		"ack":               {swim.SealNew, wire.Ack{}.Append(nil), 0.02},
		"large message":     {swim.SealNew, append([]byte{byte(wire.TypeUser)}, make([]byte, 10<<10)...), 0.001},
	} {
		synctest.Test(t, func(t *testing.T) {
			recorded := sealAs(newWiretap(t, "a", sink, required).Memberlist, tc.sealing, "b", tc.msg)
			time.Sleep(time.Hour)
			b := newWiretap(t, "b", sink, func(c *Config) { required(c); c.Delegate = &userDelegate{meta: make([]byte, MetaMaxSize)} })
			befriend(b.Memberlist)
			const copies = 1000
			sent := 0
			for range copies {
				for _, p := range b.receives(recorded) {
					sent += len(p.buf)
				}
				time.Sleep(time.Millisecond)
			}
			if ratio := float64(sent) / float64(copies*len(recorded)); ratio > tc.most || sent == 0 {
				t.Errorf("%s: %.3f bytes sent for each one received", name, ratio)
			}
			if g := b.reader.guard; g != nil && (len(g.held) > maxHeld || g.heldBytes > maxHeldBytes) {
				t.Errorf("%s: %d packets with %d bytes wait", name, len(g.held), g.heldBytes)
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
			a, b := newWiretap(t, "a", sink, withPolicy(SealRequired, keyed(1, 2))), newWiretap(t, "b", sink, withPolicy(SealRequired, keyed(1, 2)))
			packet := a.packet(t)
			h := seal.Header(packet)
			b.receives(packet)
			binary.BigEndian.PutUint32(h[13:], uint32(h.Time())+tc.later)
			binary.BigEndian.PutUint32(h[17:], binary.BigEndian.Uint32(h[17:])+tc.ahead)
			var c seal.Cipher
			c.Reset(&a.config.Keyring.primary().Key, &h, &seal.Scope{To: "b"})
			b.receives(c.Seal(h[:], []byte{byte(wire.TypeUser), 'x'}))
			if got := b.messages(); got != 2 {
				t.Fatalf("%s: %d messages, want the member's and the forged one", name, got)
			}
			for _, w := range []*wiretap{a, b} {
				w.config.Keyring.SetKeys(w.config.Keyring.GetKeys()[1:])
			}

			exchange := func() int {
				for _, challenge := range b.receives(a.packet(t)) {
					b.receives(a.receives(challenge.buf)[0].buf)
				}
				return b.messages()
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

// The recording of a large compressed message must not use up what the node may decompress in a second.
func TestRecordingsKeepNoLargeMessageOut(t *testing.T) {
	sink := metertest.NewSink(t)
	large := wire.AppendCompressed(nil, append([]byte{byte(wire.TypeUser)}, make([]byte, packetExpansion-1)...))
	for _, sealing := range []swim.Sealing{swim.SealOld, swim.SealNew} {
		synctest.Test(t, func(t *testing.T) {
			a := newWiretap(t, "a", sink, required)
			recorded := sealAs(a.Memberlist, sealing, "b", large)
			time.Sleep(time.Hour)
			b := newWiretap(t, "b", sink, required)
			for range decompressRate / packetExpansion {
				b.receives(recorded)
			}
			if b.receives(sealAs(a.Memberlist, swim.SealNew, "b", large)); b.messages() != 1 || slices.Contains(sink.Reasons(), "malformed") {
				t.Errorf("the new message was not used, or a recording counts as malformed: %q", sink.Reasons())
			}
		})
	}
}
