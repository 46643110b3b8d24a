package wire

import (
	"bytes"
	"encoding/hex"
	"errors"
	"math"
	"net"
	"reflect"
	"strings"
	"testing"
)

// shortVectors are written by hand from the format, with a space between the fields.
var shortVectors = []struct {
	hex   string
	alive Alive
}{
	{"0f 00 03 026e31 0a000001", Alive{3, []byte("n1"), []byte{10, 0, 0, 1}, 7946, nil, []byte{1, 5, 2, 0, 0, 0, 96}}},
	{"0f 02 ac02 026e31 0a000001 206d 6d6d", Alive{300, []byte("n1"), []byte{10, 0, 0, 1}, 8301, []byte("mm"), []byte{1, 5, 2, 0, 0, 0, 96}}},
	{"0f 04 01 016e 0a000001 01050202050461", Alive{1, []byte("n"), []byte{10, 0, 0, 1}, 7946, nil, []byte{1, 5, 2, 2, 5, 4, 97}}},
	{
		"0f 07 ffffffff0f 016e 20010db8000000000000000000000001 0000 01050500000041 00",
		Alive{math.MaxUint32, []byte("n"), net.ParseIP("2001:db8::1"), 0, []byte{0}, []byte{1, 5, 5, 0, 0, 0, 65}},
	},
}

func spacedHex(t testing.TB, s string) []byte {
	b, err := hex.DecodeString(strings.ReplaceAll(s, " ", ""))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestShortRecordVectors(t *testing.T) {
	for _, v := range shortVectors {
		b := spacedHex(t, v.hex)
		if got := v.alive.AppendShort([]byte("x")); !bytes.Equal(got[1:], b) {
			t.Errorf("%s: encoded as %x", v.hex, got[1:])
		}
		var got Alive
		if err := got.DecodeShort(b[1:]); err != nil || !reflect.DeepEqual(got, v.alive) {
			t.Errorf("%s: decoded as %+v, %v", v.hex, got, err)
		}
		for end := 1; end < len(b)-len(v.alive.Meta); end++ {
			if err := got.DecodeShort(b[1:end]); err != ErrShort {
				t.Errorf("%s, cut to %d bytes: %v", v.hex, end, err)
			}
		}
	}
}

func TestMalformedShortRecords(t *testing.T) {
	for _, body := range []string{"08 01 016e 0a000001", "00 8080808010 016e 0a000001", "00 ffffffffffffffffffff01 016e 0a000001"} {
		if err := new(Alive).DecodeShort(spacedHex(t, body)); !errors.Is(err, ErrMalformed) {
			t.Errorf("%s: %v", body, err)
		}
	}
}

func TestUnusualRecordsStayLong(t *testing.T) {
	for name, change := range map[string]func(*Alive){
		"no tail":    func(a *Alive) { a.Vsn = a.Vsn[:6] },
		"key":        func(a *Alive) { a.Vsn = Credential{Key: make([]byte, KeyLen)}.Into(a.Vsn) },
		"long name":  func(a *Alive) { a.Node = make([]byte, 256) },
		"no address": func(a *Alive) { a.Addr = nil },
	} {
		a := shortVectors[0].alive
		change(&a)
		if !bytes.Equal(a.AppendShort(nil), a.Append(nil)) {
			t.Errorf("%s: AppendShort = %x, want the long form %x", name, a.AppendShort(nil), a.Append(nil))
		}
	}
}

// FuzzShortRecord checks that an accepted short record keeps its value when it is encoded and decoded again.
func FuzzShortRecord(f *testing.F) {
	for _, v := range shortVectors {
		f.Add(spacedHex(f, v.hex)[1:])
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var first, second Alive
		if err := first.DecodeShort(b); err != nil {
			if err != ErrShort && !errors.Is(err, ErrMalformed) {
				t.Fatalf("%x: %v", b, err)
			}
			return
		}
		again := first.AppendShort(nil)
		if err := second.DecodeShort(again[1:]); err != nil {
			t.Fatalf("%x is encoded again as %x, which does not decode: %v", b, again, err)
		} else if Type(again[0]) != TypeShortAlive {
			t.Fatalf("%x is encoded again as %x, want the type TypeShortAlive", b, again)
		} else if len(again) > 1+len(b) {
			t.Fatalf("%x is encoded again as %x, want at most %d bytes", b, again, 1+len(b))
		} else if !reflect.DeepEqual(first, second) {
			t.Fatalf("%x is encoded again as %x, which decodes as %+v, want %+v", b, again, second, first)
		}
	})
}
