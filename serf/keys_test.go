package serf

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/serf/internal/message"
)

func withKeys(keys ...string) func(*Config) {
	return func(conf *Config) {
		conf.MemberlistConfig.Keyring = new(memberlist.Keyring)
		for _, key := range keys {
			conf.MemberlistConfig.Keyring.AddKey([]byte(key))
		}
	}
}

func numberedKeys(n int) (keys []string) {
	for i := range n {
		keys = append(keys, fmt.Sprintf("key-%012d", i))
	}
	return keys
}

var (
	withOldKey = withKeys("an old key of 16")
	oldKey     = base64.StdEncoding.EncodeToString([]byte("an old key of 16"))
	newKey     = base64.StdEncoding.EncodeToString([]byte("a new key of 16B"))
)

func encodeKey(key string) string { return base64.StdEncoding.EncodeToString([]byte(key)) }

func errorOf[T any](_ T, err error) error { return err }

// D37, SR46, SR47
func TestKeyRotationNamesWhoIsNotReady(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(3, withOldKey)
		keys := nodes[0].KeyManager()
		c.Cut("n0", "n0")
		nodes[2].Shutdown()
		r, err := keys.InstallKey(newKey)
		c.equal("with a dead member", fmt.Sprint(r.Messages, err), "map[n2:no answer] 2/3 nodes reported success")
		pass(time.Minute)
		c.must(errorOf(keys.InstallKey(newKey)))

		err = keys.CheckRemoveKey(c.Context(), oldKey)
		c.equal("too early", fmt.Sprint(errors.Is(err, ErrKeysNotReady), err),
			"true serf: not all members are ready for this change of a key: n0 encrypts with it, n1 encrypts with it, n2 has failed")
		c.equal("use", keys.CheckUseKey(c.Context(), newKey), ErrKeysNotReady.Error()+": n2 has failed")
		c.must(nodes[0].ForceLeave(c.Context(), "n2", false))
		c.must(keys.CheckUseKey(c.Context(), newKey))
		c.must(errorOf(keys.UseKey(newKey)))
		c.must(keys.CheckRemoveKey(c.Context(), oldKey))
		c.must(errorOf(keys.RemoveKey(oldKey)))

		c.equal("back", keys.CheckUseKey(c.Context(), oldKey), ErrKeysNotReady.Error()+": n0 lacks it, n1 lacks it")
		r, err = keys.ListKeys()
		c.equal("at the end", fmt.Sprint(r.Keys, r.PrimaryKeys, err), fmt.Sprintf("map[%s:2] map[%[1]s:2] <nil>", newKey))
		if errorOf(c.start("old", withOldKey).Join(nodes[1].address(), false)) == nil {
			t.Error("the old key still joins")
		}
		c.join(c.start("new", withKeys("a new key of 16B")), nodes[1])
	})
}

func TestChangeOfKeysNamesAbsentMembers(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(4, withOldKey)
		c.must(nodes[2].Leave())
		nodes[2].Shutdown()
		nodes[3].Shutdown()
		pass(5 * time.Minute)
		keys := nodes[0].KeyManager()
		named := func(r *KeyResponse, err error) {
			c.equal("the response", fmt.Sprint(slices.Sorted(maps.Keys(r.Messages)), r.NumNodes, r.NumResp, r.NumErr, err), "[n2 n3] 2 2 0 <nil>")
		}
		named(keys.InstallKey(newKey))
		named(keys.UseKey(newKey))
		named(keys.RemoveKey(oldKey))
	})
}

// D4, SR43, SR45
func TestKeyringsOfAnySize(t *testing.T) {
	for _, n := range []int{0, 1, 39, 40, 41, 60, maxKeys} {
		run(t, func(c cluster) {
			keys := c.start("a", withKeys(numberedKeys(n)...)).KeyManager()
			if r, err := keys.ListKeys(); err != nil || len(r.Keys) < min(n, 30) || (len(r.Keys) < n) != (r.Messages["a"] != "") {
				t.Errorf("%d keys: %+v, %v", n, r, err)
			}
			c.must(errorOf(keys.RemoveKey(oldKey)))
			c.equal("refuses a further key", errorOf(keys.InstallKey(newKey)) != nil, n == maxKeys)
		})
	}
}

