package seal

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// cryptoVector is an entry of testdata/wire/crypto.json: bytes that hashicorp/memberlist v0.7.0 (the incumbent)
// produced, or was given to decrypt.
type cryptoVector struct {
	Name      string `json:"name"`
	Hex       string `json:"hex"`
	Keys      string `json:"key_hex"` // comma-separated
	AAD       string `json:"aad_hex"`
	Label     string `json:"label"`
	Plaintext string `json:"plaintext_hex"`
}

func cryptoVectors(t testing.TB) (vectors []cryptoVector) {
	t.Helper()
	text, err := os.ReadFile("../../testdata/wire/crypto.json")
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(text, &vectors); err != nil {
		t.Fatal(err)
	}
	return vectors
}

func unhex(tb testing.TB, s string) []byte {
	tb.Helper()
	b, err := hex.DecodeString(s)
	if err != nil {
		tb.Fatal(err)
	}
	return b
}

// whole reports whether the entry is a message that the incumbent sent.
func (v *cryptoVector) whole() bool {
	kind, _, _ := strings.Cut(v.Name, "_")
	return kind == "packet" || kind == "stream" || kind == "live"
}

func (v *cryptoVector) ring(t testing.TB) *Ring {
	t.Helper()
	var keys [][]byte
	if v.Keys != "" {
		for key := range strings.SplitSeq(v.Keys, ",") {
			keys = append(keys, unhex(t, key))
		}
	}
	return testRing(t, keys...)
}

// sealed returns the encrypted message without the label and the frame header.
func (v *cryptoVector) sealed(t testing.TB) []byte {
	t.Helper()
	b := unhex(t, v.Hex)
	if len(b) > 0 && wire.Type(b[0]) == wire.TypeLabel {
		b = b[2+len(v.Label):]
	}
	if strings.Contains(v.Name, "stream_") {
		b = b[5:]
	}
	return b
}

func TestOpenAcceptsWhatTheIncumbentSealed(t *testing.T) {
	n := 0
	for _, v := range cryptoVectors(t) {
		if !v.whole() {
			continue
		}
		n++
		t.Run(v.Name, func(t *testing.T) {
			got, _, err := v.ring(t).Open(v.sealed(t), unhex(t, v.AAD))
			if v.Plaintext == "" {
				if !errors.Is(err, errSealedNoMessage) {
					t.Errorf("open = %x, %v; want %v", got, err, errSealedNoMessage)
				}
				return
			}
			if err != nil || hex.EncodeToString(got) != v.Plaintext {
				t.Errorf("open = %x, %v; want %s", got, err, v.Plaintext)
			}
		})
	}
	if n != 48+24+17 {
		t.Errorf("%d vectors, want all 89 of packet_, stream_ and live_", n)
	}
}

func TestSealMakesTheIncumbentsBytes(t *testing.T) {
	n := 0
	for _, v := range cryptoVectors(t) {
		if !v.whole() {
			continue
		}
		n++
		t.Run(v.Name, func(t *testing.T) {
			want := v.sealed(t)
			prefix := []byte("before")
			got, err := v.ring(t).Primary().SealWithNonce(bytes.Clone(prefix), want[0], (*[sealNonceSize]byte)(want[1:]), unhex(t, v.Plaintext), unhex(t, v.AAD))
			if err != nil || !bytes.Equal(got, append(prefix, want...)) {
				t.Errorf("seal = %x, %v; want %x after the prefix", got, err, want)
			}
			if limit := len(v.Plaintext)/2 + OldOverhead(want[0]); len(want) > limit {
				t.Errorf("sealed length %d exceeds message + OldOverhead = %d", len(want), limit)
			}
		})
	}
	if n == 0 {
		t.Error("no vectors")
	}
}

