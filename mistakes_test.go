package memberlist

import (
	"bytes"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// These tests read what an operator reads after a mistake with keys, the seal policy or identities.

// startLogged starts a node and records its log.
func startLogged(t *testing.T, network *MockNetwork, name string, edit func(*Config)) (*Memberlist, *logLines) {
	c := testConfig(network, name)
	edit(c)
	lines := recordLog(c)
	return start(t, c), lines
}

func withIdentity(id *Identity) func(*Config) { return func(c *Config) { c.Identity = id } }

// wantLines checks how often each text is in the log, without its DEBUG lines.
func wantLines(t *testing.T, lines *logLines, counts map[string]int) {
	t.Helper()
	log := regexp.MustCompile(`(?m)^\[DEBUG\].*\n`).ReplaceAllString(lines.text(), "")
	for text, want := range counts {
		if got := strings.Count(log, text); got != want {
			t.Errorf("%q is %d times in the log, want %d:\n%s", text, got, want, log)
		}
	}
}

func TestRefusedIdentityIsAdvisedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := new(MockNetwork)
		a, refuser := startLogged(t, network, "a", withIdentity(certifiedIdentity(t, "a", ownKey(1))))
		b, refused := startLogged(t, network, "b", withIdentity(nil))
		if _, err := b.Join([]string{address(a)}); !strings.Contains(errorText(err), "Give that member an Identity") {
			t.Errorf("Join: %v", err)
		}
		time.Sleep(time.Minute)
		for _, lines := range []*logLines{refuser, refused} {
			wantLines(t, lines, map[string]int{"a refuses b": 1, "Give ": 1, ".. ": 0})
		}
	})
}

func TestDroppedPacketsSayWhatToDo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := new(MockNetwork)
		a, wrongKey := startLogged(t, network, "a", keyed(2))
		b, rightKey := startLogged(t, network, "b", required)
		c, tap := tapConfig("c")
		required(c)
		start(t, c).SendToAddress(Address{Addr: address(b), Name: "d"}, []byte("for a node that advertises the address of b"))
		synctest.Wait()
		packet := tap.take()[0].buf
		a.receive(packetOf(bytes.Clone(packet)))
		b.receive(packetOf(packet))
		wantLines(t, wrongKey, map[string]int{"Give all members the same keys": 1})
		wantLines(t, rightKey, map[string]int{"the same keys": 0, "advertises this node's address": 1})
	})
}

func TestSkippedStepOfARotationIsLoggedWhereItWasSkipped(t *testing.T) {
	for _, tc := range []struct {
		steps [][][]byte
		want  int
	}{
		{[][][]byte{{formerKey, freshKey}, {freshKey, formerKey}, {freshKey}}, 0},
		{[][][]byte{{freshKey, formerKey}}, 1},
		{[][][]byte{{formerKey, freshKey}, {freshKey}}, 1},
		{[][][]byte{{freshKey}}, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			m, store, lines := withStore(t, new(MockNetwork))
			for _, keys := range tc.steps {
				store.set(returning(keys...))
				m.ReloadKeys(t.Context())
			}
			wantLines(t, lines, map[string]int{"from 8659c6c6 to 83eea98a skips a step": tc.want, "[WARN]": tc.want})
		})
	}
}

// A restart does not check the steps of the seal policy. The node joins, and then refuses all that the members send.
func TestSkippedSealPolicyIsNotBlamedOnTheNetwork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := new(MockNetwork)
		a, _ := startLogged(t, network, "a", keyed(1))
		b, lines := startLogged(t, network, "b", required)
		join(t, b, a)
		time.Sleep(3 * time.Minute)
		wantLines(t, lines, map[string]int{"refuses what a sends": 1, "AdvertiseAddr": 0, "network may be misconfigured": 0})
		if b.Status().Unreachable {
			t.Error(b.Status())
		}
	})
}

func TestIdentityThatDoesNotProtectIsLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := new(MockNetwork)
		a, original := startLogged(t, network, "a", withIdentity(&Identity{Key: ownKey(1)}))
		b, copied := startLogged(t, network, "b", withIdentity(&Identity{Key: ownKey(1)}))
		c, other := startLogged(t, network, "c", withIdentity(&Identity{Key: ownKey(2), Require: true}))
		join(t, b, a)
		join(t, c, a)
		time.Sleep(time.Minute)
		wantLines(t, original, map[string]int{"b has the same identity key": 1, "[WARN]": 1})
		wantLines(t, copied, map[string]int{"a has the same identity key": 1, "[WARN]": 1})
		wantLines(t, other, map[string]int{"[WARN]": 0})

		id := certifiedIdentity(t, "d", ownKey(3))
		_, lines := startLogged(t, network, "d", withIdentity(id))
		wantLines(t, lines, map[string]int{"[WARN]": 0})
		_, lines = startLogged(t, network, "e", withIdentity(&Identity{Key: id.Key, Certificate: id.Certificate, Require: true}))
		wantLines(t, lines, map[string]int{"no Authorities": 1})
	})
}

func TestStatusNamesTroubleWithKeysAndIdentities(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		want := func(m *Memberlist, text string) {
			t.Helper()
			if s := m.Status(); s.SecurityWarning != text || !strings.HasSuffix(s.String(), text) {
				t.Errorf("%v; want %q", s, text)
			}
		}
		m, store, _ := withStore(t, new(MockNetwork))
		store.set(returning())
		time.Sleep(90 * time.Second)
		want(m, "its keys were not reloaded: KeySource: it has returned no key")
		store.set(returning(formerKey))
		time.Sleep(time.Minute)
		want(m, "")

		network := new(MockNetwork)
		old, _ := startLogged(t, network, "old", keyed(1))
		m, _ = startLogged(t, network, "new", required)
		join(t, m, old)
		want(m, "it has SealRequired, and refuses what old sends")
		old.SetSealPolicy(SealPreferred)
		time.Sleep(time.Minute)
		want(m, "")

		network = new(MockNetwork)
		id := &Identity{Key: ownKey(1)}
		id.Certificate, _ = SignMember(ownKey(0), "", "a", id.publicKey(), time.Now().Add(time.Minute))
		a, lines := startLogged(t, network, "a", withIdentity(id))
		b, _ := startLogged(t, network, "b", withIdentity(nil))
		m, _ = startLogged(t, network, "c", withIdentity(&Identity{Key: ownKey(2), Require: true}))
		join(t, b, a)
		join(t, m, a)
		want(a, "")
		time.Sleep(10 * time.Minute)
		want(a, "its certificate has expired")
		wantLines(t, lines, map[string]int{"ends at": 1, "has expired at": 1})
		want(m, "it refuses the identity of b")
		b.Leave(time.Second)
		b.Shutdown()
		time.Sleep(3 * time.Minute)
		want(m, "")
	})
}

// A member has lost its key, and comes back at another address with a new key.
// The new certificate ends before the certificate of the lost key.
func TestShorterCertificateOfANewKeyIsLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := new(MockNetwork)
		a, lines := startLogged(t, network, "a", withIdentity(certifiedIdentity(t, "a", ownKey(1))))
		b, _ := startLogged(t, network, "b", withIdentity(certifiedIdentity(t, "b", ownKey(2))))
		join(t, b, a)
		b.Leave(time.Second)
		b.Shutdown()
		id := certifiedIdentity(t, "b", ownKey(3))
		id.Certificate, _ = SignMember(ownKey(0), "", "b", id.publicKey(), time.Now().AddDate(0, 3, 0))
		b, _ = startLogged(t, network, "b", withIdentity(id))
		join(t, b, a)
		time.Sleep(time.Second)
		wantLines(t, lines, map[string]int{"'b': identity refused (shorter certificate)": 1})
		if s := a.Status(); s.Members != 1 || s.SecurityWarning != "it refuses the identity of b" {
			t.Error(s)
		}
	})
}
