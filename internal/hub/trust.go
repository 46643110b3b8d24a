package hub

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/logs"
)

// Protocol is the name of the protocol for ALPN.
const Protocol = "memberlist/1"

// maxChain bounds the length of the certificate chain that the other end may present.
const maxChain = 8

// Trust decides which certificates belong to members. It verifies them itself, because crypto/tls
// by default accepts every client, and every server that a public authority has signed.
type Trust struct {
	conf   *tls.Config
	verify func(node string, peer tls.ConnectionState) error // may be nil
	own    ownChain
	files  *loadedFiles // nil if conf has the certificate and the authorities
}

// NewTrust returns the Trust for conf. It refuses a conf that would admit non-members, or that does
// not work for both client and server.
func NewTrust(conf *tls.Config, verify func(string, tls.ConnectionState) error) (*Trust, error) {
	if conf == nil {
		return nil, errors.New("Config.TLS is nil: set it, or CertFile, KeyFile and CAFile")
	}
	verifiesItself := conf.InsecureSkipVerify && (conf.VerifyPeerCertificate != nil || conf.VerifyConnection != nil)
	switch {
	case conf.RootCAs == nil && conf.ClientCAs == nil && !verifiesItself:
		return nil, errors.New("Config.TLS would admit strangers: set RootCAs to the cluster's authority, or set InsecureSkipVerify and verify in VerifyConnection")
	case x509.NewCertPool().Equal(conf.RootCAs), x509.NewCertPool().Equal(conf.ClientCAs):
		return nil, errors.New("Config.TLS has a pool without an authority in it: check the result of AppendCertsFromPEM")
	case len(conf.Certificates) == 0 && (conf.GetCertificate == nil || conf.GetClientCertificate == nil):
		return nil, errors.New("Config.TLS needs Certificates, or both GetCertificate and GetClientCertificate, because a member is server and client")
	case conf.GetConfigForClient != nil:
		return nil, errors.New("Config.TLS has GetConfigForClient, which does not apply when this node dials: use GetCertificate, GetClientCertificate and VerifyConnection")
	case conf.MaxVersion != 0 && conf.MaxVersion < tls.VersionTLS13:
		return nil, errors.New("Config.TLS has a MaxVersion below TLS 1.3")
	}
	t := &Trust{conf: conf.Clone(), verify: verify}
	if t.conf.Time == nil {
		t.conf.Time = time.Now
	}
	if t.renews() && len(t.conf.Certificates) > 0 {
		askCallbackFirst(t.conf)
	}
	if t.renews() {
		t.conf.GetCertificate = recordingOwn(t, t.conf.GetCertificate)
		t.conf.GetClientCertificate = recordingOwn(t, t.conf.GetClientCertificate)
	}
	return t, nil
}

// renews reports whether the program can renew the certificate: it has set the callbacks for both
// server and client.
func (t *Trust) renews() bool {
	return t.conf.GetCertificate != nil && t.conf.GetClientCertificate != nil
}

// askCallbackFirst changes conf so that GetCertificate takes precedence over Certificates. Package
// tls gives it precedence only if the dialer sends a server name, which members need not do.
func askCallbackFirst(conf *tls.Config) {
	get := conf.GetCertificate
	first := &conf.Certificates[0]
	conf.Certificates = nil
	conf.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		cert, err := get(hello)
		return cmp.Or(cert, first), err
	}
}

// warnIfEnding logs a warning if this node's certificate expires soon and the program cannot renew
// it. For a short-lived certificate, the warning begins in the last third of its lifetime.
func (t *Trust) warnIfEnding(log *logs.Logger) {
	if t.renews() || t.conf.Certificates[0].Leaf == nil {
		return
	}
	leaf := t.conf.Certificates[0].Leaf
	notice := min(logs.CertificateWarning, leaf.NotAfter.Sub(leaf.NotBefore)/endingDivisor)
	if leaf.NotAfter.Sub(t.conf.Time()) < notice {
		log.Write(logs.TLSCertificateEnds, leaf.NotAfter.UTC().Format(time.RFC3339))
	}
}

// Server returns the TLS settings for inbound connections. The handshake only proves that the
// dialer has the key of its certificate. Guest.Greet verifies the certificate afterwards, so that
// it can tell the dialer what is wrong.
func (t *Trust) Server() *tls.Config {
	c := t.conf.Clone()
	c.MinVersion = tls.VersionTLS13
	c.NextProtos = []string{Protocol}
	c.SessionTicketsDisabled = true
	c.ClientAuth, c.ClientCAs = tls.RequestClientCert, nil
	c.VerifyPeerCertificate, c.VerifyConnection = nil, nil
	return c
}

// client returns the TLS settings for dialing a node. The handshake sets *valid to how long the
// node's certificate may be trusted.
func (t *Trust) client(node string, valid *time.Duration) *tls.Config {
	c := t.Server()
	c.InsecureSkipVerify = true
	c.VerifyConnection = func(peer tls.ConnectionState) (err error) {
		*valid, err = t.check(node, peer, x509.ExtKeyUsageServerAuth)
		return err
	}
	return c
}

