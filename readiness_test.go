package memberlist

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestReadinessFollowsARotation(t *testing.T) {
	for _, policy := range []SealPolicy{SealCompatible, SealPreferred, SealRequired} {
		synctest.Test(t, func(t *testing.T) {
			nodes := group(t, new(MockNetwork), 3, func(_ int, c *Config) { c.Keyring, c.SealPolicy = testRing(t, formerKey), policy })
			time.Sleep(10 * time.Second)
			former, _ := IDOfKey(formerKey)
			fresh, _ := IDOfKey(freshKey)
			set := func(i int, keys ...[]byte) { nodes[i].config.Keyring.SetKeys(keys) }
			check := func(want string) {
				t.Helper()
				r, err := nodes[0].Readiness(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				got := fmt.Sprintf("%v silent %v lost %v use %v remove %v", r.Keys, r.Silent, r.Lost, r.MayUse(fresh), r.MayRemove(former))
				if got != want || (len(r.OldSealing) > 0) != (policy == SealCompatible) {
					t.Errorf("%v: old sealing %v\n got %s\nwant %s", policy, r.OldSealing, got, want)
				}
			}
			check("[{8659c6c6 [] [a b c]}] silent [] lost [] use false remove false")
			set(0, formerKey, freshKey)
			set(1, formerKey, freshKey)
			check("[{8659c6c6 [] [a b c]} {83eea98a [c] []}] silent [] lost [] use false remove false")
			set(2, formerKey, freshKey)
			check("[{8659c6c6 [] [a b c]} {83eea98a [] []}] silent [] lost [] use true remove false")
			set(0, freshKey, formerKey)
			set(2, freshKey, formerKey)
			check("[{83eea98a [] [a c]} {8659c6c6 [] [b]}] silent [] lost [] use true remove false")
			set(1, freshKey, formerKey)
			check("[{83eea98a [] [a b c]} {8659c6c6 [] []}] silent [] lost [] use true remove true")
			set(1, freshKey)
			check("[{83eea98a [] [a b c]} {8659c6c6 [b] []}] silent [] lost [] use true remove true")

			set(1, freshKey, formerKey)
			set(2, []byte("nobody else's ke"), freshKey, formerKey)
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
		a, _ := pair(t, nil)
		if r, err := a.Readiness(t.Context()); err != nil || len(r.Keys) > 0 || r.MayUse(KeyID{}) || r.MayRemove(KeyID{}) {
			t.Errorf("without keys: %+v, %v", r, err)
		}
		a, b := pair(t, func(_ int, c *Config) { c.SecretKey = formerKey })
		b.config.Keyring.SetKeys([][]byte{freshKey})
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if _, err := a.Readiness(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("with its context: %v", err)
		}
		time.AfterFunc(time.Millisecond, func() { a.Shutdown() })
		if _, err := a.Readiness(t.Context()); !errors.Is(err, ErrShutdown) {
			t.Errorf("with Shutdown: %v", err)
		}
	})
}

func TestSealPolicyChangesWhileNodesRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := group(t, new(MockNetwork), 3, func(_ int, c *Config) { c.SecretKey = formerKey })
		refused := func(m *Memberlist, p SealPolicy, want string) {
			t.Helper()
			before := m.config.SealPolicy
			if err := m.SetSealPolicy(p); !strings.Contains(errorText(err), want) || m.config.SealPolicy != before {
				t.Errorf("SetSealPolicy(%v) = %v, want %q", p, err, want)
			}
		}
		// step sets the policy of these nodes. It reports in which versions the first node encrypts afterwards.
		step := func(p SealPolicy, which ...*Memberlist) (version1, version2 bool) {
			t.Helper()
			for _, m := range which {
				if err := m.SetSealPolicy(p); err != nil {
					t.Fatal(err)
				}
				time.Sleep(40 * time.Second)
			}
			key := nodes[0].config.Keyring.primary()
			old, fresh := key.sealedOld.Load(), key.sealedNew.Load()
			time.Sleep(time.Minute)
			for _, m := range nodes {
				if m.NumMembers() != 3 || m.accused.Load() != 0 {
					t.Errorf("with %v, %s has %d members or was accused", p, m.name, m.NumMembers())
				}
			}
			return key.sealedOld.Load() > old, key.sealedNew.Load() > fresh
		}
		refused(nodes[0], SealRequired, "cannot go from compatible to required")
		refused(nodes[0], SealRequired+1, "is none of")
		step(SealPreferred, nodes[:2]...)
		refused(nodes[0], SealRequired, `cut off 1 of the members, such as "c"`)
		step(SealPreferred, nodes[2])
		if v1, v2 := step(SealRequired, nodes...); v1 || !v2 {
			t.Errorf("required: version 1 %v, version 2 %v", v1, v2)
		}
		refused(nodes[0], SealCompatible, "cannot go from required to compatible")
		step(SealPreferred, nodes...)
		if v1, v2 := step(SealCompatible, nodes...); !v1 || v2 {
			t.Errorf("compatible: version 1 %v, version 2 %v", v1, v2)
		}
		refused(start(t, testConfig(new(MockNetwork), "plain")), SealRequired, "needs a key")
	})
}

// This test needs the race detector to find a fault.
func TestSetSealPolicyIsNoDataRace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := pair(t, func(_ int, c *Config) { c.SecretKey, c.SealPolicy = formerKey, SealPreferred })
		done := make(chan struct{})
		go func() {
			defer close(done)
			for range 20 {
				b.Join([]string{address(a)})
				a.SendBestEffort(b.LocalNode(), []byte("hello"))
				a.SendReliable(b.LocalNode(), []byte("hello"))
			}
		}()
		for i := range 200 {
			if err := a.SetSealPolicy([]SealPolicy{SealRequired, SealPreferred}[i%2]); err != nil {
				t.Error(err)
			}
		}
		<-done
	})
}