func TestOpenRefuses(t *testing.T) {
	// These entries are input for decryption alone. The incumbent accepts those named
	// odd_ and crashes on those named crash_; this package refuses them.
	want := map[string]error{
		"neg_wrong_key":                   reason.ErrDecrypt,
		"neg_wrong_aad":                   reason.ErrDecrypt,
		"neg_flipped_tag_bit":             reason.ErrDecrypt,
		"neg_version_2":                   ErrVersion,
		"neg_too_short_v1":                ErrShort,
		"neg_empty":                       errSealedEmpty,
		"neg_too_short_v0":                ErrShort,
		"odd_no_keys":                     reason.ErrDecrypt,
		"odd_v0_pad_not_validated":        errSealPadding,
		"odd_v0_pad_zero":                 errSealPadding,
		"odd_v0_pad_17":                   errSealPadding,
		"crash_version_byte_flip":         errSealPadding,
		"odd_version_byte_flip_truncates": errSealPadding,
	}
	for _, v := range cryptoVectors(t) {
		if v.whole() {
			continue
		}
		t.Run(v.Name, func(t *testing.T) {
			b := v.sealed(t)
			before := bytes.Clone(b)
			got, _, err := v.ring(t).Open(b, unhex(t, v.AAD))
			if v.Name == "odd_v0_to_v1_flip" {
				// The message cannot be distinguished from an unpadded one that ends in
				// these bytes.
				if text := hex.EncodeToString(got); err != nil || text != "0868690d0d0d0d0d0d0d0d0d0d0d0d0d" {
					t.Errorf("open = %s, %v", text, err)
				}
				return
			}
			sentinel, ok := want[v.Name]
			if !ok {
				t.Fatal("entry without expectation")
			}
			if !errors.Is(err, sentinel) || got != nil {
				t.Errorf("open = %x, %v; want error %v", got, err, sentinel)
			}
			if !bytes.Equal(b, before) {
				t.Errorf("refused message was modified:\n%x\n%x", b, before)
			}
		})
	}
}

func TestOpenRefusesEveryFlippedVersion(t *testing.T) {
	// H1: the version byte is not authenticated. An unpadded message whose version was
	// changed to 0 passes only if its last bytes happen to be valid padding, which the
	// messages of this test never are.
	k := testRing(t, filledKey('k', 16))
	for n := 1; n <= 100; n++ {
		b, err := k.Primary().SealOld(nil, Unpadded, bytes.Repeat([]byte{200}, n), nil)
		if err != nil {
			t.Fatal(err)
		}
		b[0] = Padded
		want := errSealPadding
		if len(b) < OldOverhead(Padded) {
			want = ErrShort
		}
		if got, _, err := k.Open(b, nil); !errors.Is(err, want) {
			t.Errorf("%d bytes: open = %x, %v; want %v", n, got, err, want)
		}
	}
}

func TestOpenChecksEveryPadByte(t *testing.T) {
	k := testRing(t, filledKey('k', 32))
	for padding := 0; padding <= 40; padding++ {
		for wrong := -1; wrong < padding; wrong++ {
			plain := bytes.Repeat([]byte{255}, 48)
			for i := range padding {
				plain[len(plain)-1-i] = byte(padding)
			}
			if padding == 0 {
				plain[len(plain)-1] = 0
			}
			if wrong >= 0 {
				plain[len(plain)-1-wrong] ^= 0x80
			}
			b, err := k.Primary().SealOld(nil, Unpadded, plain, nil)
			if err != nil {
				t.Fatal(err)
			}
			b[0] = Padded
			got, _, err := k.Open(b, nil)
			if good := wrong < 0 && 1 <= padding && padding <= 16; good != (err == nil) {
				t.Errorf("pad of %d, byte %d wrong: open = %x, %v", padding, wrong, got, err)
			} else if good && len(got) != 48-padding {
				t.Errorf("pad of %d: plaintext of %d bytes", padding, len(got))
			}
		}
	}
}

func TestFlippedVersionDoesNotShortenAPartialBlock(t *testing.T) {
	k := testRing(t, filledKey('k', 16))
	b, err := k.Primary().SealOld(nil, Unpadded, []byte("this ends like padding\x01"), nil)
	if err != nil {
		t.Fatal(err)
	}
	b[0] = Padded
	if got, _, err := k.Open(b, nil); err == nil {
		t.Errorf("opened as %q", got)
	}
}

func TestOpenRefusesAuthenticatedNothing(t *testing.T) {
	k := testRing(t, filledKey('k', 16))
	for _, version := range []uint8{Padded, Unpadded} {
		b, err := k.Primary().SealOld(nil, version, nil, nil)
		if err != nil || len(b) != OldOverhead(version) {
			t.Fatalf("seal = %d bytes, %v", len(b), err)
		}
		if got, _, err := k.Open(b, nil); !errors.Is(err, errSealedNoMessage) {
			t.Errorf("version %d: open = %x, %v", version, got, err)
		}
	}
}