// D8
func TestOnlyKeyManagersAreObeyed(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(2, withOldKey, func(conf *Config) { conf.KeyManagers = []string{"n0"} })
		c.equal("install by another", errorOf(nodes[1].KeyManager().InstallKey(newKey)), "2/2 nodes reported failure")
		r, _ := nodes[1].KeyManager().ListKeys()
		c.equal("keys for another", r.Keys, "map[]")
		r, _ = nodes[0].KeyManager().ListKeys()
		c.equal("keys for the manager", r.Keys, map[string]int{oldKey: 2})
	})
}

// A thief with the old key must not get a new key that has reached the members by another way.
func TestEmptyKeyManagersKeepANewKeyFromAThief(t *testing.T) {
	run(t, func(c cluster) {
		thief := c.start("thief", withOldKey)
		c.join(thief, c.start("open", withKeys("an old key of 16", "a new key of 16B")))
		c.join(thief, c.start("closed", withKeys("an old key of 16", "a new key of 16B"), func(conf *Config) { conf.KeyManagers = []string{} }))
		pass(time.Second)
		r, _ := thief.KeyManager().ListKeys()
		c.equal("members that answer, refuse, and tell the new key", fmt.Sprint(r.NumResp, r.NumErr, r.Keys[newKey]), "3 1 1")
	})
}

func TestNonMemberChangesNoKeyThroughAMemberThatAcceptsPlaintext(t *testing.T) {
	run(t, func(c cluster) {
		strict := c.start("strict", withOldKey)
		lenient := c.start("lenient", withOldKey, func(conf *Config) { conf.MemberlistConfig.GossipVerifyIncoming = false })
		c.join(lenient, strict)
		nonMember, to := c.start("stranger").Memberlist(), lenient.Memberlist().LocalNode()
		for i, name := range []string{"harmless", queryInstallKey, queryUseKey} {
			q := message.Query{LTime: uint64(1 + i), Timeout: time.Second, Name: name, Payload: (&message.KeyRequest{Key: []byte("a new key of 16B")}).Encode()}
			c.must(nonMember.SendBestEffort(to, q.Encode()))
			pass(time.Second)
		}
		for _, n := range []*node{strict, lenient} {
			c.equal("keys of "+n.name, encodeKeys(n.conf.MemberlistConfig.Keyring), []string{oldKey})
			c.equal("queries at "+n.name, n.told("query"), "[query harmless]")
		}
		c.equal("dropped", lenient.Dropped(), "map[plaintext accepted:2]")
		c.equal("its own request", errorOf(lenient.KeyManager().InstallKey(newKey)), "serf: key requests need GossipVerifyIncoming and GossipVerifyOutgoing")
	})
}

// A member that sends plaintext would show the keys to an eavesdropper. This holds for its own list of
// keys, and for the lists that it relays.
func TestNoListOfKeysTravelsInPlaintext(t *testing.T) {
	run(t, func(c cluster) {
		o := c.observe(withOldKey, func(conf *Config) { conf.MemberlistConfig.GossipVerifyOutgoing = false })
		asker := absentNode("asker", 2)
		o.below().NotifyJoin(asker)
		o.below().NotifyMsg((&message.Query{SourceNode: asker.Name, Addr: asker.Addr, Port: asker.Port, Timeout: time.Second, Name: queryListKeys}).Encode())
		if own := drain(o.packets); len(own) != 1 || !bytes.Contains(own[0].Hex, []byte("plaintext")) || bytes.Contains(own[0].Hex, []byte(oldKey)) {
			t.Errorf("its own answers: %q, want a refusal without a key", own)
		}
		for packets, answer := range [][]byte{(&message.KeyResponse{Keys: []string{oldKey}}).Encode(), nil} {
			reply := (&message.Response{Payload: answer}).Encode()
			o.below().NotifyMsg((&message.Relay{IP: asker.Addr, Port: asker.Port, DestName: asker.Name, Response: reply}).Encode())
			c.equal("relayed answers", len(drain(o.packets)), packets)
		}
	})
}

