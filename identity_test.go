package memberlist

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/metertest"
	"github.com/swimguard/memberlist/internal/wire"
)

// Clusters with identities, and liars among them, are tested in internal/test/clustertest.

func ownKey(seed byte) ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed(bytes.Repeat([]byte{seed}, ed25519.SeedSize))
}

// certifiedIdentity returns an Identity that requires certificates from ownKey(0).
func certifiedIdentity(t *testing.T, name string, key ed25519.PrivateKey) *Identity {
	t.Helper()
	certificate, err := SignMember(ownKey(0), "", name, publicKeyOf(key), time.Now().AddDate(1, 0, 0))
	if err != nil {
		t.Fatal(err)
	}
	return &Identity{Key: key, Certificate: certificate, Authorities: []ed25519.PublicKey{publicKeyOf(ownKey(0))}, Require: true}
}

// signedRecord returns the record of friend, with another name and incarnation, as id signs it.
func signedRecord(name string, incarnation uint32, id *Identity) wire.Alive {
	a := friend
	a.Node, a.Incarnation, a.Meta = []byte(name), incarnation, fmt.Append(nil, incarnation)
	return signedBy(a, id)
}

func stateOf(a wire.Alive) wire.NodeState {
	return wire.NodeState{Name: a.Node, Addr: a.Addr, Port: a.Port, Meta: a.Meta, Incarnation: a.Incarnation, Vsn: a.Vsn}
}

func signedBy(a wire.Alive, id *Identity) wire.Alive {
	shown := wire.Credential{Key: id.publicKey(), Certificate: id.Certificate}
	a.Vsn = shown.Into(a.Vsn)
	shown.Signature = ed25519.Sign(id.Key.(ed25519.PrivateKey), wire.AliveStatement(nil, &a, shown))
	a.Vsn = shown.Into(a.Vsn)
	return a
}

// startCertified starts a quiet node that knows friend, which has the returned Identity.
func startCertified(t *testing.T) (*Memberlist, *tapTransport, *metertest.Sink, *Identity) {
	sink := metertest.NewSink(t)
	c, tap := tapConfig("self")
	c.Identity, c.MetricLabels = certifiedIdentity(t, "self", ownKey(1)), []metrics.Label{sink.Label}
	m, id := start(t, c), certifiedIdentity(t, "friend", ownKey(2))
	m.receive(packetOf(signedRecord("friend", 1, id).Append(nil)))
	return m, tap, sink, id
}

func TestSignedRecordVector(t *testing.T) {
	key := ed25519.NewKeyFromSeed(unhex(t, "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"))
	self := &swim.Node{Name: "n1", Addr: []byte{127, 0, 0, 1}, Port: 7946, Meta: []byte("m"), PMin: 1, PMax: 5, PCur: 2}
	statement := swim.New(swim.Params{Seal2: true}, unpredictable()).Introduce(time.Unix(1800000000, 0), self, wire.Credential{Key: publicKeyOf(key)})
	want := unhex(t, "2d62f84a53d493e9ff73ffa1922175fa9017a87740be720d0f6380181d3ecd10582ac5bcf7633f51b6d32d734137f31b08b644934986fbb9ebfceafeac4f3102")
	if got, err := sign(key, statement.Bytes([]byte("blue"))); err != nil || !bytes.Equal(got, want) {
		t.Errorf("signature %x, %v", got, err)
	}
}

func TestEveryFlippedBitOfASignedRecordIsHarmless(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, _, sink, id := startCertified(t)
		record := signedRecord("friend", 2, id).Append(nil)
		unsigned := len(record) - wire.MaxCredentialLen // the flags; their highest bit is reserved and not signed
		for bit := range 8 * len(record) {
			if flipped := bytes.Clone(record); bit != 8*unsigned+7 {
				flipped[bit/8] ^= 1 << (bit % 8)
				m.receive(packetOf(flipped))
				time.Sleep(time.Second / checksPerSecond)
			}
			if n := find(m, "friend"); m.NumMembers() != 2 || n == nil || !bytes.Equal(n.Addr, friend.Addr) || !slices.Contains([]string{"1", "2"}, string(n.Meta)) {
				t.Fatalf("after bit %d: %d members, friend is %+v", bit, m.NumMembers(), n)
			}
		}
		if m.incarnationOf("friend") != 1 || !slices.Contains(sink.Reasons(), "signature") {
			t.Errorf("incarnation %d; dropped for %v", m.incarnationOf("friend"), slices.Compact(sink.Reasons()))
		}
		if m.receive(packetOf(record)); m.incarnationOf("friend") != 2 {
			t.Error("the true record is not used")
		}
	})
}

func TestFloodOfSignaturesHidesNoUpdate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, tap, sink, id := startCertified(t)
		forged := signedRecord("invented", 1, id).Append(nil)
		for range 3 * checksPerSecond {
			m.receive(packetOf(forged))
		}
		if checked := len(slices.DeleteFunc(sink.Reasons(), func(r string) bool { return r != "authority" })); checked != checksPerSecond {
			t.Errorf("%d records were checked", checked)
		}
		update := signedRecord("friend", 2, id).Append(nil)
		m.receive(packetOf(update))
		synctest.Wait()
		var ping wire.Ping
		sent := tap.take()
		if len(sent) != 1 || m.incarnationOf("friend") != 1 {
			t.Fatalf("%d packets sent, incarnation %d", len(sent), m.incarnationOf("friend"))
		}
		body, _ := wire.CutChecksum(sent[0].buf)
		if _, err := ping.Decode(body[1:]); err != nil || !ping.Ask {
			t.Fatalf("sent %+v, %v", ping, err)
		}
		for seq, want := range []uint32{1, 2} { // the wrong number, then the right one
			m.receive(packetOf(wire.Ack{SeqNo: ping.SeqNo - 1 + uint32(seq), Alive: update[1:]}.Append(nil)))
			if got := m.incarnationOf("friend"); got != want {
				t.Errorf("incarnation %d, want %d", got, want)
			}
		}
	})
}

func TestHearsayCausesFewPings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, tap, _, _ := startCertified(t)
		forged := friend
		for forged.Incarnation = 2; forged.Incarnation < 1002; forged.Incarnation++ {
			m.receive(packetOf(forged.Append(nil)))
			time.Sleep(10 * time.Millisecond)
		}
		time.Sleep(time.Minute)
		if sent := len(tap.take()); sent < 20 || sent > 23 { // one in each ProbeTimeout
			t.Errorf("%d pings in 10 s", sent)
		}
	})
}

func TestOnlyMembersGetTheSignedRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, tap, _, _ := startCertified(t)
		for name, want := range map[string]int{"stranger": 0, "friend": 1} {
			m.receive(packetOf(wire.Ping{SeqNo: 1, Ask: true, SourceAddr: friend.Addr, SourcePort: friend.Port, SourceNode: []byte(name)}.Append(nil)))
			if synctest.Wait(); len(tap.take()) != want {
				t.Errorf("%s has not got %d answers", name, want)
			}
		}
	})
}

// brokenSigner returns a signature that is wrong, or err.
type brokenSigner struct {
	ed25519.PrivateKey
	err error
}

func (s brokenSigner) Sign(io.Reader, []byte, crypto.SignerOpts) ([]byte, error) {
	return make([]byte, ed25519.SignatureSize), s.err
}

