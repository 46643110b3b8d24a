package nodetest

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	metrics "github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/metertest"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

func TestUsageAndMetricCountByKey(t *testing.T) {
	for _, policy := range []memberlist.SealPolicy{memberlist.SealCompatible, memberlist.SealRequired} {
		synctest.Test(t, func(t *testing.T) {
			sink := metertest.NewSink(t)
			began := time.Now()
			a, b := Pair(t, func(i int, c *memberlist.Config) {
				c.Keyring, c.SealPolicy = NewRing(t, FormerKey), policy
				if i == 0 {
					c.MetricLabels = []metrics.Label{sink.Label}
				}
			})
			time.Sleep(time.Minute)
			ConfigOf(b).Keyring.AddKey(FreshKey)
			ConfigOf(a).Keyring.SetKeys([][]byte{FreshKey, FormerKey})
			time.Sleep(time.Minute)
			synctest.Wait()
			u := ConfigOf(a).Keyring.Usage()
			fresh := u[0]
			if !fresh.Primary {
				t.Errorf("%v: the new key is not primary", policy)
			}
			if fresh.Sealed < 60 {
				t.Errorf("%v: the new key has sealed %d messages, want at least 60", policy, fresh.Sealed)
			}
			if fresh.Opened != 0 || !fresh.LastOpened.IsZero() {
				t.Errorf("%v: the new key has opened %d messages, the last at %v; want none", policy, fresh.Opened, fresh.LastOpened)
			}
			if fresh.Added.Sub(began) < time.Minute {
				t.Errorf("%v: the new key was added %v after the start, want at least 1m", policy, fresh.Added.Sub(began))
			}
			former := u[1]
			if former.Primary {
				t.Errorf("%v: the old key is still primary", policy)
			}
			if former.Sealed < 60 || former.Opened < 120 {
				t.Errorf("%v: the old key has sealed %d and opened %d messages, want at least 60 and 120", policy, former.Sealed, former.Opened)
			}
			if time.Since(former.LastOpened) > 2*time.Second {
				t.Errorf("%v: the old key last opened a message %v ago, want at most 2s", policy, time.Since(former.LastOpened))
			}
			if !former.Added.Equal(began) {
				t.Errorf("%v: the old key was added at %v, want %v", policy, former.Added, began)
			}
			var reported uint64
			for _, line := range sink.Lines() {
				if f := strings.Fields(line); strings.Contains(line, "memberlist.key.sealed") && strings.Contains(line, "8659c6c6") {
					var n uint64
					fmt.Sscan(f[2], &n)
					reported += n
				}
			}
			if reported != u[1].Sealed {
				t.Errorf("%v: the metric has counted %d of %d", policy, reported, u[1].Sealed)
			}
		})
	}
}