// check verifies the certificate of the other end, and returns how long it may be trusted.
func (t *Trust) check(node string, peer tls.ConnectionState, role x509.ExtKeyUsage) (valid time.Duration, err error) {
	if peer.Version < tls.VersionTLS13 || peer.NegotiatedProtocol != Protocol {
		return 0, fmt.Errorf("the other end does not speak TLS 1.3 with the protocol %s", Protocol)
	}
	if len(peer.PeerCertificates) == 0 {
		return 0, &refusal{foreign, errors.New("no certificate was shown")}
	}
	if n := len(peer.PeerCertificates); n > maxChain {
		return 0, &refusal{foreign, fmt.Errorf("%d certificates were shown, at most %d", n, maxChain)}
	}
	leaf := peer.PeerCertificates[0]
	now := t.conf.Time()
	if now.Before(leaf.NotBefore) || now.After(leaf.NotAfter) {
		detail := fmt.Sprintf("it is valid from %v to %v", leaf.NotBefore, leaf.NotAfter)
		return 0, &refusal{expired, x509.CertificateInvalidError{Cert: leaf, Reason: x509.Expired, Detail: detail}}
	}
	if err := t.checkChain(&peer, role); err != nil {
		return 0, &refusal{certResultOf(err), err}
	}
	if t.verify != nil {
		if err := t.verify(node, peer); err != nil {
			return 0, &refusal{misnamed, err}
		}
	}
	return min(maxAge, leaf.NotAfter.Sub(now)), nil
}

// roots returns the authorities for client or server certificates, or nil if only the program's
// callbacks verify them.
func (t *Trust) roots(role x509.ExtKeyUsage) *x509.CertPool {
	switch {
	case t.files != nil:
		return t.files.roots.Load()
	case role == x509.ExtKeyUsageClientAuth:
		return cmp.Or(t.conf.ClientCAs, t.conf.RootCAs)
	}
	return cmp.Or(t.conf.RootCAs, t.conf.ClientCAs)
}

// checkChain verifies the chain, sets peer.VerifiedChains, and runs the verification callbacks of
// the program's tls.Config.
func (t *Trust) checkChain(peer *tls.ConnectionState, role x509.ExtKeyUsage) (err error) {
	c := t.conf
	opts := x509.VerifyOptions{
		Roots:   t.roots(role),
		DNSName: c.ServerName, CurrentTime: c.Time(), KeyUsages: []x509.ExtKeyUsage{role},
	}
	var raw [][]byte
	for _, cert := range peer.PeerCertificates {
		raw = append(raw, cert.Raw)
	}
	peer.VerifiedChains = nil // drop chains that an HTTPS server built from other authorities
	if opts.Roots != nil {
		peer.VerifiedChains, err = verifyFromRoots(peer.PeerCertificates, opts)
	}
	if err == nil && c.VerifyPeerCertificate != nil {
		err = c.VerifyPeerCertificate(raw, peer.VerifiedChains)
	}
	if err == nil && c.VerifyConnection != nil {
		err = c.VerifyConnection(*peer)
	}
	return err
}

// verifyFromRoots verifies shown[0], working down from the roots: it uses the key of an
// intermediate certificate only after verifying that certificate. Package x509 starts at the leaf,
// so a non-member could make it check up to a hundred signatures with keys of its own choice, which
// takes a third of a second.
func verifyFromRoots(shown []*x509.Certificate, opts x509.VerifyOptions) ([][]*x509.Certificate, error) {
	opts.Intermediates = x509.NewCertPool()
	anyUse := opts
	anyUse.DNSName = ""
	anyUse.KeyUsages = []x509.ExtKeyUsage{x509.ExtKeyUsageAny}
	var lapsed error
	rest := slices.Clone(shown[1:])
	for before := 0; len(rest) != before; { // until a pass verifies no further certificate
		before = len(rest)
		rest = slices.DeleteFunc(rest, func(cert *x509.Certificate) bool {
			_, err := cert.Verify(anyUse)
			if err == nil {
				opts.Intermediates.AddCert(cert)
			} else if certResultOf(err) == expired {
				lapsed = err
			}
			return err == nil
		})
	}
	chains, err := shown[0].Verify(opts)
	if errors.As(err, new(x509.UnknownAuthorityError)) {
		err = cmp.Or(lapsed, err)
	}
	return chains, err
}

// VerifyName returns an error unless node is empty or among the DNS names of the certificate.
func VerifyName(node string, peer tls.ConnectionState) error {
	var names []string
	if len(peer.PeerCertificates) > 0 {
		names = peer.PeerCertificates[0].DNSNames
	}
	if node != "" && !slices.Contains(names, node) {
		return fmt.Errorf("the node is %q, and the certificate has the DNS names %q", node, names)
	}
	return nil
}
