// Clusters with identities, and malicious members among them, are tested in
// internal/test/clustertest.

package memberlist_test

import (
	"bytes"
	"crypto"
	"crypto/ecdh"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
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

	metrics "github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/metertest"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/wire"
)

// startCertified starts a quiet node that knows friend, which has the returned Identity.
func startCertified(t *testing.T) (*memberlist.Memberlist, *nodetest.TapTransport, *metertest.Sink, *memberlist.Identity) {
	sink := metertest.NewSink(t)
	c, tap := nodetest.TapConfig("self")
	c.Identity, c.MetricLabels = nodetest.CertifiedIdentity(t, "self", nodetest.OwnKey(1)), []metrics.Label{sink.Label}
	m, id := nodetest.Start(t, c), nodetest.CertifiedIdentity(t, "friend", nodetest.OwnKey(2))
	nodetest.Deliver(m, nodetest.PacketOf(nodetest.SignedRecord("friend", 1, id).Append(nil)))
	return m, tap, sink, id
}

func TestEveryFlippedBitOfASignedRecordIsHarmless(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, _, sink, id := startCertified(t)
		record := nodetest.SignedRecord("friend", 2, id).Append(nil)
		unsigned := len(record) - wire.MaxCredentialLen // the flags; their highest bit is reserved and not signed
		for bit := range 8 * len(record) {
			if flipped := bytes.Clone(record); bit != 8*unsigned+7 {
				flipped[bit/8] ^= 1 << (bit % 8)
				nodetest.Deliver(m, nodetest.PacketOf(flipped))
				time.Sleep(time.Second / nodetest.ChecksPerSecond)
			}
			if n := nodetest.Find(m, "friend"); m.NumMembers() != 2 {
				t.Fatalf("after bit %d: %d members, want 2", bit, m.NumMembers())
			} else if n == nil {
				t.Fatalf("after bit %d: friend is no longer a member", bit)
			} else if !bytes.Equal(n.Addr, nodetest.Friend.Addr) {
				t.Fatalf("after bit %d: friend has the address %v, want %v", bit, n.Addr, nodetest.Friend.Addr)
			} else if !slices.Contains([]string{"1", "2"}, string(n.Meta)) {
				t.Fatalf("after bit %d: friend has the metadata %q, want the signed 1 or 2", bit, n.Meta)
			}
		}
		if nodetest.IncarnationOf(m, "friend") != 1 || !slices.Contains(sink.Reasons(), "signature") {
			t.Errorf("incarnation %d; dropped for %v", nodetest.IncarnationOf(m, "friend"), slices.Compact(sink.Reasons()))
		}
		nodetest.Deliver(m, nodetest.PacketOf(record))
		if nodetest.IncarnationOf(m, "friend") != 2 {
			t.Error("the true record is not used")
		}
	})
}

func TestFloodOfSignaturesHidesNoUpdate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, tap, sink, id := startCertified(t)
		forged := nodetest.SignedRecord("invented", 1, id).Append(nil)
		for range 3 * nodetest.ChecksPerSecond {
			nodetest.Deliver(m, nodetest.PacketOf(forged))
		}
		if checked := len(slices.DeleteFunc(sink.Reasons(), func(r string) bool { return r != "authority" })); checked != nodetest.ChecksPerSecond {
			t.Errorf("%d records were checked", checked)
		}
		update := nodetest.SignedRecord("friend", 2, id).Append(nil)
		nodetest.Deliver(m, nodetest.PacketOf(update))
		synctest.Wait()
		var ping wire.Ping
		sent := tap.Take()
		if len(sent) != 1 || nodetest.IncarnationOf(m, "friend") != 1 {
			t.Fatalf("%d packets sent, incarnation %d", len(sent), nodetest.IncarnationOf(m, "friend"))
		}
		body, _ := wire.CutChecksum(sent[0].Buf)
		if _, err := ping.Decode(body[1:]); err != nil || !ping.Ask {
			t.Fatalf("sent %+v, %v", ping, err)
		}
		for seq, want := range []uint32{1, 2} { // the wrong number, then the right one
			nodetest.Deliver(m, nodetest.PacketOf(wire.Ack{SeqNo: ping.SeqNo - 1 + uint32(seq), Alive: update[1:]}.Append(nil)))
			if got := nodetest.IncarnationOf(m, "friend"); got != want {
				t.Errorf("incarnation %d, want %d", got, want)
			}
		}
	})
}