// X34: no verb of fmt, no JSON, no log line and no error shows a key.
func TestNoKeyIsPrinted(t *testing.T) {
	key, other := Unhex(t, "c3a1f07e5b92d4681a2b3c4d5e6f7081"), []byte("Zq9#kL2m-another")
	var seen strings.Builder
	show := func(values ...any) {
		for _, v := range values {
			seen.WriteString(testkit.Printed(v))
		}
	}
	showError := func(err error) {
		t.Helper()
		if err == nil {
			t.Error("no error")
		}
		show(err)
	}
	synctest.Test(t, func(t *testing.T) {
		network, lines := new(memberlist.MockNetwork), new(LogLines)
		path := filepath.Join(t.TempDir(), "keys")
		text := base64.StdEncoding.EncodeToString(other)
		os.WriteFile(path, []byte(text), 0o644)
		a, b, c := MockConfig(network, "a"), MockConfig(network, "b"), MockConfig(network, "c")
		a.SecretKey, a.Delegate, a.Logger = key, &UserDelegate{}, log.New(lines, "", 0)
		b.KeySource, b.SealPolicy = memberlist.KeyFile(path), memberlist.SealRequired
		b.Logger, b.Slog = nil, slog.New(slog.NewJSONHandler(lines, &slog.HandlerOptions{Level: slog.LevelDebug}))
		c.Keyring, c.Logger = NewRing(t, key, other), a.Logger
		printable := memberlist.DefaultLANConfig()
		printable.SecretKey, printable.Keyring = key, c.Keyring
		show(printable, *printable, struct{ C memberlist.Config }{*printable}, []*memberlist.Config{printable}, c.Keyring, struct{ k *memberlist.Keyring }{c.Keyring})

		ma, mb, mc := Start(t, a), Start(t, b), Start(t, c)
		Join(t, mc, ma)
		showError(ErrOf(ma.Join([]string{Address(mb)})))
		showError(ErrOf(mb.Join([]string{Address(ma)})))
		r, _ := mc.Readiness(t.Context())
		show(ma, mb, r, c.Keyring.Usage(), ma.Status())
		for _, broken := range []string{text + "!", `["` + text + `", 1]`, `["` + text} {
			os.WriteFile(path, []byte(broken), 0o600)
			showError(mb.ReloadKeys(t.Context()))
			time.Sleep(2 * time.Minute)
		}
		showError(ErrOf(memberlist.KeyFile(text)(context.Background())))
		showError(ErrOf(memberlist.KeyFromPassphrase(string(other[:11]), "")))
		showError(a.Keyring.UseKey(other))
		showError(a.Keyring.RemoveKey(key))
		showError(a.Keyring.SetKeys([][]byte{key, other[:15]}))
		showError(new(memberlist.KeyID).UnmarshalText([]byte(text)))
		printable.SecretKey = key[:15]
		show(printable)
		err := printable.Validate()
		showError(err)
		complaint, _ := errors.AsType[*memberlist.ConfigError](err)
		show(*complaint)
		seen.WriteString(lines.Text())
	})
	testkit.HidesKeys(t, seen.String(), key, other)
	id, _ := memberlist.IDOfKey(key)
	wanted := []string{`"SecretKey":"` + id.String(), `"Keyring":["` + id.String(), `"BindPort":7946`,
		"BindPort:7946", "SecretKey:[0 0", "keys not loaded", "could decrypt"}
	if i := slices.IndexFunc(wanted, func(s string) bool { return !strings.Contains(seen.String(), s) }); i >= 0 {
		t.Errorf("nothing has printed %s", wanted[i])
	}
}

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

// withStore starts a node whose source has FormerKey.
func withStore(t *testing.T, network *memberlist.MockNetwork) (*memberlist.Memberlist, *secretStore, *LogLines) {
	c, store := MockConfig(network, "a"), new(secretStore)
	store.set(Returning(FormerKey))
	c.KeySource = store.ask
	lines := RecordLog(c)
	return Start(t, c), store, lines
}

func TestKeySourceIsAskedEachMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, store, lines := withStore(t, new(memberlist.MockNetwork))
		store.set(Returning(FreshKey, FormerKey))
		time.Sleep(59 * time.Second)
		WantKeys(t, m, "[8659c6c6]")
		time.Sleep(2 * time.Second)
		WantKeys(t, m, "[83eea98a 8659c6c6]")
		time.Sleep(time.Hour)
		if text := lines.Text(); strings.Count(text, "Keys loaded") != 2 || !strings.Contains(text, "encrypting with 83eea98a, accepting [83eea98a 8659c6c6]") {
			t.Errorf("want a line for each change:\n%s", text)
		}
		store.set(Returning(FreshKey))
		if err := m.ReloadKeys(t.Context()); err != nil || store.calls.Load() != 63 {
			t.Errorf("ReloadKeys = %v, after %d calls", err, store.calls.Load())
		}
		WantKeys(t, m, "[83eea98a]")
		m.Shutdown()
		if err := m.ReloadKeys(t.Context()); err != memberlist.ErrShutdown {
			t.Errorf("after Shutdown: %v", err)
		}
		if Start(t, MockConfig(new(memberlist.MockNetwork), "b")).ReloadKeys(t.Context()) == nil {
			t.Error("a node without a source has reloaded")
		}
	})
}

