// Package hubtest has what the tests of tlstransport and quictransport share: certificates, sockets
// on the network of memberlisttest, and the checks that both transports must pass.
package hubtest

import (
	"cmp"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"sync"
	"time"
)

// Day is longer than any test, also in virtual time.
const Day = 24 * time.Hour

// Authority signs certificates.
type Authority struct {
	Pool *x509.CertPool
	own  tls.Certificate
}

// NewAuthority returns an authority with a new key.
func NewAuthority() *Authority {
	a := &Authority{Pool: x509.NewCertPool()}
	a.own = a.sign(&x509.Certificate{Subject: pkix.Name{CommonName: rand.Text()}, IsCA: true, BasicConstraintsValid: true}, Day)
	a.Pool.AddCert(a.own.Leaf)
	return a
}

// Reissued returns the authority with the same key and name, and another end.
func (a *Authority) Reissued(lasts time.Duration) *Authority {
	cert := *a.own.Leaf
	cert.NotAfter = time.Now().Add(lasts)
	der := Must(x509.CreateCertificate(rand.Reader, &cert, &cert, cert.PublicKey, a.own.PrivateKey))
	own := tls.Certificate{Certificate: [][]byte{der}, PrivateKey: a.own.PrivateKey, Leaf: Must(x509.ParseCertificate(der))}
	return &Authority{Pool: a.Pool, own: own}
}

// Intermediate returns an authority that a has signed. Issue does not append it to a certificate.
func (a *Authority) Intermediate() *Authority {
	own := NewAuthority().own
	der := Must(x509.CreateCertificate(rand.Reader, own.Leaf, a.own.Leaf, own.Leaf.PublicKey, a.own.PrivateKey))
	own.Certificate = [][]byte{der}
	own.Leaf = Must(x509.ParseCertificate(der))
	return &Authority{Pool: a.Pool, own: own}
}

// Issue returns a certificate for a DNS name. Without usages it is good for all.
func (a *Authority) Issue(name string, lasts time.Duration, usages ...x509.ExtKeyUsage) tls.Certificate {
	return a.sign(&x509.Certificate{DNSNames: []string{name}, ExtKeyUsage: usages}, lasts)
}

// IssueFrom returns a certificate that becomes valid at start, for a day.
func (a *Authority) IssueFrom(name string, start time.Time) tls.Certificate {
	return a.sign(&x509.Certificate{DNSNames: []string{name}, NotBefore: start}, time.Until(start)+Day)
}

func (a *Authority) sign(cert *x509.Certificate, lasts time.Duration) tls.Certificate {
	cert.NotBefore = cmp.Or(cert.NotBefore, time.Now().Add(-Day))
	cert.NotAfter = time.Now().Add(lasts)
	public, key, _ := ed25519.GenerateKey(nil)
	signer := a.own
	if cert.IsCA {
		signer = tls.Certificate{Leaf: cert, PrivateKey: key}
	}
	der := Must(x509.CreateCertificate(rand.Reader, cert, signer.Leaf, public, signer.PrivateKey))
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: Must(x509.ParseCertificate(der))}
}

// With returns settings that trust a, and show cert.
func (a *Authority) With(cert tls.Certificate) *tls.Config {
	return &tls.Config{RootCAs: a.Pool, Certificates: []tls.Certificate{cert}}
}

// Config returns the settings of a member.
func (a *Authority) Config(name string) *tls.Config { return a.With(a.Issue(name, Day)) }

// Renewing returns the settings of a member whose certificates are renewed after half of their time.
func (a *Authority) Renewing(name string, lasts time.Duration) *tls.Config {
	var mu sync.Mutex
	var cert *tls.Certificate
	get := func() (*tls.Certificate, error) {
		mu.Lock()
		defer mu.Unlock()
		if cert == nil || time.Until(cert.Leaf.NotAfter) < lasts/2 {
			cert = new(a.Issue(name, lasts))
		}
		return cert, nil
	}
	return &tls.Config{
		RootCAs:              a.Pool,
		GetCertificate:       func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return get() },
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return get() },
	}
}

// Must panics if err is not nil.
func Must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