func TestHearsayCausesFewPings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, tap, _, _ := startCertified(t)
		forged := nodetest.Friend
		for forged.Incarnation = 2; forged.Incarnation < 1002; forged.Incarnation++ {
			nodetest.Deliver(m, nodetest.PacketOf(forged.Append(nil)))
			time.Sleep(10 * time.Millisecond)
		}
		time.Sleep(time.Minute)
		if sent := len(tap.Take()); sent < 20 || sent > 23 { // one in each ProbeTimeout
			t.Errorf("%d pings in 10 s", sent)
		}
	})
}

func TestOnlyMembersGetTheSignedRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, tap, _, _ := startCertified(t)
		for name, want := range map[string]int{"stranger": 0, "friend": 1} {
			nodetest.Deliver(m, nodetest.PacketOf(wire.Ping{SeqNo: 1, Ask: true, SourceAddr: nodetest.Friend.Addr, SourcePort: nodetest.Friend.Port, SourceNode: []byte(name)}.Append(nil)))
			synctest.Wait()
			if len(tap.Take()) != want {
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
	for want, edit := range map[string]func(id *memberlist.Identity){
		"Identity.Key is not an Ed25519 key":      func(id *memberlist.Identity) { id.Key = nil },
		"Identity.Key is not an Ed25519 key;":     func(id *memberlist.Identity) { id.Key = other },
		"Identity.Key is not an Ed25519 key; ":    func(id *memberlist.Identity) { id.Key = ed25519.PrivateKey{1} },
		"must be an Ed25519 public key":           func(id *memberlist.Identity) { id.Authorities = append(id.Authorities, nil) },
		"needs a Certificate":                     func(id *memberlist.Identity) { id.Certificate = nil },
		"Certificate has 67 bytes":                func(id *memberlist.Identity) { id.Certificate = id.Certificate[1:] },
		`not for the name "a", the label "" and`:  func(id *memberlist.Identity) { id.Key = nodetest.OwnKey(2) },
		"cannot sign: no access":                  func(id *memberlist.Identity) { id.Key = brokenSigner{nodetest.OwnKey(1), errors.New("no access")} },
		"cannot sign: the signature does not fit": func(id *memberlist.Identity) { id.Key = brokenSigner{nodetest.OwnKey(1), nil} },
	} {
		c, _ := nodetest.TapConfig("a")
		c.Identity = nodetest.CertifiedIdentity(t, "a", nodetest.OwnKey(1))
		edit(c.Identity)
		if _, err := memberlist.Create(c); !strings.Contains(nodetest.ErrorText(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestSignMemberRefusesBadInput(t *testing.T) {
	key, now := nodetest.PublicKeyOf(nodetest.OwnKey(1)), time.Now()
	for i, err := range []error{
		nodetest.ErrOf(memberlist.SignMember(nil, "", "a", key, now)),
		nodetest.ErrOf(memberlist.SignMember(nodetest.OwnKey(0), "", "", key, now)),
		nodetest.ErrOf(memberlist.SignMember(nodetest.OwnKey(0), strings.Repeat("l", memberlist.LabelMaxSize+1), "a", key, now)),
		nodetest.ErrOf(memberlist.SignMember(nodetest.OwnKey(0), "", "a", key[1:], now)),
		nodetest.ErrOf(memberlist.SignMember(nodetest.OwnKey(0), "", "a", key, time.Time{})),
		nodetest.ErrOf(memberlist.SignMember(nodetest.OwnKey(0), "", "a", key, now.AddDate(200, 0, 0))),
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
			if id, err := memberlist.IdentityFile(path); err != nil {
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
		if _, err := memberlist.IdentityFile(bad); !strings.Contains(nodetest.ErrorText(err), bad) || strings.Contains(nodetest.ErrorText(err), "a secret") {
			t.Errorf("IdentityFile(%q): %v", bad, err)
		}
	}
}

func TestIdentityPrintsNoSecret(t *testing.T) {
	key := nodetest.OwnKey('S')
	c, _ := nodetest.TapConfig("a")
	c.Identity = nodetest.CertifiedIdentity(t, "a", key)
	var out bytes.Buffer
	for _, value := range []any{c, *c, memberlist.ConfigAdditions{Identity: c.Identity}, c.Identity, *c.Identity} {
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

func TestIdentityFileWhoseNameLooksLikeAKeyCanBeMade(t *testing.T) {
	t.Chdir(t.TempDir())
	const name = "clusterCAs-authority-2" // also 16 bytes in base64
	if _, err := memberlist.IdentityFile(name); !strings.Contains(nodetest.ErrorText(err), "begin a relative path with ./") {
		t.Errorf("the error shows no way out: %v", err)
	}
	for _, path := range []string{"./" + name, name} {
		if _, err := memberlist.IdentityFile(path); err != nil {
			t.Errorf("%s: %v", path, err)
		}
	}
}

func TestIdentityFileSaysWhatIsWrongAndPrintsNoKey(t *testing.T) {
	t.Chdir(t.TempDir())
	id, err := memberlist.IdentityFile("good")
	if err != nil {
		t.Fatal(err)
	}
	text, _ := os.ReadFile("good")
	body := strings.Split(string(text), "\n")[1]
	for _, secret := range []string{string(text), body, base64.StdEncoding.EncodeToString(text), strings.Repeat("5a", 32)} {
		if _, err := memberlist.IdentityFile(secret); !strings.Contains(nodetest.ErrorText(err), "looks like a key") || strings.Contains(nodetest.ErrorText(err), secret[:20]) {
			t.Errorf("a key in place of the path: %v", err)
		}
	}
	if files, _ := os.ReadDir("."); len(files) != 1 {
		t.Errorf("keys have become the names of files: %v", files)
	}
	if _, err := memberlist.IdentityFile("missing/key"); !errors.Is(err, os.ErrNotExist) || !strings.Contains(nodetest.ErrorText(err), "cannot be made in missing") {
		t.Errorf("without the directory: %v", err)
	}
	os.WriteFile("edited", []byte("\ufeff"+strings.ReplaceAll(string(text), "\n", "\r\n")), 0o600)
	if same, err := memberlist.IdentityFile("edited"); err != nil || same.String() != id.String() {
		t.Errorf("with a byte order mark and CRLF: %v, %v", same, err)
	}
}

func TestIdentityFileOfAnotherTool(t *testing.T) {
	t.Chdir(t.TempDir())
	id, err := memberlist.IdentityFile("good")
	if err != nil {
		t.Fatal(err)
	}
	good, _ := os.ReadFile("good")
	block := func(kind string) string { return "-----BEGIN " + kind + "-----\nAAAA\n-----END " + kind + "-----\n" }
	other, _ := ecdh.X25519().NewPrivateKey(make([]byte, 32))
	der, _ := x509.MarshalPKCS8PrivateKey(other)
	for text, want := range map[string]string{
		block("CERTIFICATE") + "Bag Attributes\n" + string(good):                id.String(),
		string(good) + block("CERTIFICATE"):                                     id.String(),
		block("OPENSSH PRIVATE KEY"):                                            "ssh-keygen",
		"ssh-ed25519 AAAA user@host":                                            "ssh-keygen",
		block("ENCRYPTED PRIVATE KEY") + block("CERTIFICATE"):                   "passphrase",
		block("CERTIFICATE") + block("RSA PRIVATE KEY"):                         "another algorithm",
		string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})): "another algorithm",
		block("PUBLIC KEY"):                                                     "only a certificate or a public key",
		block("PRIVATE KEY"):                                                    "restore the file",
	} {
		os.WriteFile("file", []byte(text), 0o600)
		if got := fmt.Sprint(memberlist.IdentityFile("file")); !strings.Contains(got, want) {
			t.Errorf("%.40q: got %s, want %s", text, got, want)
		}
	}
}