func TestBadKeySourceChangesNothing(t *testing.T) {
	for text, bad := range map[string]sourceFunc{
		"no key":     Returning(),
		"key 2 of 2": Returning(FreshKey, []byte("short")),
		"sealed":     func(context.Context) ([][]byte, error) { return [][]byte{FreshKey}, errors.New("the store is sealed") },
		"timeout":    func(ctx context.Context) ([][]byte, error) { <-ctx.Done(); return [][]byte{FreshKey}, nil },
	} {
		synctest.Test(t, func(t *testing.T) {
			network := new(memberlist.MockNetwork)
			m, store, lines := withStore(t, network)
			store.set(bad)
			time.Sleep(90 * time.Second)
			if err := m.ReloadKeys(t.Context()); !strings.Contains(ErrorText(err), text) || !strings.Contains(lines.Text(), "[WARN] memberlist: Keeping the present keys: "+ErrorText(err)) {
				t.Errorf("%s: error %v, log:\n%s", text, err, lines.Text())
			}
			WantKeys(t, m, "[8659c6c6]")

			c := MockConfig(network, "b")
			c.KeySource, c.SealPolicy = bad, memberlist.SealRequired
			if _, err := memberlist.Create(c); !strings.Contains(ErrorText(err), text) || c.Keyring != nil {
				t.Errorf("%s: Create without other keys: %v", text, err)
			}
			c.Keyring, lines = NewRing(t, FormerKey), RecordLog(c)
			WantKeys(t, Start(t, c), "[8659c6c6]")
			if !strings.Contains(lines.Text(), text) {
				t.Errorf("%s: Create with other keys has logged:\n%s", text, lines.Text())
			}
		})
	}
}

func TestHangingKeySourceHoldsUpNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network, release := new(memberlist.MockNetwork), make(chan struct{})
		defer close(release)
		m, store, _ := withStore(t, network)
		c := MockConfig(network, "b")
		c.SecretKey = FormerKey
		other := Start(t, c)
		Join(t, other, m)
		hang := func(context.Context) ([][]byte, error) { <-release; return [][]byte{FreshKey}, nil }
		store.set(hang)
		other.Shutdown()
		time.Sleep(10 * time.Minute)
		if err := m.ReloadKeys(t.Context()); !errors.Is(err, memberlist.ErrTimeout) || store.calls.Load() != 2 || m.NumMembers() != 1 {
			t.Errorf("ReloadKeys = %v; %d calls, %d members", err, store.calls.Load(), m.NumMembers())
		}
		release <- struct{}{}
		synctest.Wait()
		WantKeys(t, m, "[8659c6c6]") // the answer is too old

		store.set(Returning(FormerKey, FreshKey))
		time.Sleep(71 * time.Second)
		WantKeys(t, m, "[8659c6c6 83eea98a]")

		store.set(hang)
		reloaded := make(chan error)
		go func() { reloaded <- m.ReloadKeys(t.Context()) }()
		synctest.Wait()
		began := time.Now()
		m.Shutdown()
		if err := <-reloaded; err != memberlist.ErrShutdown || time.Since(began) > ShutdownGrace {
			t.Errorf("ReloadKeys = %v, after %v", err, time.Since(began))
		}
	})
}

