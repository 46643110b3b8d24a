package serf

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/keyfile"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// allHave checks the keys of some nodes, the primary one first.
func (c cluster) allHave(nodes []*node, keys ...string) {
	c.Helper()
	for _, n := range nodes {
		c.equal("the keys of "+n.name, encodeKeys(n.conf.MemberlistConfig.Keyring), keys)
	}
}

// missUse lets the last node miss the request to use newKey, which all have installed.
func (c cluster) missUse(nodes []*node) (behind *node) {
	behind = nodes[len(nodes)-1]
	c.must(errorOf(nodes[0].KeyManager().InstallKey(newKey)))
	pass(10 * time.Second)
	c.Partition([]string{behind.name})
	for range 3 { // the Lamport clock of the others runs ahead
		go nodes[0].KeyManager().ListKeys()
	}
	pass(0)
	go nodes[0].KeyManager().UseKey(newKey)
	pass(3 * time.Second)
	c.Heal()
	c.allHave([]*node{behind}, oldKey, newKey)
	return behind
}

func TestScriptThatIgnoresErrorsRotatesFromAMemberThatHasMissedARequest(t *testing.T) {
	thirdKey := encodeKey("a third key, 16B")
	run(t, func(c cluster) {
		nodes := c.form(5, withOldKey, noPushPull)
		keys := c.missUse(nodes).KeyManager()
		keys.InstallKey(thirdKey)
		keys.UseKey(thirdKey)
		keys.RemoveKey(oldKey)
		keys.RemoveKey(newKey)
		pass(2 * time.Minute)
		c.allHave(nodes, thirdKey)
		c.allSee(nodes, "n4", StatusAlive)
	})
}

func TestRollbackFromAMemberThatHasMissedARequest(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(5, withOldKey, noPushPull)
		c.must(errorOf(c.missUse(nodes).KeyManager().UseKey(oldKey)))
		c.allHave(nodes, oldKey, newKey)
	})
}

func TestRollbackBeforeTheJoinReachesAllMembers(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(3, withOldKey)
		c.must(errorOf(nodes[0].KeyManager().InstallKey(newKey)))
		c.must(errorOf(nodes[0].KeyManager().UseKey(newKey)))
		pass(10 * time.Second)
		late := c.start("late", withKeys("a new key of 16B", "an old key of 16"))
		c.must(errorOf(late.KeyManager().UseKey(oldKey)))
		c.join(late, nodes[0])
		pass(5 * time.Second)
		c.allHave(append(nodes, late), oldKey, newKey)
	})
}

func TestTwoRequestsToUseAKeyAtOnceBothSucceed(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(5, withKeys("a third key, 16B", "an old key of 16", "a new key of 16B"))
		var both sync.WaitGroup
		for i, key := range []string{oldKey, newKey} {
			both.Go(func() { c.equal("the error", errorOf(nodes[i].KeyManager().UseKey(key)), nil) })
		}
		both.Wait()
	})
}

func TestResumedMemberPassesOnNoExpiredQuery(t *testing.T) {
	sizes := []int{3, 33}
	for _, size := range testkit.SampleUnlessRace(t, sizes, sizes[:1]) {
		t.Run(fmt.Sprint(size, " members"), func(t *testing.T) {
			run(t, func(c cluster) {
				nodes := c.form(size, withOldKey)
				frozen, asker := nodes[1], nodes[0]
				c.must(errorOf(asker.KeyManager().InstallKey(newKey)))
				pass(10 * time.Second)
				c.Pause(frozen.name)
				c.must(errorOf(asker.Query("deploy", nil, nil)))
				asker.KeyManager().UseKey(oldKey)
				pass(time.Minute)
				c.must(errorOf(asker.KeyManager().UseKey(newKey)))
				pass(time.Minute)
				var started []*node
				for _, old := range nodes[2 : 3+size/4] {
					old.Shutdown()
					n := c.start(old.name, withKeys("a new key of 16B", "an old key of 16"))
					c.join(n, asker)
					started = append(started, n)
				}
				pass(10 * time.Second)
				c.Resume(frozen.name)
				pass(time.Minute)

				c.equal("at the frozen member", frozen.told("query"), "[query deploy]")
				c.allHave(started, newKey, oldKey)
				for _, n := range started {
					c.equal("at "+n.name, n.told("query"), "[]")
				}
			})
		})
	}
}

// Only the middle node can carry a query from the first to the last.
func TestWhichQueriesAreForwardedAfterASilence(t *testing.T) {
	for name, test := range map[string]struct {
		pause, wait   time.Duration
		probeInterval time.Duration
	}{
		"a short pause":          {pause: 6 * time.Second, probeInterval: time.Second},
		"a second after a pause": {pause: 12 * time.Second, wait: 1100 * time.Millisecond, probeInterval: time.Second},
		"rare probes":            {wait: time.Minute, probeInterval: time.Hour},
		"no probes":              {wait: time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c cluster) {
				nodes := c.form(3, func(conf *Config) {
					conf.MemberlistConfig.ProbeInterval, conf.MemberlistConfig.SuspicionMult = test.probeInterval, 30
				})
				c.Pause("n1")
				pass(test.pause)
				c.Resume("n1")
				pass(test.wait)
				c.Cut("n0", "n2")
				c.must(errorOf(nodes[0].Query("deploy", nil, nil)))
				pass(3 * time.Second)
				c.equal("at the last node", nodes[2].told("query"), "[query deploy]")
			})
		})
	}
}

func TestChecksSeeBeyondATruncatedList(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(3, withKeys(numberedKeys(60)...))
		keys := nodes[0].KeyManager()
		for _, n := range nodes[:2] {
			c.must(n.conf.MemberlistConfig.Keyring.AddKey([]byte("a new key of 16B")))
		}
		c.equal("too early", keys.CheckUseKey(c.Context(), newKey), ErrKeysNotReady.Error()+": n2 has not shown that it has it")
		c.must(errorOf(keys.InstallKey(newKey)))
		c.must(keys.CheckUseKey(c.Context(), newKey))

		c.must(nodes[1].conf.MemberlistConfig.Keyring.UseKey([]byte("a new key of 16B")))
		c.must(keys.CheckRemoveKey(c.Context(), encodeKey(numberedKeys(60)[30])))
	})
}

func TestTruncatedListStillTellsOfUnsavedKeys(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keys")
	if err := os.MkdirAll(path+".compact/x", 0o700); err != nil { // so not even root can replace the file
		t.Fatal(err)
	}
	run(t, func(c cluster) {
		keys := c.start("a", withKeys(numberedKeys(60)...), func(conf *Config) { conf.KeyringFile = path }).KeyManager()
		keys.InstallKey(newKey)
		r, _ := keys.ListKeys()
		if text := r.Messages["a"]; !strings.HasPrefix(text, keyfile.NotSaved) || !keyfile.IsTruncated(text) {
			t.Errorf("the message is %q", text)
		}
	})
}
