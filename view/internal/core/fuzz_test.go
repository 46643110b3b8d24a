package core

import (
	"encoding/binary"
	"hash/crc32"
	"reflect"
	"slices"
	"testing"

	"github.com/swimguard/memberlist/view/internal/wire"
)

// fuzzWorld is the same at each call, so recorded messages and files have its epoch and its IDs.
func fuzzWorld(t testing.TB, tamper func(*host)) *world {
	w := newWorld(t, 1, 4)
	w.conf.Durable, w.tamper = true, tamper
	w.startAll(4)
	w.within(lease, "a view", func() bool { return agree(w.hosts) && len(w.where(isVoter)) == 3 })
	return w
}

// No message makes a member panic, spin, or send what others cannot read.
func FuzzMessage(f *testing.F) {
	seen := map[[2]int]bool{}
	w := fuzzWorld(f, func(h *host) {
		h.Run()
		for _, out := range h.outbox {
			if b := out.Message.Encode(); !seen[[2]int{int(out.Message.Kind), len(b)}] {
				seen[[2]int{int(out.Message.Kind), len(b)}] = true
				f.Add(b)
			}
		}
	})
	w.kill(w.hosts[0])
	w.sleep(second)
	w.step(w.hosts[0], func() { w.hosts[0].SetStandby(true) })
	w.sleep(second)
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := wire.Decode(b)
		if err != nil {
			return
		}
		if again := must(wire.Decode(m.Encode())); !reflect.DeepEqual(m, again) {
			t.Fatalf("%+v becomes %+v", m, again)
		}
		w := fuzzWorld(t, nil)
		for _, h := range w.hosts {
			w.step(h, func() { h.Handle(must(wire.Decode(b))) })
		}
		w.sleep(second)
		w.dump()
	})
}

// A file with a right checksum and any content is refused, or gives a member that runs.
func FuzzFile(f *testing.F) {
	w := fuzzWorld(f, nil)
	for _, standby := range []bool{false, true} { // both versions
		w.step(w.hosts[0], func() { w.hosts[0].SetStandby(standby) })
		w.sleep(second)
		for _, h := range w.hosts {
			f.Add(w.files[h.name][:len(w.files[h.name])-crc32.Size])
		}
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		b = binary.BigEndian.AppendUint32(slices.Clip(b), crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)))
		file, err := wire.DecodeFile(b)
		if err != nil {
			return
		}
		if again := must(wire.DecodeFile(file.Encode())); !reflect.DeepEqual(file, again) {
			t.Fatalf("%+v becomes %+v", file, again)
		}
		w := fuzzWorld(t, nil)
		if _, err := New(Config{Settings: w.conf.Settings, Stored: file, Rand: w.rand}, today); err == nil {
			w.kill(w.hosts[0])
			w.files[name(0)] = b
			w.start(0)
			w.sleep(second)
			w.dump()
		}
	})
}
