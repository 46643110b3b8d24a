package stream_test

import (
	"bytes"
	"math/rand/v2"
	"runtime"
	"testing"

	"github.com/swimguard/memberlist/internal/shell/envelope"
	"github.com/swimguard/memberlist/internal/shell/pushpull"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/wire"
)

func allocatedBy(f func()) float64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return float64(after.TotalAlloc - before.TotalAlloc)
}

func TestLargeStateIsCopiedFewTimes(t *testing.T) {
	const size = 2_000_000
	for _, tt := range []struct {
		name          string
		mask          byte
		send, receive float64 // in multiples of size
	}{{"compressible", 3, 0.7, 1.9}, {"random", 255, 1.8, 2.2}} {
		state := make([]byte, size)
		rand.NewChaCha8([32]byte{}).Read(state)
		for i := range state {
			state[i] &= tt.mask
		}
		c, _ := nodetest.TapConfig("a")
		c.EnableCompression = true
		m := nodetest.Start(t, c)
		frames := nodetest.PartOf[envelope.Codec](m).Frames(true)
		msg := envelope.Whole(append(wire.PushPullHeader{UserStateLen: size}.Append(nil), state...))
		send := allocatedBy(func() { msg, _ = frames.Wrap(msg) }) / size
		r := reader(m, msg.AppendTo(nil), 1<<14)
		receive := allocatedBy(func() {
			r.ReadType()
			if _, err := pushpull.ReadState(r); err != nil {
				t.Error(err)
			}
		}) / size
		r.Release()
		t.Logf("%s: %.2f times the state to send, %.2f to receive", tt.name, send, receive)
		if send > tt.send || receive > tt.receive {
			t.Errorf("%s: want at most %v and %v", tt.name, tt.send, tt.receive)
		}
	}
}

func TestLargeAnswerIsNotCopied(t *testing.T) {
	const size = 8_000_000
	c, _ := nodetest.TapConfig("a")
	frame := append(wire.PushPullHeader{UserStateLen: size}.Append(nil), make([]byte, size)...)
	r := streamsOf(nodetest.Start(t, c)).NewConn(&nodetest.InputConn{In: frame[1:], Step: 1 << 14}, true)
	defer r.Release()
	var err error
	times := allocatedBy(func() { _, err = pushpull.ReadState(r) }) / size
	if err != nil || times > 1.2 {
		t.Errorf("receiving has allocated %.2f times the state, want at most 1.2; error %v", times, err)
	}
}

func TestShortMessageDoesNotKeepItsFrame(t *testing.T) {
	c, _ := nodetest.TapConfig("a")
	var got []byte
	c.Delegate = nodetest.MsgFunc(func(b []byte) { got = b })
	m := nodetest.Start(t, c)
	padded := append(wire.UserHeader{UserMsgLen: 1}.Append(nil), make([]byte, 8<<20)...)
	r := reader(m, wire.AppendCompressed(nil, padded), 1<<14)
	r.ReadType()
	deliver, err := streamsOf(m).TakeUserMessage(r)
	if err != nil {
		t.Fatal(err)
	}
	deliver()
	r.Release()
	heap := func() float64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.GC() // frees what earlier tests have left in a sync.Pool
		runtime.ReadMemStats(&stats)
		return float64(stats.HeapAlloc)
	}
	with := heap()
	runtime.KeepAlive(got)
	got = nil
	if kept := with - heap(); kept > 4<<20 {
		t.Errorf("a message of one byte has kept %.0f bytes", kept)
	}
}

func TestShortStateDoesNotKeepItsFrame(t *testing.T) {
	const kept = 32 << 10
	c, _ := nodetest.TapConfig("a")
	frame := wire.AppendCompressed(nil, bytes.Repeat([]byte{byte(wire.TypePushPull)}, 4*kept))
	r := reader(nodetest.Start(t, c), frame, 1<<14)
	r.ReadType()
	if allocatedBy(func() { r.TakeToKeep(kept) }) < kept {
		t.Error("the bytes were not copied")
	}
}