func TestNameCannotForgeALineInTheErrorOfACheck(t *testing.T) {
	run(t, func(c cluster) {
		n := c.start("a", withOldKey)
		n.below().NotifyJoin(absentNode("silent\n", 8))
		n.below().NotifyJoin(absentNode("failed\n", 9))
		n.below().NotifyLeave(absentNode("failed\n", 9))
		c.equal("error", n.KeyManager().CheckUseKey(c.Context(), oldKey),
			ErrKeysNotReady.Error()+`: "failed\n" has failed, "silent\n" has not listed its keys (no answer)`)
	})
}

// The check has not asked such a member, and at its end no longer finds it among the failed ones.
func TestCheckNamesAMemberThatReturnsMeanwhile(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(3, withOldKey)
		keys := nodes[0].KeyManager()
		nodes[2].Shutdown()
		pass(time.Minute)
		c.must(errorOf(keys.InstallKey(newKey)))
		pass(time.Minute) // or gossip could still bring that request to n2

		c.Pause("n1") // the check waits for its answer
		checked := make(chan error)
		go func() { checked <- keys.CheckUseKey(c.Context(), newKey) }()
		pass(2 * time.Second)
		c.must(errorOf(c.start("n2", withOldKey).Join(nodes[0].address(), false)))
		pass(100 * time.Millisecond)
		c.Resume("n1")
		// Gossip may still bring the query to n2, which then lacks the key.
		if err := <-checked; !errors.Is(err, ErrKeysNotReady) || !strings.Contains(err.Error(), ": n2 ") {
			t.Errorf("got %v, want ErrKeysNotReady because of n2", err)
		}
	})
}

func TestKeyManagerDoesNotFightAKeySource(t *testing.T) {
	run(t, func(c cluster) {
		s := c.start("a", func(conf *Config) {
			conf.MemberlistConfig.KeySource = func(context.Context) ([][]byte, error) { return [][]byte{[]byte("an old key of 16")}, nil }
		})
		keys := s.KeyManager()
		r, err := keys.InstallKey(newKey)
		c.equal("a change", fmt.Sprint(r.Messages, err), "map[a:this member takes its keys from a KeySource; change them there] 1/1 nodes reported failure")
		c.must(errorOf(keys.InstallKey(oldKey)))
		c.must(errorOf(keys.UseKey(oldKey)))
		c.must(errorOf(keys.RemoveKey(newKey)))
		if errorOf(keys.UseKey(newKey)) == nil || errorOf(keys.RemoveKey(oldKey)) == nil {
			t.Error("a change was confirmed")
		}
		r, err = keys.ListKeys()
		c.equal("the keys", fmt.Sprint(r.Keys, err), fmt.Sprintf("map[%s:1] <nil>", oldKey))
	})
}

func TestNoKeyIsPrinted(t *testing.T) {
	key := []byte("an old key of 16")
	conf := DefaultConfig()
	conf.MemberlistConfig.SecretKey = key
	testkit.HidesKeys(t, testkit.Printed(conf)+testkit.Printed(*conf), key)
	run(t, func(c cluster) {
		n := c.start("a", func(conf *Config) { conf.MemberlistConfig.SecretKey = key })
		testkit.HidesKeys(t, testkit.Printed(n.Serf), key)
	})
}

func TestMemberThatAcceptsPlaintextSaysWhyItRefuses(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(3, withOldKey, func(conf *Config) { conf.MemberlistConfig.GossipVerifyIncoming = conf.NodeName != "n2" })
		keys := nodes[0].KeyManager()
		refused := func(r *KeyResponse, err error) {
			c.equal("answers", fmt.Sprint(r.NumResp, r.Messages, err),
				"3 map[n2:this member accepts or sends plaintext; set GossipVerifyIncoming and GossipVerifyOutgoing there] 1/3 nodes reported failure")
		}
		refused(keys.ListKeys())
		refused(keys.InstallKey(newKey))
		refused(keys.UseKey(oldKey))
		refused(keys.RemoveKey(newKey))
		c.equal("keys of n2", encodeKeys(nodes[2].conf.MemberlistConfig.Keyring), []string{oldKey})
	})
}