func TestCreateRefusesABadIdentity(t *testing.T) {
	other, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	for want, edit := range map[string]func(id *Identity){
		"Identity.Key is not an Ed25519 key":      func(id *Identity) { id.Key = nil },
		"Identity.Key is not an Ed25519 key;":     func(id *Identity) { id.Key = other },
		"Identity.Key is not an Ed25519 key; ":    func(id *Identity) { id.Key = ed25519.PrivateKey{1} },
		"must be an Ed25519 public key":           func(id *Identity) { id.Authorities = append(id.Authorities, nil) },
		"needs a Certificate":                     func(id *Identity) { id.Certificate = nil },
		"Certificate has 67 bytes":                func(id *Identity) { id.Certificate = id.Certificate[1:] },
		`not for the name "a", the label "" and`:  func(id *Identity) { id.Key = ownKey(2) },
		"cannot sign: no access":                  func(id *Identity) { id.Key = brokenSigner{ownKey(1), errors.New("no access")} },
		"cannot sign: the signature does not fit": func(id *Identity) { id.Key = brokenSigner{ownKey(1), nil} },
	} {
		c, _ := tapConfig("a")
		c.Identity = certifiedIdentity(t, "a", ownKey(1))
		edit(c.Identity)
		if _, err := Create(c); !strings.Contains(errorText(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestSignMemberRefusesBadInput(t *testing.T) {
	key, now := publicKeyOf(ownKey(1)), time.Now()
	for i, err := range []error{
		errOf(SignMember(nil, "", "a", key, now)),
		errOf(SignMember(ownKey(0), "", "", key, now)),
		errOf(SignMember(ownKey(0), strings.Repeat("l", LabelMaxSize+1), "a", key, now)),
		errOf(SignMember(ownKey(0), "", "a", key[1:], now)),
		errOf(SignMember(ownKey(0), "", "a", key, time.Time{})),
		errOf(SignMember(ownKey(0), "", "a", key, now.AddDate(200, 0, 0))),
	} {
		if err == nil {
			t.Errorf("call %d has succeeded", i)
		}
	}
}

func TestIdentityFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "member.key")
	var keys [8]string
	var starts sync.WaitGroup
	for i := range keys {
		starts.Go(func() {
			if id, err := IdentityFile(path); err != nil {
				t.Error(err)
			} else {
				keys[i] = id.String()
			}
		})
	}
	starts.Wait()
	files, _ := os.ReadDir(filepath.Dir(path))
	if info, err := os.Stat(path); err != nil || len(files) != 1 || info.Mode().Perm() != 0o600 && runtime.GOOS != "windows" {
		t.Errorf("%d files; %v, %v", len(files), info, err)
	}
	if len(slices.Compact(keys[:])) != 1 {
		t.Errorf("processes that start together have different keys: %q", keys)
	}
	os.WriteFile(path, []byte("a secret of another kind"), 0o600)
	for _, bad := range []string{path, filepath.Dir(path), filepath.Join(path, "missing", "key")} {
		if _, err := IdentityFile(bad); !strings.Contains(errorText(err), bad) || strings.Contains(errorText(err), "a secret") {
			t.Errorf("IdentityFile(%q): %v", bad, err)
		}
	}
}

func TestIdentityPrintsNoSecret(t *testing.T) {
	key := ownKey('S')
	c, _ := tapConfig("a")
	c.Identity = certifiedIdentity(t, "a", key)
	var out bytes.Buffer
	for _, value := range []any{c, *c, c.extraConfig, c.Identity, *c.Identity} {
		fmt.Fprintf(&out, "%v %+[1]v %#[1]v %[1]s %[1]x %[1]d %[1]q", value)
		slog.New(slog.NewTextHandler(&out, nil)).Info("", "value", value)
		slog.New(slog.NewJSONHandler(&out, nil)).Info("", "value", value)
		json.NewEncoder(&out).Encode(value)
	}
	for _, secret := range []string{"SSSSSS", "535353", "83 83 83", "0x53, 0x53, 0x53", base64.StdEncoding.EncodeToString(key[:6])} {
		if strings.Contains(out.String(), secret) {
			t.Errorf("%q is in %s", secret, &out)
		}
	}
}

func TestIdentityFileSaysWhatIsWrongAndPrintsNoKey(t *testing.T) {
	t.Chdir(t.TempDir())
	id, err := IdentityFile("good")
	if err != nil {
		t.Fatal(err)
	}
	text, _ := os.ReadFile("good")
	body := strings.Split(string(text), "\n")[1]
	for _, secret := range []string{string(text), body, base64.StdEncoding.EncodeToString(text), strings.Repeat("5a", 32)} {
		if _, err := IdentityFile(secret); !strings.Contains(errorText(err), "looks like a key") || strings.Contains(errorText(err), secret[:20]) {
			t.Errorf("a key in place of the path: %v", err)
		}
	}
	if files, _ := os.ReadDir("."); len(files) != 1 {
		t.Errorf("keys have become the names of files: %v", files)
	}
	if _, err := IdentityFile("missing/key"); !errors.Is(err, os.ErrNotExist) || !strings.Contains(errorText(err), "cannot be made in missing") {
		t.Errorf("without the directory: %v", err)
	}
	os.WriteFile("edited", []byte("\ufeff"+strings.ReplaceAll(string(text), "\n", "\r\n")), 0o600)
	if same, err := IdentityFile("edited"); err != nil || same.String() != id.String() {
		t.Errorf("with a byte order mark and CRLF: %v, %v", same, err)
	}
}
