package hubtest

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/hub"
)

// Reload is the time within which a node uses changed files.
const Reload = 10 * time.Second

// PEM returns the authority's own certificate.
func (a *Authority) PEM() string { return CertPEM(a.own) }

// CertPEM returns the chain of cert.
func CertPEM(cert tls.Certificate) (text string) {
	for _, der := range cert.Certificate {
		text += string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	}
	return text
}

// KeyPEM returns the private key of cert.
func KeyPEM(cert tls.Certificate) string {
	der := Must(x509.MarshalPKCS8PrivateKey(cert.PrivateKey))
	return string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
}

// NewFiles writes the files of a node into a new folder.
func NewFiles(t *testing.T, cert tls.Certificate, bundle string) hub.Files {
	dir := t.TempDir()
	files := hub.Files{Cert: filepath.Join(dir, "tls.crt"), Key: filepath.Join(dir, "tls.key"), CA: filepath.Join(dir, "ca.crt")}
	Renew(files, cert)
	Write(files.CA, bundle)
	return files
}

// Renew writes a certificate and its key.
func Renew(files hub.Files, cert tls.Certificate) {
	Write(files.Cert, CertPEM(cert))
	Write(files.Key, KeyPEM(cert))
}

// Write replaces the content of a file.
func Write(path, text string) {
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		panic(err)
	}
}

// ReplaceAuthority takes five members through renewals, broken files and the three steps to a new
// authority. Each step outlasts a certificate, so it replaces all connections.
func ReplaceAuthority(c *Cluster, open func(*Socket, hub.Files) memberlist.NodeAwareTransport) {
	const lifetime = 3 * Reload
	old, next := c.Authority, NewAuthority()
	both := old.PEM() + next.PEM()
	files := map[string]hub.Files{}
	prepare := func(name string, signer *Authority, bundle string) {
		files[name] = NewFiles(c.T, signer.Issue(name, lifetime), bundle)
		c.Open = func(s *Socket, _ *tls.Config) memberlist.NodeAwareTransport { return open(s, files[name]) }
	}
	c.Grow(5, func(name string) *tls.Config {
		prepare(name, old, old.PEM())
		return nil
	})
	step := func(signer *Authority, bundle string) {
		for range lifetime/Reload + 1 {
			for name, f := range files {
				Renew(f, signer.Issue(name, lifetime))
				Write(f.CA, bundle)
			}
			time.Sleep(Reload - time.Second)
			c.Talk(1)
		}
	}
	step(old, both)
	step(next, both[:len(both)-100]) // half-written, so the last valid bundle stays
	step(next, next.PEM())

	seed := c.Members[0]
	if !strings.Contains(seed.Log(), "cut off") {
		c.Errorf("the log does not name the broken file:\n%s", seed.Log())
	}
	for _, m := range c.Members {
		if problems := m.Status().ProblemLines; strings.Contains(problems, "key-error") {
			c.Errorf("%s still reports %s", m.Name, problems)
		}
	}
	prepare("outdated", old, both)
	if _, err := c.Start("outdated", nil).Join(seed.Seed()); !errors.Is(err, hub.ErrOwnCertificate) {
		c.Errorf("a join with a certificate of the removed authority: %v", err)
	}
	c.AllSee(c.Members)
	c.NoneLeft()
}
