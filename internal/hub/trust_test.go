package hub

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/logs"
)

// issuer is a certificate that may sign others.
type issuer struct {
	cert *x509.Certificate
	key  ed25519.PrivateKey
}

// issue returns a certificate that parent has signed. The zero parent makes a root.
func (parent issuer) issue(t *testing.T, subject string, key ed25519.PrivateKey, lasts time.Duration) issuer {
	if key == nil {
		_, key, _ = ed25519.GenerateKey(nil)
	}
	cert := &x509.Certificate{
		Subject: pkix.Name{CommonName: subject}, DNSNames: []string{rand.Text()},
		IsCA: true, BasicConstraintsValid: true, NotAfter: time.Now().Add(lasts),
	}
	if parent.cert == nil {
		parent = issuer{cert, key}
	}
	der, err := x509.CreateCertificate(rand.Reader, cert, parent.cert, key.Public(), parent.key)
	if err == nil {
		cert, err = x509.ParseCertificate(der)
	}
	if err != nil {
		t.Fatal(err)
	}
	return issuer{cert, key}
}

func (root issuer) check(t *testing.T, chain ...issuer) (time.Duration, error) {
	conf := &tls.Config{RootCAs: x509.NewCertPool(), Certificates: make([]tls.Certificate, 1)}
	conf.RootCAs.AddCert(root.cert)
	trust, err := NewTrust(conf, nil)
	if err != nil {
		t.Fatal(err)
	}
	peer := tls.ConnectionState{Version: tls.VersionTLS13, NegotiatedProtocol: Protocol}
	for _, link := range chain {
		peer.PeerCertificates = append(peer.PeerCertificates, link.cert)
	}
	return trust.check("", peer, x509.ExtKeyUsageClientAuth)
}

func TestIntermediateAuthorities(t *testing.T) {
	const day = 24 * time.Hour
	root := issuer{}.issue(t, "root", nil, day)
	upper := root.issue(t, "upper", nil, day)
	lower := upper.issue(t, "lower", nil, day)
	leaf := lower.issue(t, "leaf", nil, day)
	foreign := issuer{}.issue(t, "root", nil, day)
	crossSigned := foreign.issue(t, "upper", upper.key, day)
	lapsed := upper.issue(t, "lower", lower.key, -time.Minute)
	for name, tt := range map[string]struct {
		chain []issuer
		says  string
	}{
		"in order":           {[]issuer{leaf, lower, upper}, "<nil>"},
		"with the root":      {[]issuer{leaf, lower, upper, root}, "<nil>"},
		"out of order":       {[]issuer{leaf, upper, lower}, "<nil>"},
		"with a second path": {[]issuer{leaf, lower, lapsed, upper, crossSigned}, "<nil>"},
		"with a gap":         {[]issuer{leaf, upper}, "not trusted"},
		"of another root":    {[]issuer{leaf, lower, crossSigned, foreign}, "not trusted"},
		"expired":            {[]issuer{leaf, lapsed, upper}, "renew it"},
		"longest":            {append([]issuer{leaf, lower}, slices.Repeat([]issuer{upper}, maxChain-2)...), "<nil>"},
		"too long":           {append([]issuer{leaf, lower}, slices.Repeat([]issuer{upper}, maxChain-1)...), "certificates were shown"},
	} {
		if _, err := root.check(t, tt.chain...); !strings.Contains(fmt.Sprint(err), tt.says) {
			t.Errorf("%s: got %v, want %s", name, err, tt.says)
		}
	}
}

// Certificates that sign each other make package x509 check a hundred signatures, with keys that the non-member
// has chosen. In this test, any use of such a key panics.
func TestKeysOfANonMembersChainAreNotUsed(t *testing.T) {
	root := issuer{}.issue(t, "root", nil, time.Hour)
	chain := []issuer{issuer{}.issue(t, "x", nil, time.Hour)}
	for range 5 {
		chain = append(chain, chain[0].issue(t, "x", chain[0].key, time.Hour))
	}
	for _, link := range chain {
		link.cert.PublicKey = (*ecdsa.PublicKey)(nil)
		link.cert.SignatureAlgorithm = x509.ECDSAWithSHA512
	}
	if _, err := root.check(t, chain...); !errors.Is(err, ErrCertificate) {
		t.Errorf("got %v", err)
	}
}

// With one callback, the other role keeps the certificate in Certificates.
func TestRenewalInOneRoleIsWarnedOf(t *testing.T) {
	for _, conf := range []*tls.Config{
		{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return nil, nil }},
		{GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return nil, nil }},
	} {
		conf.RootCAs, conf.Certificates = x509.NewCertPool(), make([]tls.Certificate, 1)
		cert := issuer{}.issue(t, "root", nil, time.Hour).cert
		conf.RootCAs.AddCert(cert)
		conf.Certificates[0].Leaf, conf.Time = cert, func() time.Time { return cert.NotAfter.Add(-time.Minute) }
		trust, err := NewTrust(conf, nil)
		if err != nil {
			t.Fatal(err)
		}
		var log strings.Builder
		trust.warnIfEnding(logs.New(nil, nil, &log))
		if !strings.Contains(log.String(), cert.NotAfter.UTC().Format(time.RFC3339)) {
			t.Errorf("the log has %q", &log)
		}
	}
}

