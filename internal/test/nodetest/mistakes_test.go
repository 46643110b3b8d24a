package nodetest

import (
	"bytes"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
)

// These tests read what an operator reads after a mistake with keys, the seal policy or identities.

// startLogged starts a node and records its log.
func startLogged(t *testing.T, network *memberlist.MockNetwork, name string, edit func(*memberlist.Config)) (*memberlist.Memberlist, *LogLines) {
	c := MockConfig(network, name)
	edit(c)
	lines := RecordLog(c)
	return Start(t, c), lines
}

func withIdentity(id *memberlist.Identity) func(*memberlist.Config) {
	return func(c *memberlist.Config) { c.Identity = id }
}

// wantLines checks how often each text is in the log, without its DEBUG lines and the list of problems, which repeats others.
func wantLines(t *testing.T, lines *LogLines, counts map[string]int) {
	t.Helper()
	log := regexp.MustCompile(`(?m)^(\[DEBUG\]|\[WARN\] memberlist: Problem ).*\n`).ReplaceAllString(lines.Text(), "")
	for text, want := range counts {
		if got := strings.Count(log, text); got != want {
			t.Errorf("%q is %d times in the log, want %d:\n%s", text, got, want, log)
		}
	}
}

func TestRefusedIdentityIsAdvisedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := new(memberlist.MockNetwork)
		a, refuser := startLogged(t, network, "a", withIdentity(CertifiedIdentity(t, "a", OwnKey(1))))
		b, refused := startLogged(t, network, "b", withIdentity(nil))
		if _, err := b.Join([]string{Address(a)}); !strings.Contains(ErrorText(err), "Give that member an Identity") {
			t.Errorf("Join: %v", err)
		}
		time.Sleep(time.Minute)
		for _, lines := range []*LogLines{refuser, refused} {
			wantLines(t, lines, map[string]int{"a refuses b": 1, "Give ": 1, ".. ": 0})
		}
	})
}

func TestDroppedPacketsSayWhatToDo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := new(memberlist.MockNetwork)
		a, wrongKey := startLogged(t, network, "a", Keyed(2))
		b, rightKey := startLogged(t, network, "b", Required)
		c, tap := TapConfig("c")
		Required(c)
		Start(t, c).SendToAddress(memberlist.Address{Addr: Address(b), Name: "d"}, []byte("for a node that advertises the address of b"))
		synctest.Wait()
		packet := tap.Take()[0].Buf
		Deliver(a, PacketOf(bytes.Clone(packet)))
		Deliver(b, PacketOf(packet))
		wantLines(t, wrongKey, map[string]int{"Give all members the same keys": 1})
		wantLines(t, rightKey, map[string]int{"the same keys": 0, "advertises this node's address": 1})
	})
}

func TestSkippedStepOfARotationIsLoggedWhereItWasSkipped(t *testing.T) {
	for _, tc := range []struct {
		steps [][][]byte
		want  int
	}{
		{[][][]byte{{FormerKey, FreshKey}, {FreshKey, FormerKey}, {FreshKey}}, 0},
		{[][][]byte{{FreshKey, FormerKey}}, 1},
		{[][][]byte{{FormerKey, FreshKey}, {FreshKey}}, 1},
		{[][][]byte{{FreshKey}}, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			m, store, lines := withStore(t, new(memberlist.MockNetwork))
			for _, keys := range tc.steps {
				store.set(Returning(keys...))
				m.ReloadKeys(t.Context())
			}
			wantLines(t, lines, map[string]int{"from 8659c6c6 to 83eea98a skips a step": tc.want, "[WARN]": tc.want})
		})
	}
}

// A restart does not check the steps of the seal policy. The node joins, and then refuses all that the members send.
func TestSkippedSealPolicyIsNotBlamedOnTheNetwork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := new(memberlist.MockNetwork)
		a, _ := startLogged(t, network, "a", Keyed(1))
		b, lines := startLogged(t, network, "b", Required)
		Join(t, b, a)
		time.Sleep(3 * time.Minute)
		wantLines(t, lines, map[string]int{"refuses what a sends": 1, "AdvertiseAddr": 0, "network may be misconfigured": 0})
		if b.Status().Unreachable {
			t.Errorf("Unreachable = true, want false for a mismatch of seal policies; status: %v", b.Status())
		}
	})
}

func TestIdentityThatDoesNotProtectIsLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := new(memberlist.MockNetwork)
		a, original := startLogged(t, network, "a", withIdentity(&memberlist.Identity{Key: OwnKey(1)}))
		b, copied := startLogged(t, network, "b", withIdentity(&memberlist.Identity{Key: OwnKey(1)}))
		c, other := startLogged(t, network, "c", withIdentity(&memberlist.Identity{Key: OwnKey(2), Require: true}))
		Join(t, b, a)
		Join(t, c, a)
		time.Sleep(time.Minute)
		wantLines(t, original, map[string]int{"b has the same identity key": 1, "[WARN]": 1})
		wantLines(t, copied, map[string]int{"a has the same identity key": 1, "[WARN]": 1})
		wantLines(t, other, map[string]int{"[WARN]": 0})

		id := CertifiedIdentity(t, "d", OwnKey(3))
		_, lines := startLogged(t, network, "d", withIdentity(id))
		wantLines(t, lines, map[string]int{"[WARN]": 0})
		_, lines = startLogged(t, network, "e", withIdentity(&memberlist.Identity{Key: id.Key, Certificate: id.Certificate, Require: true}))
		wantLines(t, lines, map[string]int{"no Authorities": 1})
	})
}

func TestStatusNamesTroubleWithKeysAndIdentities(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		want := func(m *memberlist.Memberlist, text string) {
			t.Helper()
			if s := m.Status(); s.SecurityWarning != text || !strings.Contains(s.ProblemLines, text) {
				t.Errorf("%v; want %q", s, text)
			}
		}
		m, store, _ := withStore(t, new(memberlist.MockNetwork))
		store.set(Returning())
		time.Sleep(90 * time.Second)
		want(m, "its keys were not reloaded: KeySource: it has returned no key")
		store.set(Returning(FormerKey))
		time.Sleep(time.Minute)
		want(m, "")

		network := new(memberlist.MockNetwork)
		old, _ := startLogged(t, network, "old", Keyed(1))
		m, _ = startLogged(t, network, "new", Required)
		Join(t, m, old)
		want(m, "it has SealRequired, and refuses what old sends")
		old.SetSealPolicy(memberlist.SealPreferred)
		time.Sleep(time.Minute)
		want(m, "")

		network = new(memberlist.MockNetwork)
		id := &memberlist.Identity{Key: OwnKey(1)}
		id.Certificate, _ = memberlist.SignMember(OwnKey(0), "", "a", PublicKeyOf(id.Key), time.Now().Add(time.Minute))
		a, lines := startLogged(t, network, "a", withIdentity(id))
		b, _ := startLogged(t, network, "b", withIdentity(nil))
		m, _ = startLogged(t, network, "c", withIdentity(&memberlist.Identity{Key: OwnKey(2), Require: true}))
		Join(t, b, a)
		Join(t, m, a)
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
		network := new(memberlist.MockNetwork)
		a, lines := startLogged(t, network, "a", withIdentity(CertifiedIdentity(t, "a", OwnKey(1))))
		b, _ := startLogged(t, network, "b", withIdentity(CertifiedIdentity(t, "b", OwnKey(2))))
		Join(t, b, a)
		b.Leave(time.Second)
		b.Shutdown()
		id := CertifiedIdentity(t, "b", OwnKey(3))
		id.Certificate, _ = memberlist.SignMember(OwnKey(0), "", "b", PublicKeyOf(id.Key), time.Now().AddDate(0, 3, 0))
		b, _ = startLogged(t, network, "b", withIdentity(id))
		Join(t, b, a)
		time.Sleep(time.Second)
		wantLines(t, lines, map[string]int{"'b': identity refused (shorter certificate)": 1})
		if s := a.Status(); s.Members != 1 || s.SecurityWarning != "it refuses the identity of b" {
			t.Errorf("Members = %d, SecurityWarning = %q; want 1, and a warning that it refuses the identity of b", s.Members, s.SecurityWarning)
		}
	})
}
