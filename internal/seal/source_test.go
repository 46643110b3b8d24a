package seal

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/reason"
)

func TestFailingSourceIsNamedAndChangesNoKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ask := func(context.Context) ([][]byte, error) { return nil, errors.New("vault is down") }
		ring := testRing(t, filledKey('a', 16))
		var log strings.Builder
		s, err := OpenSource(ask, ring, logs.New(nil, nil, &log))
		if err != nil || !ring.Enabled() || !strings.Contains(log.String(), "KeySource: vault is down") {
			t.Fatalf("%v, keys %v, log %q", err, ring.IDs(), log.String())
		}
		for range 2 {
			if err := s.Load(t.Context(), func(func()) bool { return false }); !errors.Is(err, reason.ErrShutdown) {
				t.Errorf("after Shutdown: %v", err)
			}
		}
	})
}

func TestOldAnswerOfASourceReplacesNoNewOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls byte
		ask := func(context.Context) ([][]byte, error) {
			calls++
			return [][]byte{filledKey(calls, 16)}, nil
		}
		ring := new(Ring)
		s, err := OpenSource(ask, ring, logs.New(nil, nil, t.Output()))
		if err != nil {
			t.Fatal(err)
		}
		for _, delay := range []time.Duration{time.Second, 0} {
			go s.Load(t.Context(), func(f func()) bool {
				go f()
				time.Sleep(delay) // between the answer and its use
				return true
			})
			synctest.Wait()
		}
		time.Sleep(time.Minute)
		if got := ring.PrimarySecret()[0]; got != 3 {
			t.Errorf("the ring has answer %d of 3", got)
		}
		if ring.Primary().Usage().Chosen.IsZero() {
			t.Error("the new primary key does not say when it was chosen")
		}
	})
}

func TestOpenKeyFileCanBeReadWithoutANode(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keys")
	if err := os.WriteFile(path, []byte("MDEyMzQ1Njc4OWFiY2RlZg==\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(path, 0o644); err != nil {
		t.Fatal(err)
	}
	if keys, err := ReadFile(t.Context(), path); err != nil || len(keys) != 1 {
		t.Errorf("%d keys, %v", len(keys), err)
	}
}