func TestCertificatesServeWhenTheCallbackHasNone(t *testing.T) {
	var renewed *tls.Certificate
	conf := &tls.Config{
		RootCAs:              x509.NewCertPool(),
		Certificates:         []tls.Certificate{{OCSPStaple: []byte("first")}},
		GetCertificate:       func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return renewed, nil },
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return renewed, nil },
	}
	conf.RootCAs.AddCert(issuer{}.issue(t, "root", nil, time.Hour).cert)
	trust, err := NewTrust(conf, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"first", "second"} {
		if got, err := trust.Server().GetCertificate(new(tls.ClientHelloInfo)); got == nil || string(got.OCSPStaple) != want {
			t.Errorf("got %v, %v, want the %s certificate", got, err, want)
		}
		renewed = &tls.Certificate{OCSPStaple: []byte("second")}
	}
}

func TestOnlyARemoteAlertAboutTheCertificateBlamesIt(t *testing.T) {
	for text, want := range map[string]error{
		"remote error: tls: bad certificate": ErrAlert,
		"local error: tls: bad certificate":  ErrHandshake,
		"remote error: tls: internal error":  ErrHandshake,
	} {
		op, alert, _ := strings.Cut(text, ": ")
		if got := HandshakeError(&net.OpError{Op: op, Err: errors.New(alert)}); !errors.Is(got, want) {
			t.Errorf("HandshakeError(%s) = %v, want %v", text, got, want)
		}
	}
}

func TestEachWayToVerifyAdmitsOnlyMembers(t *testing.T) {
	root := issuer{}.issue(t, "root", nil, time.Hour)
	middle := root.issue(t, "middle", nil, time.Hour)
	leaf := middle.issue(t, "leaf", nil, time.Hour).cert
	ours, others := x509.NewCertPool(), x509.NewCertPool()
	ours.AddCert(root.cert)
	others.AddCert(issuer{}.issue(t, "other", nil, time.Hour).cert)
	accept := func(tls.ConnectionState) error { return nil }
	acceptRaw := func([][]byte, [][]*x509.Certificate) error { return nil }
	countChains := func(peer tls.ConnectionState) error { return fmt.Errorf("%d chains", len(peer.VerifiedChains)) }
	early := func() time.Time { return leaf.NotBefore.Add(-time.Second) }
	late := func() time.Time { return leaf.NotAfter.Add(time.Second) }
	for name, tt := range map[string]struct {
		conf *tls.Config
		says string
	}{
		"only ClientCAs":        {&tls.Config{ClientCAs: ours}, "<nil>"},
		"at most TLS 1.3":       {&tls.Config{RootCAs: ours, MaxVersion: tls.VersionTLS13}, "<nil>"},
		"name only in the leaf": {&tls.Config{RootCAs: ours, ServerName: leaf.DNSNames[0]}, "<nil>"},
		"foreign, callback":     {&tls.Config{RootCAs: others, VerifyConnection: accept}, "not trusted"},
		"foreign, raw callback": {&tls.Config{RootCAs: others, VerifyPeerCertificate: acceptRaw}, "not trusted"},
		"only a callback":       {&tls.Config{InsecureSkipVerify: true, VerifyConnection: accept}, "<nil>"},
		"not valid yet":         {&tls.Config{InsecureSkipVerify: true, VerifyConnection: accept, Time: early}, "it is valid from"},
		"expired":               {&tls.Config{InsecureSkipVerify: true, VerifyConnection: accept, Time: late}, "it is valid from"},
		"chains of HTTPS":       {&tls.Config{InsecureSkipVerify: true, VerifyConnection: countChains}, "0 chains"},
	} {
		tt.conf.Certificates = make([]tls.Certificate, 1)
		trust, err := NewTrust(tt.conf, nil)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		peer := tls.ConnectionState{
			Version:            tls.VersionTLS13,
			NegotiatedProtocol: Protocol,
			PeerCertificates:   []*x509.Certificate{leaf, middle.cert},
			VerifiedChains:     [][]*x509.Certificate{{leaf}}, // by an HTTPS server on the same port
		}
		if _, err := trust.check("", peer, x509.ExtKeyUsageClientAuth); !strings.Contains(fmt.Sprint(err), tt.says) {
			t.Errorf("%s: got %v, want %s", name, err, tt.says)
		}
	}
}

func TestOldTLSAndOtherProtocolsAreRefused(t *testing.T) {
	for version, protocol := range map[uint16]string{tls.VersionTLS12: Protocol, tls.VersionTLS13: "h2"} {
		peer := tls.ConnectionState{Version: version, NegotiatedProtocol: protocol}
		if _, err := new(Trust).check("", peer, x509.ExtKeyUsageClientAuth); !strings.Contains(fmt.Sprint(err), "does not speak") {
			t.Errorf("%s with %s: %v", tls.VersionName(version), protocol, err)
		}
	}
}

func TestCertificateNeedsNoParsedLeaf(t *testing.T) {
	trust := &Trust{conf: &tls.Config{Certificates: make([]tls.Certificate, 1), Time: time.Now}}
	trust.warnIfEnding(logs.New(nil, nil, t.Output())) // must not panic
}
