package hub

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"slices"
	"sync"
	"time"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/problem"
)

// The expiry warning for a short-lived certificate begins in the last third or sixth of its
// lifetime.
const (
	// If the program cannot renew its certificate, the warning begins when 1/endingDivisor of the
	// lifetime is left.
	endingDivisor = 3

	// overdueDivisor applies to a certificate that the program can renew. Programs renew when a
	// third or half of the lifetime is left, and this node sees the new certificate only at the
	// next handshake or reload.
	overdueDivisor = 6
)

// ownChain caches the certificate that this node presented last, followed by its authorities.
type ownChain struct {
	mu       sync.Mutex
	chain    []*x509.Certificate
	shown    []byte         // the DER bytes from which chain was built
	roots    *x509.CertPool // the authorities with which chain was built
	early    bool           // the certificate was not valid yet, so chain lacks its authority
	problems *problem.List  // nil before reportTo
}

// reportTo makes t report the expiry dates of this node's certificates to problems. A certificate
// from a callback is known only after the first handshake.
func (t *Trust) reportTo(problems *problem.List) {
	t.own.mu.Lock()
	t.own.problems = problems
	t.own.mu.Unlock()
	if t.files != nil {
		t.recordOwn(t.files.cert.Load())
	} else if !t.renews() {
		t.recordOwn(&t.conf.Certificates[0])
	}
}

// recordingOwn wraps a callback that supplies this node's certificate, so that each result is
// passed to recordOwn.
func recordingOwn[Request any](t *Trust, get func(Request) (*tls.Certificate, error)) func(Request) (*tls.Certificate, error) {
	return func(r Request) (*tls.Certificate, error) {
		cert, err := get(r)
		t.recordOwn(cert)
		return cert, err
	}
}

// recordOwn adds the expiry dates of cert and its authorities to the node's problem list.
func (t *Trust) recordOwn(cert *tls.Certificate) {
	now := t.conf.Time()
	own := &t.own
	own.mu.Lock()
	defer own.mu.Unlock()
	if cert == nil || len(cert.Certificate) == 0 || own.problems == nil {
		return
	}
	shown := slices.Concat(cert.Certificate...)
	roots := t.roots(x509.ExtKeyUsageServerAuth)
	if own.early || !bytes.Equal(shown, own.shown) || !roots.Equal(own.roots) {
		own.shown, own.roots = shown, roots
		own.chain = chainOf(shown, roots, now)
		own.early = len(own.chain) > 0 && now.Before(own.chain[0].NotBefore)
	}
	record := func(what string, c *x509.Certificate) {
		e := problem.Expiry{What: what, Until: c.NotAfter, Notice: logs.CertificateWarning}
		overdue := min(e.Notice, c.NotAfter.Sub(c.NotBefore)/overdueDivisor)
		if t.renews() && c.NotAfter.Sub(now) > overdue {
			e.Notice = 0
		}
		own.problems.SetExpiry(e)
	}
	if len(own.chain) > 0 {
		record(problem.TLS, own.chain[0])
	}
	if len(own.chain) > 1 {
		record(problem.TLSAuthority, firstToExpire(own.chain[1:]))
	}
}

// chainOf returns the verified chain that expires last. If none can be verified, it returns the
// certificates in der.
func chainOf(der []byte, roots *x509.CertPool, now time.Time) []*x509.Certificate {
	shown, _ := x509.ParseCertificates(der)
	if len(shown) == 0 || roots == nil {
		return shown
	}
	chains, _ := verifyFromRoots(shown, x509.VerifyOptions{Roots: roots, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
	if len(chains) == 0 {
		return shown
	}
	return slices.MaxFunc(chains, func(a, b []*x509.Certificate) int { return byExpiry(firstToExpire(a), firstToExpire(b)) })
}

func firstToExpire(chain []*x509.Certificate) *x509.Certificate {
	return slices.MinFunc(chain, byExpiry)
}

func byExpiry(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }
