package memberlist

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

type sourceFunc = func(context.Context) ([][]byte, error)

// secretStore is a KeySource whose behaviour a test changes.
type secretStore struct {
	now   atomic.Pointer[sourceFunc]
	calls atomic.Int32
}

func (s *secretStore) set(f sourceFunc) { s.now.Store(&f) }

func (s *secretStore) ask(ctx context.Context) ([][]byte, error) {
	s.calls.Add(1)
	return (*s.now.Load())(ctx)
}

func returning(keys ...[]byte) sourceFunc {
	return func(context.Context) ([][]byte, error) { return keys, nil }
}

// withStore starts a node whose source has formerKey.
func withStore(t *testing.T, network *MockNetwork) (*Memberlist, *secretStore, *logLines) {
	c, store := testConfig(network, "a"), new(secretStore)
	store.set(returning(formerKey))
	c.KeySource = store.ask
	lines := recordLog(c)
	return start(t, c), store, lines
}

func wantKeys(t *testing.T, m *Memberlist, ids string) {
	t.Helper()
	if got := fmt.Sprint(m.config.Keyring.ids()); got != ids {
		t.Errorf("the keys are %s, want %s", got, ids)
	}
}

func TestKeySourceIsAskedEachMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, store, lines := withStore(t, new(MockNetwork))
		store.set(returning(freshKey, formerKey))
		time.Sleep(59 * time.Second)
		wantKeys(t, m, "[8659c6c6]")
		time.Sleep(2 * time.Second)
		wantKeys(t, m, "[83eea98a 8659c6c6]")
		time.Sleep(time.Hour)
		if text := lines.text(); strings.Count(text, "Keys loaded") != 2 || !strings.Contains(text, "encrypting with 83eea98a, accepting [83eea98a 8659c6c6]") {
			t.Errorf("want a line for each change:\n%s", text)
		}
		store.set(returning(freshKey))
		if err := m.ReloadKeys(t.Context()); err != nil || store.calls.Load() != 63 {
			t.Errorf("ReloadKeys = %v, after %d calls", err, store.calls.Load())
		}
		wantKeys(t, m, "[83eea98a]")
		m.Shutdown()
		if err := m.ReloadKeys(t.Context()); err != ErrShutdown {
			t.Errorf("after Shutdown: %v", err)
		}
		if start(t, testConfig(new(MockNetwork), "b")).ReloadKeys(t.Context()) == nil {
			t.Error("a node without a source has reloaded")
		}
	})
}

func TestBadKeySourceChangesNothing(t *testing.T) {
	for text, bad := range map[string]sourceFunc{
		"no key":     returning(),
		"key 2 of 2": returning(freshKey, []byte("short")),
		"sealed":     func(context.Context) ([][]byte, error) { return [][]byte{freshKey}, errors.New("the store is sealed") },
		"timeout":    func(ctx context.Context) ([][]byte, error) { <-ctx.Done(); return [][]byte{freshKey}, nil },
	} {
		synctest.Test(t, func(t *testing.T) {
			network := new(MockNetwork)
			m, store, lines := withStore(t, network)
			store.set(bad)
			time.Sleep(90 * time.Second)
			if err := m.ReloadKeys(t.Context()); !strings.Contains(errorText(err), text) || !strings.Contains(lines.text(), "[WARN] memberlist: Keeping the present keys: "+errorText(err)) {
				t.Errorf("%s: error %v, log:\n%s", text, err, lines.text())
			}
			wantKeys(t, m, "[8659c6c6]")

			c := testConfig(network, "b")
			c.KeySource, c.SealPolicy = bad, SealRequired
			if _, err := Create(c); !strings.Contains(errorText(err), text) || c.Keyring != nil {
				t.Errorf("%s: Create without other keys: %v", text, err)
			}
			c.Keyring, lines = testRing(t, formerKey), recordLog(c)
			if wantKeys(t, start(t, c), "[8659c6c6]"); !strings.Contains(lines.text(), text) {
				t.Errorf("%s: Create with other keys has logged:\n%s", text, lines.text())
			}
		})
	}
}

func TestHangingKeySourceHoldsUpNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network, release := new(MockNetwork), make(chan struct{})
		defer close(release)
		m, store, _ := withStore(t, network)
		c := testConfig(network, "b")
		c.SecretKey = formerKey
		other := start(t, c)
		join(t, other, m)
		hang := func(context.Context) ([][]byte, error) { <-release; return [][]byte{freshKey}, nil }
		store.set(hang)
		other.Shutdown()
		time.Sleep(10 * time.Minute)
		if err := m.ReloadKeys(t.Context()); !errors.Is(err, ErrTimeout) || store.calls.Load() != 2 || m.NumMembers() != 1 {
			t.Errorf("ReloadKeys = %v; %d calls, %d members", err, store.calls.Load(), m.NumMembers())
		}
		release <- struct{}{}
		synctest.Wait()
		wantKeys(t, m, "[8659c6c6]") // the answer is too old

		store.set(returning(formerKey, freshKey))
		time.Sleep(71 * time.Second)
		wantKeys(t, m, "[8659c6c6 83eea98a]")

		store.set(hang)
		reloaded := make(chan error)
		go func() { reloaded <- m.ReloadKeys(t.Context()) }()
		synctest.Wait()
		began := time.Now()
		m.Shutdown()
		if err := <-reloaded; err != ErrShutdown || time.Since(began) > shutdownGrace {
			t.Errorf("ReloadKeys = %v, after %v", err, time.Since(began))
		}
	})
}

func TestKeySourceExcludesSecretKey(t *testing.T) {
	c := DefaultLANConfig()
	c.SecretKey, c.KeySource = formerKey, returning(freshKey)
	if err := c.Validate(); !strings.Contains(errorText(err), "exclude each other") {
		t.Errorf("Validate = %v", err)
	}
}

func TestKeyFileThatIsOpenToAllIsNamedOnce(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("no such permissions")
	}
	synctest.Test(t, func(t *testing.T) {
		c, path := testConfig(new(MockNetwork), "a"), filepath.Join(t.TempDir(), "keys")
		c.KeySource = KeyFile(path)
		lines := recordLog(c)
		if _, err := Create(c); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("Create without the file: %v", err)
		}
		os.WriteFile(path, []byte(hex.EncodeToString(formerKey)), 0o640)
		wantKeys(t, start(t, c), "[8659c6c6]")
		for want := range 2 {
			time.Sleep(time.Hour + time.Second)
			if n := strings.Count(lines.text(), path+" is open to all users"); n != want {
				t.Errorf("%d warnings, want %d", n, want)
			}
			os.Chmod(path, 0o644)
		}
	})
}

func TestKeyFromPassphrase(t *testing.T) {
	testkit.Slow(t)
	// The reference implementation of Argon2 has made this key.
	key, err := KeyFromPassphrase("correct horse battery", "blue")
	if err != nil || hex.EncodeToString(key) != "d39bba05956e6efc9d283aec75c621ae1aa1df72e7f9e71d95c16ecf952559e5" {
		t.Errorf("KeyFromPassphrase = %x, %v", key, err)
	}
	if errOf(KeyFromPassphrase(strings.Repeat("ü", passphraseMin-1), "blue")) == nil {
		t.Error("11 characters were accepted")
	}
	if err := errOf(KeyFromPassphrase(strings.Repeat("a", passphraseMin), "")); err != nil {
		t.Error(err)
	}
}
