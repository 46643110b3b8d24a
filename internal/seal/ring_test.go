package seal

import (
	"bytes"
	"sync"
	"sync/atomic"
	"testing"
)

func filledKey(c byte, size int) []byte { return bytes.Repeat([]byte{c}, size) }

// testRing returns a ring of these keys. The first is the primary key.
func testRing(t testing.TB, keys ...[]byte) *Ring {
	t.Helper()
	k := new(Ring)
	for _, key := range keys {
		if err := k.Add(key); err != nil {
			t.Fatal(err)
		}
	}
	return k
}

func TestKeyringRotatesWhileInUse(t *testing.T) {
	// One goroutine replaces the primary key of k again and again. keyB stays in the
	// ring, so k must always open what was sealed with it.
	keyA, keyB := filledKey('a', 16), filledKey('b', 24)
	k := testRing(t, keyA, keyB)
	stays := testRing(t, keyB)
	var opened, stop atomic.Int32
	var readers sync.WaitGroup
	for range 3 {
		readers.Go(func() {
			for stop.Load() == 0 {
				b, err := stays.Primary().SealOld(nil, Unpadded, []byte("hello"), nil)
				if err != nil {
					t.Error(err)
					return
				}
				if got, _, err := k.Open(b, nil); err != nil || string(got) != "hello" {
					t.Errorf("open = %q, %v", got, err)
					return
				}
				b, err = k.Primary().SealOld(b[:0], Padded, []byte("hello"), nil)
				if err != nil || len(b) == 0 {
					t.Error(err)
					return
				}
				if keys := k.Secrets(); len(keys) < 2 || len(k.PrimarySecret()) == 0 {
					t.Errorf("%d keys", len(keys))
					return
				}
				opened.Add(1)
			}
		})
	}
	check := func(err error) {
		if err != nil {
			t.Error(err)
		}
	}
	old := keyA
	for i := 0; (i < 200 || opened.Load() < 30) && !t.Failed(); i++ {
		key := filledKey(byte(i), 16)
		if bytes.Equal(key, old) {
			continue
		}
		check(k.Add(key))
		check(k.Use(key))
		check(k.Remove(old))
		old = key
	}
	stop.Store(1)
	readers.Wait()
}

func TestRingRefusesTwoKeysWithOneID(t *testing.T) {
	key, twin := []byte("0000000000097687"), []byte("0000000000128510")
	k := testRing(t, key)
	if k.Add(twin) == nil || k.Set([][]byte{key, twin}) == nil || len(k.Keys()) != 1 {
		t.Errorf("no error, or the ring has changed: %v", k.IDs())
	}
}
