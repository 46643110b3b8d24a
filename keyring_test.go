package memberlist_test

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

func TestValidateKeyAcceptsTheSizesOfAES(t *testing.T) {
	for size := range 70 {
		err := memberlist.ValidateKey(make([]byte, size))
		if good := size == 16 || size == 24 || size == 32; good != (err == nil) {
			t.Errorf("%d bytes: %v", size, err)
		} else if !good && err.Error() != "key size must be 16, 24 or 32 bytes" {
			t.Errorf("%d bytes: %v", size, err)
		}
	}
}

func TestNewKeyring(t *testing.T) {
	const sizeText = "key size must be 16, 24 or 32 bytes"
	for _, tc := range []struct {
		name    string
		keys    [][]byte
		primary []byte
		want    [][]byte
		err     string
	}{
		{"nothing", nil, nil, nil, ""},
		{"empty slices", [][]byte{}, []byte{}, nil, ""},
		{"primary alone", nil, nodetest.KeyA, [][]byte{nodetest.KeyA}, ""},
		{"primary comes first", [][]byte{nodetest.KeyB, nodetest.KeyC}, nodetest.KeyA, [][]byte{nodetest.KeyA, nodetest.KeyB, nodetest.KeyC}, ""},
		{"primary moves to the front", [][]byte{nodetest.KeyB, nodetest.KeyC, nodetest.KeyA}, nodetest.KeyC, [][]byte{nodetest.KeyC, nodetest.KeyB, nodetest.KeyA}, ""},
		{"duplicates collapse", [][]byte{nodetest.KeyB, nodetest.KeyA, nodetest.KeyB, nodetest.KeyA}, nodetest.KeyA, [][]byte{nodetest.KeyA, nodetest.KeyB}, ""},
		{"keys without primary", [][]byte{nodetest.KeyA}, nil, nil, "empty primary key not allowed"},
		{"primary of wrong size", [][]byte{nodetest.KeyA}, nodetest.KeyA[:15], nil, sizeText},
		{"key of wrong size", [][]byte{nodetest.KeyA[:15]}, nodetest.KeyA, nil, sizeText},
		{"empty key", [][]byte{{}}, nodetest.KeyA, nil, sizeText},
	} {
		t.Run(tc.name, func(t *testing.T) {
			k, err := memberlist.NewKeyring(tc.keys, tc.primary)
			if tc.err != "" {
				if err == nil || err.Error() != tc.err || k != nil {
					t.Errorf("NewKeyring = %v, %v; want error %s", k, err, tc.err)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			if got := k.GetKeys(); !slices.EqualFunc(got, tc.want, bytes.Equal) {
				t.Errorf("keys %q, want %q", got, tc.want)
			}
			if len(tc.want) > 0 && !bytes.Equal(k.GetPrimaryKey(), tc.want[0]) {
				t.Errorf("primary %q, want %q", k.GetPrimaryKey(), tc.want[0])
			}
		})
	}
}

func TestKeyringChanges(t *testing.T) {
	abc := [][]byte{nodetest.KeyA, nodetest.KeyB, nodetest.KeyC}
	for _, tc := range []struct {
		name   string
		start  [][]byte
		change func(k *memberlist.Keyring) error
		want   [][]byte
		err    string
	}{
		{"add to empty makes primary", nil, func(k *memberlist.Keyring) error { return k.AddKey(nodetest.KeyB) }, [][]byte{nodetest.KeyB}, ""},
		{"add appends", abc[:2], func(k *memberlist.Keyring) error { return k.AddKey(nodetest.KeyC) }, abc, ""},
		{"add known", abc, func(k *memberlist.Keyring) error { return k.AddKey(nodetest.KeyB) }, abc, ""},
		{"add wrong size", abc, func(k *memberlist.Keyring) error { return k.AddKey(nil) }, abc, "key size must be 16, 24 or 32 bytes"},
		{"use last", abc, func(k *memberlist.Keyring) error { return k.UseKey(nodetest.KeyC) }, [][]byte{nodetest.KeyC, nodetest.KeyA, nodetest.KeyB}, ""},
		{"use primary", abc, func(k *memberlist.Keyring) error { return k.UseKey(nodetest.KeyA) }, abc, ""},
		{"use unknown", abc, func(k *memberlist.Keyring) error { return k.UseKey(nodetest.KeyOther) }, abc, "requested key is not in the keyring"},
		{"use in empty", nil, func(k *memberlist.Keyring) error { return k.UseKey(nodetest.KeyA) }, nil, "requested key is not in the keyring"},
		{"remove middle", abc, func(k *memberlist.Keyring) error { return k.RemoveKey(nodetest.KeyB) }, [][]byte{nodetest.KeyA, nodetest.KeyC}, ""},
		{"remove last", abc, func(k *memberlist.Keyring) error { return k.RemoveKey(nodetest.KeyC) }, abc[:2], ""},
		{"remove unknown", abc, func(k *memberlist.Keyring) error { return k.RemoveKey(nodetest.KeyOther) }, abc, ""},
		{"remove nothing", abc, func(k *memberlist.Keyring) error { return k.RemoveKey(nil) }, abc, ""},
		{"remove primary", abc, func(k *memberlist.Keyring) error { return k.RemoveKey(nodetest.KeyA) }, abc, "removing the primary key is not allowed"},
		{"remove from empty", nil, func(k *memberlist.Keyring) error { return k.RemoveKey(nodetest.KeyA) }, nil, ""},
	} {
		t.Run(tc.name, func(t *testing.T) {
			k := nodetest.NewRing(t, tc.start...)
			text := ""
			if err := tc.change(k); err != nil {
				text = err.Error()
			}
			if text != tc.err {
				t.Errorf("error %q, want %q", text, tc.err)
			}
			if got := k.GetKeys(); !slices.EqualFunc(got, tc.want, bytes.Equal) {
				t.Errorf("keys %q, want %q", got, tc.want)
			}
		})
	}
}

func TestKeyringZeroValueIsEmpty(t *testing.T) {
	enabled := func(k *memberlist.Keyring) bool { return (&memberlist.Config{Keyring: k}).EncryptionEnabled() }
	var k memberlist.Keyring
	if keys, primary := k.GetKeys(), k.GetPrimaryKey(); len(keys) != 0 || primary != nil || enabled(&k) {
		t.Errorf("keys %q, primary %q, enabled %v", keys, primary, enabled(&k))
	}
	if enabled(nil) {
		t.Error("no ring, yet enabled")
	}
	if err := k.AddKey(nodetest.KeyA); err != nil || !enabled(&k) {
		t.Errorf("after AddKey: enabled %v, %v", enabled(&k), err)
	}
}

func TestKeyringCopiesKeysInAndOut(t *testing.T) {
	mine := bytes.Clone(nodetest.KeyA)
	k := nodetest.NewRing(t, mine, nodetest.KeyB)
	clear(mine)
	got := k.GetKeys()
	clear(got[0])
	got[1] = nil
	clear(k.GetPrimaryKey())
	if want := string(nodetest.KeyA) + " " + string(nodetest.KeyB); ringString(k) != want {
		t.Errorf("ring holds %q, want %q", ringString(k), want)
	}
}

func TestKeyringReadersSliceDoesNotChange(t *testing.T) {
	k := nodetest.NewRing(t, nodetest.KeyA, nodetest.KeyB, nodetest.KeyC)
	got := k.GetKeys()
	if err := k.RemoveKey(nodetest.KeyB); err != nil {
		t.Fatal(err)
	}
	if want := [][]byte{nodetest.KeyA, nodetest.KeyB, nodetest.KeyC}; !slices.EqualFunc(got, want, bytes.Equal) {
		t.Errorf("slice obtained before RemoveKey now holds %q", got)
	}
}

func TestKeyringLosesNoConcurrentChange(t *testing.T) {
	k := nodetest.NewRing(t, nodetest.KeyA)
	var adders sync.WaitGroup
	for i := range 20 {
		adders.Go(func() {
			if err := k.AddKey(nodetest.FilledKey(byte(i), 24)); err != nil {
				t.Error(err)
			}
		})
	}
	adders.Wait()
	if n := len(k.GetKeys()); n != 21 {
		t.Errorf("%d keys, want 21", n)
	}
}

func TestKeyIDs(t *testing.T) {
	id, err := memberlist.IDOfKey(nodetest.Unhex(t, "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"))
	if text, _ := id.MarshalText(); err != nil || string(text) != "adc3383f" {
		t.Errorf("IDOfKey = %v, %v", id, err)
	}
	var read memberlist.KeyID
	if err := read.UnmarshalText([]byte("adc3383f")); err != nil || read != id {
		t.Errorf("UnmarshalText = %v, %v", read, err)
	}
	if read.UnmarshalText([]byte("adc338")) == nil || nodetest.ErrOf(memberlist.IDOfKey([]byte("short"))) == nil {
		t.Error("a wrong length was accepted")
	}
}

func TestSetKeysIsAllOrNothing(t *testing.T) {
	ring := nodetest.NewRing(t, nodetest.FormerKey)
	for _, bad := range [][][]byte{nil, {}, {nil}, {nodetest.FreshKey, []byte("short")}} {
		if err := ring.SetKeys(bad); err == nil || fmt.Sprint(nodetest.KeyIDs(ring)) != "[8659c6c6]" {
			t.Errorf("SetKeys(%x) = %v, leaving %v", bad, err, nodetest.KeyIDs(ring))
		}
	}
	if err := ring.SetKeys([][]byte{nodetest.FreshKey, nodetest.FormerKey, nodetest.FreshKey}); err != nil || fmt.Sprint(nodetest.KeyIDs(ring)) != "[83eea98a 8659c6c6]" {
		t.Errorf("SetKeys = %v, leaving %v", err, nodetest.KeyIDs(ring))
	}
	if err := ring.SetKeys([][]byte{nodetest.FormerKey}); err != nil || fmt.Sprint(nodetest.KeyIDs(ring)) != "[8659c6c6]" {
		t.Errorf("SetKeys = %v, leaving %v", err, nodetest.KeyIDs(ring))
	}
}

func TestKeySourceExcludesSecretKey(t *testing.T) {
	c := memberlist.DefaultLANConfig()
	c.SecretKey, c.KeySource = nodetest.FormerKey, nodetest.Returning(nodetest.FreshKey)
	if err := c.Validate(); !strings.Contains(nodetest.ErrorText(err), "exclude each other") {
		t.Errorf("Validate = %v", err)
	}
}

func TestKeyFileThatIsOpenToAllIsNamedOnce(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("no such permissions")
	}
	synctest.Test(t, func(t *testing.T) {
		c, path := nodetest.MockConfig(new(memberlist.MockNetwork), "a"), filepath.Join(t.TempDir(), "keys")
		c.KeySource = memberlist.KeyFile(path)
		lines := nodetest.RecordLog(c)
		if _, err := memberlist.Create(c); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("Create without the file: %v", err)
		}
		os.WriteFile(path, []byte(hex.EncodeToString(nodetest.FormerKey)), 0o640)
		nodetest.WantKeys(t, nodetest.Start(t, c), "[8659c6c6]")
		for want := range 2 {
			time.Sleep(time.Hour + time.Second)
			if n := strings.Count(lines.Text(), path+" is open to all users"); n != want {
				t.Errorf("%d warnings that the key file is open to all users, want %d", n, want)
			}
			os.Chmod(path, 0o644)
		}
	})
}

func TestKeyFromPassphrase(t *testing.T) {
	testkit.Slow(t)
	// The reference implementation of Argon2 has made this key.
	key, err := memberlist.KeyFromPassphrase("correct horse battery", "blue")
	if err != nil || hex.EncodeToString(key) != "d39bba05956e6efc9d283aec75c621ae1aa1df72e7f9e71d95c16ecf952559e5" {
		t.Errorf("KeyFromPassphrase = %x, %v", key, err)
	}
	if nodetest.ErrOf(memberlist.KeyFromPassphrase(strings.Repeat("ü", passphraseMin-1), "blue")) == nil {
		t.Error("11 characters were accepted")
	}
	if err := nodetest.ErrOf(memberlist.KeyFromPassphrase(strings.Repeat("a", passphraseMin), "")); err != nil {
		t.Error(err)
	}
}

func ringString(k *memberlist.Keyring) string { return string(bytes.Join(k.GetKeys(), []byte(" "))) }

// passphraseMin is the least number of characters in a passphrase.
const passphraseMin = 12
