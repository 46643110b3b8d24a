package memberlist

import (
	"bytes"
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
	"testing"
	"testing/synctest"
	"time"

	metrics "github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist/internal/test/metertest"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// The ids of these keys are 8659c6c6 and 83eea98a.
var formerKey, freshKey = bytes.Repeat([]byte{0x0a}, 32), bytes.Repeat([]byte{0x0b}, 32)

func recordLog(c *Config) *logLines {
	lines := new(logLines)
	c.Logger = log.New(lines, "", 0)
	return lines
}

func TestKeyIDs(t *testing.T) {
	id, err := IDOfKey(unhex(t, "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"))
	if text, _ := id.MarshalText(); err != nil || string(text) != "adc3383f" {
		t.Errorf("IDOfKey = %v, %v", id, err)
	}
	var read KeyID
	if err := read.UnmarshalText([]byte("adc3383f")); err != nil || read != id {
		t.Errorf("UnmarshalText = %v, %v", read, err)
	}
	if read.UnmarshalText([]byte("adc338")) == nil || errOf(IDOfKey([]byte("short"))) == nil {
		t.Error("a wrong length was accepted")
	}
}

func TestSetKeysIsAllOrNothing(t *testing.T) {
	ring := testRing(t, formerKey)
	for _, bad := range [][][]byte{nil, {}, {nil}, {freshKey, []byte("short")}} {
		if err := ring.SetKeys(bad); err == nil || fmt.Sprint(ring.ids()) != "[8659c6c6]" {
			t.Errorf("SetKeys(%x) = %v, leaving %v", bad, err, ring.ids())
		}
	}
	if err := ring.SetKeys([][]byte{freshKey, formerKey, freshKey}); err != nil || fmt.Sprint(ring.ids()) != "[83eea98a 8659c6c6]" {
		t.Errorf("SetKeys = %v, leaving %v", err, ring.ids())
	}
	if err := ring.SetKeys([][]byte{formerKey}); err != nil || fmt.Sprint(ring.ids()) != "[8659c6c6]" {
		t.Errorf("SetKeys = %v, leaving %v", err, ring.ids())
	}
}

func TestUsageAndMetricCountByKey(t *testing.T) {
	for _, policy := range []SealPolicy{SealCompatible, SealRequired} {
		synctest.Test(t, func(t *testing.T) {
			sink := metertest.NewSink(t)
			began := time.Now()
			a, b := pair(t, func(i int, c *Config) {
				c.Keyring, c.SealPolicy = testRing(t, formerKey), policy
				if i == 0 {
					c.MetricLabels = []metrics.Label{sink.Label}
				}
			})
			time.Sleep(time.Minute)
			b.config.Keyring.AddKey(freshKey)
			a.config.Keyring.SetKeys([][]byte{freshKey, formerKey})
			time.Sleep(time.Minute)
			synctest.Wait()
			u := a.config.Keyring.Usage()
			if fresh := u[0]; !fresh.Primary || fresh.Sealed < 60 || fresh.Opened != 0 || !fresh.LastOpened.IsZero() || fresh.Added.Sub(began) < time.Minute {
				t.Errorf("%v: the new key: %+v", policy, fresh)
			}
			if former := u[1]; former.Primary || former.Sealed < 60 || former.Opened < 120 || time.Since(former.LastOpened) > 2*time.Second || !former.Added.Equal(began) {
				t.Errorf("%v: the old key: %+v", policy, former)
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

func TestWornKeyIsNamedOnceADay(t *testing.T) {
	testkit.Heavy(t)
	for _, test := range []struct {
		policy SealPolicy
		sealed uint64
		lines  int
	}{{SealCompatible, wornAfter/2 - 1e6, 0}, {SealCompatible, wornAfter / 2, 2}, {SealPreferred, wornAfter / 2, 2}, {SealRequired, wornAfter, 0}} {
		synctest.Test(t, func(t *testing.T) {
			var lines *logLines
			_, b := pair(t, func(_ int, c *Config) {
				c.Keyring, c.SealPolicy, lines = testRing(t, formerKey), test.policy, recordLog(c)
				c.ProbeInterval, c.PushPullInterval = 10*time.Minute, 0
			})
			b.config.Keyring.primary().sealedOld.Add(test.sealed + 1)
			time.Sleep(47 * time.Hour)
			if n := strings.Count(lines.text(), "messages with key 8659c6c6"); n != test.lines {
				t.Errorf("%+v: %d lines:\n%s", test, n, lines.text())
			}
		})
	}
}

// X34: no verb of fmt, no JSON, no log line and no error shows a key.
func TestNoKeyIsPrinted(t *testing.T) {
	key, other := unhex(t, "c3a1f07e5b92d4681a2b3c4d5e6f7081"), []byte("Zq9#kL2m-another")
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
		network, lines := new(MockNetwork), new(logLines)
		path := filepath.Join(t.TempDir(), "keys")
		text := base64.StdEncoding.EncodeToString(other)
		os.WriteFile(path, []byte(text), 0o644)
		a, b, c := testConfig(network, "a"), testConfig(network, "b"), testConfig(network, "c")
		a.SecretKey, a.Delegate, a.Logger = key, &userDelegate{}, log.New(lines, "", 0)
		b.KeySource, b.SealPolicy = KeyFile(path), SealRequired
		b.Logger, b.Slog = nil, slog.New(slog.NewJSONHandler(lines, &slog.HandlerOptions{Level: slog.LevelDebug}))
		c.Keyring, c.Logger = testRing(t, key, other), a.Logger
		printable := DefaultLANConfig()
		printable.SecretKey, printable.Keyring = key, c.Keyring
		show(printable, *printable, struct{ C Config }{*printable}, []*Config{printable}, c.Keyring, struct{ k *Keyring }{c.Keyring})

		ma, mb, mc := start(t, a), start(t, b), start(t, c)
		join(t, mc, ma)
		showError(errOf(ma.Join([]string{address(mb)})))
		showError(errOf(mb.Join([]string{address(ma)})))
		r, _ := mc.Readiness(t.Context())
		show(ma, mb, r, c.Keyring.Usage(), ma.Status())
		for _, broken := range []string{text + "!", `["` + text + `", 1]`, `["` + text} {
			os.WriteFile(path, []byte(broken), 0o600)
			showError(mb.ReloadKeys(t.Context()))
			time.Sleep(2 * time.Minute)
		}
		showError(errOf(KeyFile(text)(context.Background())))
		showError(errOf(KeyFromPassphrase(string(other[:11]), "")))
		showError(a.Keyring.UseKey(other))
		showError(a.Keyring.RemoveKey(key))
		showError(a.Keyring.SetKeys([][]byte{key, other[:15]}))
		showError(new(KeyID).UnmarshalText([]byte(text)))
		printable.SecretKey = key[:15]
		show(printable)
		err := printable.Validate()
		showError(err)
		complaint, _ := errors.AsType[*ConfigError](err)
		show(*complaint)
		seen.WriteString(lines.text())
	})
	testkit.HidesKeys(t, seen.String(), key, other)
	id, _ := IDOfKey(key)
	wanted := []string{`"SecretKey":"` + id.String(), `"Keyring":["` + id.String(), `"BindPort":7946`,
		"BindPort:7946", "SecretKey:[0 0", "keys not loaded", "could decrypt"}
	if i := slices.IndexFunc(wanted, func(s string) bool { return !strings.Contains(seen.String(), s) }); i >= 0 {
		t.Errorf("nothing has printed %s", wanted[i])
	}
}