func TestOpenErrorTexts(t *testing.T) {
	k := testRing(t, filledKey('k', 16))
	for _, tc := range []struct {
		in   []byte
		want string
	}{
		{nil, "malformed message: sealed message is empty"},
		{[]byte{2}, "malformed message: unsupported encryption version 2"},
		{[]byte{255}, "malformed message: unsupported encryption version 255"},
		{[]byte{1}, "malformed message: sealed message is too short: 1 bytes"},
		{make([]byte, 44), "malformed message: sealed message is too short: 44 bytes"},
		{make([]byte, 45), "no installed keys could decrypt the message"},
	} {
		_, _, err := k.Open(tc.in, nil)
		if err == nil || err.Error() != tc.want {
			t.Errorf("open(%x) = %v, want %s", tc.in, err, tc.want)
		}
		if errors.Is(err, reason.ErrDecrypt) == errors.Is(err, reason.ErrMalformed) {
			t.Errorf("open(%x) = %v: neither or both of ErrDecrypt and ErrMalformed", tc.in, err)
		}
	}
}

func TestOpenTriesEveryKeyAndDecryptsInPlace(t *testing.T) {
	keys := [][]byte{filledKey('a', 16), filledKey('b', 24), filledKey('c', 32)}
	all := testRing(t, keys...)
	aad := []byte("label")
	for _, size := range []int{1, 1400, MaxIntact + 1} {
		plain := bytes.Repeat([]byte("0123456789abcdef"), size/16+1)[:size]
		for i, key := range keys {
			b, err := testRing(t, key).Primary().SealOld(nil, Unpadded, plain, aad)
			if err != nil {
				t.Fatal(err)
			}
			got, _, err := all.Open(b, aad)
			if err != nil || !bytes.Equal(got, plain) {
				t.Errorf("%d bytes, key %d: %v", size, i, err)
			} else if &got[0] != &b[OldHeaderLen] {
				t.Errorf("%d bytes, key %d: not opened in place", size, i)
			}
		}
		b, err := testRing(t, filledKey('d', 16)).Primary().SealOld(nil, Unpadded, plain, aad)
		if err != nil {
			t.Fatal(err)
		}
		before := bytes.Clone(b)
		if got, _, err := all.Open(b, aad); !errors.Is(err, reason.ErrDecrypt) {
			t.Errorf("%d bytes, foreign key: open = %x, %v", size, got, err)
		}
		if !bytes.Equal(b, before) {
			t.Errorf("%d bytes: refused packet was modified", size)
		}
	}
}

func TestSealTakesItsPlaintextFromAnywhere(t *testing.T) {
	// The plaintext may lie anywhere: in the array of dst before, at or behind the place
	// of the ciphertext, with or without room for the result.
	k := testRing(t, filledKey('k', 16))
	for _, version := range []uint8{Padded, Unpadded} {
		for offset := 0; offset <= 60; offset++ {
			for _, room := range []int{0, 200} {
				array := make([]byte, 100+room)
				for i := range array {
					array[i] = byte(i)
				}
				dst, plain := array[:10:10+room], array[offset:offset+40]
				want := bytes.Clone(plain)
				b, err := k.Primary().SealOld(dst, version, plain, nil)
				if err != nil {
					t.Fatal(err)
				}
				if got, _, err := k.Open(b[10:], nil); err != nil || !bytes.Equal(got, want) {
					t.Errorf("version %d, offset %d, room %d: open = %x, %v", version, offset, room, got, err)
				}
				for i := range 10 {
					if b[i] != byte(i) {
						t.Fatalf("version %d, offset %d, room %d: dst[%d] overwritten", version, offset, room, i)
					}
				}
			}
		}
	}
}

func TestSealRefuses(t *testing.T) {
	dst := []byte("dst")
	if b, err := new(Ring).Primary().SealOld(dst, Unpadded, []byte{1}, nil); !errors.Is(err, ErrNoKeys) || string(b) != "dst" {
		t.Errorf("empty ring: seal = %q, %v", b, err)
	}
}

func TestSealNeverRepeatsANonce(t *testing.T) {
	k := testRing(t, filledKey('k', 16))
	seen := make(map[[sealNonceSize]byte]bool)
	for range 10_000 {
		b, err := k.Primary().SealOld(nil, Unpadded, []byte{1}, nil)
		if err != nil {
			t.Fatal(err)
		}
		nonce := [sealNonceSize]byte(b[1:])
		if seen[nonce] {
			t.Fatal("nonce used twice")
		}
		seen[nonce] = true
	}
}

func TestSealAndOpenDoNotAllocate(t *testing.T) {
	if testkit.RaceEnabled {
		t.Log("the race detector makes pools forget; counts are checked without it")
		return
	}
	aad := []byte("label")
	plain := make([]byte, 1300)
	dst := make([]byte, 0, 1400)
	one, two := testRing(t, filledKey('a', 16)), testRing(t, filledKey('b', 16), filledKey('a', 16))
	for _, version := range []uint8{Padded, Unpadded} {
		for name, receiver := range map[string]*Ring{"primary key": one, "second key": two} {
			allocs := testing.AllocsPerRun(100, func() {
				b, err := one.Primary().SealOld(dst, version, plain, aad)
				if err != nil {
					t.Fatal(err)
				}
				if _, _, err := receiver.Open(b, aad); err != nil {
					t.Fatal(err)
				}
			})
			if allocs != 0 {
				t.Errorf("version %d, %s: %v allocations for seal and open", version, name, allocs)
			}
		}
	}
}

func FuzzOpen(f *testing.F) {
	for _, v := range cryptoVectors(f) {
		f.Add(v.sealed(f), unhex(f, v.AAD), false)
		f.Add(v.sealed(f), unhex(f, v.AAD), true)
	}
	key := unhex(f, "30313233343536373839616263646566")
	f.Fuzz(func(t *testing.T, b, aad []byte, two bool) {
		k := testRing(t, key)
		if two {
			k = testRing(t, filledKey('x', 32), key)
		}
		before := bytes.Clone(b)
		got, _, err := k.Open(b, aad)
		if err != nil {
			if len(b) <= MaxIntact && !bytes.Equal(b, before) {
				t.Errorf("refused message was modified")
			}
			return
		}
		if len(got) == 0 || len(got)+OldOverhead(Unpadded) > len(b) {
			t.Errorf("plaintext of %d bytes from %d", len(got), len(b))
		}
		again, err := testRing(t, key).Primary().SealWithNonce(nil, before[0], (*[sealNonceSize]byte)(before[1:]), got, aad)
		if err != nil || !bytes.Equal(again, before) {
			t.Errorf("sealing what was opened gives other bytes: %x, want %x (%v)", again, before, err)
		}
	})
}

func BenchmarkSeal(b *testing.B) {
	k := testRing(b, filledKey('k', 16))
	plain, dst := make([]byte, 1360), make([]byte, 0, 1400)
	b.SetBytes(int64(len(plain)))
	b.ReportAllocs()
	for b.Loop() {
		if _, err := k.Primary().SealOld(dst, Unpadded, plain, nil); err != nil {
			b.Fatal(err)
		}
	}
}

func BenchmarkOpen(b *testing.B) {
	for name, k := range map[string]*Ring{
		"primary": testRing(b, filledKey('k', 16)),
		"second":  testRing(b, filledKey('j', 16), filledKey('k', 16)),
	} {
		b.Run(name, func(b *testing.B) {
			sealed, err := testRing(b, filledKey('k', 16)).Primary().SealOld(nil, Unpadded, make([]byte, 1360), nil)
			if err != nil {
				b.Fatal(err)
			}
			in := make([]byte, len(sealed))
			b.SetBytes(int64(len(in)))
			b.ReportAllocs()
			for b.Loop() {
				copy(in, sealed)
				if _, _, err := k.Open(in, nil); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

func BenchmarkNonce(b *testing.B) {
	k := testRing(b, filledKey('k', 16))
	dst := make([]byte, 0, 100)
	nonce := new([sealNonceSize]byte)
	b.Run("random", func(b *testing.B) {
		for b.Loop() {
			k.Primary().SealOld(dst, Unpadded, dst[:1], nil)
		}
	})
	b.Run("fixed", func(b *testing.B) {
		for b.Loop() {
			k.Primary().SealWithNonce(dst, Unpadded, nonce, dst[:1], nil)
		}
	})
}

func TestFIPSOnlyHasTheSameFormat(t *testing.T) {
	if !testkit.FIPSOnly(t) {
		return
	}
	for _, v := range cryptoVectors(t) {
		if !v.whole() || v.Plaintext == "" {
			continue
		}
		ring, aad, want := v.ring(t), unhex(t, v.AAD), unhex(t, v.Plaintext)
		own, _ := ring.Primary().SealOld(nil, v.sealed(t)[0], want, aad)
		for _, sealed := range [][]byte{v.sealed(t), own} {
			if got, _, err := ring.Open(sealed, aad); err != nil || !bytes.Equal(got, want) {
				t.Errorf("%s: %x, %v", v.Name, got, err)
			}
		}
	}
	ring, long := testRing(t, filledKey('k', 16)), bytes.Repeat([]byte("opened in place"), MaxIntact)
	sealed, _ := ring.Primary().SealOld(nil, Unpadded, long, nil)
	if got, _, err := ring.Open(sealed, nil); err != nil || !bytes.Equal(got, long) {
		t.Errorf("a long message: %v", err)
	}
}