func TestReadinessFollowsARotation(t *testing.T) {
	for _, policy := range []memberlist.SealPolicy{memberlist.SealCompatible, memberlist.SealPreferred, memberlist.SealRequired} {
		synctest.Test(t, func(t *testing.T) {
			nodes := Group(t, new(memberlist.MockNetwork), 3, func(_ int, c *memberlist.Config) { c.Keyring, c.SealPolicy = NewRing(t, FormerKey), policy })
			time.Sleep(10 * time.Second)
			former, _ := memberlist.IDOfKey(FormerKey)
			fresh, _ := memberlist.IDOfKey(FreshKey)
			set := func(i int, keys ...[]byte) { ConfigOf(nodes[i]).Keyring.SetKeys(keys) }
			check := func(want string) {
				t.Helper()
				r, err := nodes[0].Readiness(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				got := fmt.Sprintf("%v silent %v lost %v use %v remove %v", r.Keys, r.Silent, r.Lost, r.MayUse(fresh), r.MayRemove(former))
				if got != want || (len(r.OldSealing) > 0) != (policy == memberlist.SealCompatible) {
					t.Errorf("%v: old sealing %v\n got %s\nwant %s", policy, r.OldSealing, got, want)
				}
			}
			check("[{8659c6c6 [] [a b c]}] silent [] lost [] use false remove false")
			set(0, FormerKey, FreshKey)
			set(1, FormerKey, FreshKey)
			check("[{8659c6c6 [] [a b c]} {83eea98a [c] []}] silent [] lost [] use false remove false")
			set(2, FormerKey, FreshKey)
			check("[{8659c6c6 [] [a b c]} {83eea98a [] []}] silent [] lost [] use true remove false")
			set(0, FreshKey, FormerKey)
			set(2, FreshKey, FormerKey)
			check("[{83eea98a [] [a c]} {8659c6c6 [] [b]}] silent [] lost [] use true remove false")
			set(1, FreshKey, FormerKey)
			check("[{83eea98a [] [a b c]} {8659c6c6 [] []}] silent [] lost [] use true remove true")
			set(1, FreshKey)
			check("[{83eea98a [] [a b c]} {8659c6c6 [b] []}] silent [] lost [] use true remove true")

			set(1, FreshKey, FormerKey)
			set(2, []byte("nobody else's ke"), FreshKey, FormerKey)
			check("[{83eea98a [] [a b]} {8659c6c6 [] []}] silent [c] lost [] use false remove false")
			nodes[2].Shutdown()
			time.Sleep(10 * time.Minute)
			check("[{83eea98a [] [a b]} {8659c6c6 [] []}] silent [] lost [c] use true remove true")
			nodes[0].Forget("c")
			check("[{83eea98a [] [a b]} {8659c6c6 [] []}] silent [] lost [] use true remove true")
		})
	}
}

func TestReadinessEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _ := Pair(t, nil)
		if r, err := a.Readiness(t.Context()); err != nil {
			t.Errorf("without keys: Readiness: %v", err)
		} else if len(r.Keys) > 0 {
			t.Errorf("without keys: Keys = %v, want none", r.Keys)
		} else if r.MayUse(memberlist.KeyID{}) || r.MayRemove(memberlist.KeyID{}) {
			t.Errorf("without keys: MayUse = %v, MayRemove = %v; want false, false", r.MayUse(memberlist.KeyID{}), r.MayRemove(memberlist.KeyID{}))
		}
		a, b := Pair(t, func(_ int, c *memberlist.Config) { c.SecretKey = FormerKey })
		ConfigOf(b).Keyring.SetKeys([][]byte{FreshKey})
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if _, err := a.Readiness(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("with its context: %v", err)
		}
		time.AfterFunc(time.Millisecond, func() { a.Shutdown() })
		if _, err := a.Readiness(t.Context()); !errors.Is(err, memberlist.ErrShutdown) {
			t.Errorf("with Shutdown: %v", err)
		}
	})
}

// This test needs the race detector to find a fault.
func TestSetSealPolicyIsNoDataRace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := Pair(t, func(_ int, c *memberlist.Config) { c.SecretKey, c.SealPolicy = FormerKey, memberlist.SealPreferred })
		done := make(chan struct{})
		go func() {
			defer close(done)
			for range 20 {
				b.Join([]string{Address(a)})
				a.SendBestEffort(b.LocalNode(), []byte("hello"))
				a.SendReliable(b.LocalNode(), []byte("hello"))
			}
		}()
		for i := range 200 {
			if err := a.SetSealPolicy([]memberlist.SealPolicy{memberlist.SealRequired, memberlist.SealPreferred}[i%2]); err != nil {
				t.Error(err)
			}
		}
		<-done
	})
}
