package hub

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/wait"
)

// reloadPause is half of the age that the manual allows for the content of the files.
const reloadPause = 5 * time.Second

// Files names the PEM files of a node.
type Files struct{ Cert, Key, CA string }

// loadedFiles has the last valid content of the files. The certificate and the authorities load
// separately, so that a broken key does not keep a removed authority in force.
type loadedFiles struct {
	paths Files
	cert  atomic.Pointer[tls.Certificate]
	roots atomic.Pointer[x509.CertPool]
}

// NewTrustWithFiles is NewTrust for a node that may name files. If it does, conf may be nil.
func NewTrustWithFiles(paths Files, conf *tls.Config, verify func(string, tls.ConnectionState) error) (*Trust, error) {
	if paths == (Files{}) {
		return NewTrust(conf, verify)
	}
	conf = cmp.Or(conf.Clone(), new(tls.Config))
	if err := paths.check(conf); err != nil {
		return nil, err
	}
	files := &loadedFiles{paths: paths}
	if err := cmp.Or(files.loadCertificate(), files.loadAuthorities()); err != nil {
		return nil, err
	}
	conf.RootCAs = files.roots.Load() // for the checks of NewTrust; handshakes ask Trust.roots
	conf.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		return files.cert.Load(), nil
	}
	conf.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		return files.cert.Load(), nil
	}
	t, err := NewTrust(conf, verify)
	if err != nil {
		return nil, err
	}
	t.files = files
	return t, nil
}

func (f Files) check(conf *tls.Config) error {
	const missing = "%s is empty: set CertFile, KeyFile and CAFile together"
	switch {
	case f.Cert == "":
		return fmt.Errorf(missing, "CertFile")
	case f.Key == "":
		return fmt.Errorf(missing, "KeyFile")
	case f.CA == "":
		return fmt.Errorf(missing, "CAFile")
	case len(conf.Certificates) > 0 || conf.GetCertificate != nil || conf.GetClientCertificate != nil:
		return errors.New("CertFile is set, so Config.TLS must have no Certificates, GetCertificate or GetClientCertificate")
	case conf.RootCAs != nil || conf.ClientCAs != nil:
		return errors.New("CAFile is set, so Config.TLS must have no RootCAs or ClientCAs")
	}
	return nil
}

func (f *loadedFiles) loadCertificate() error {
	chain, err := readCertificates(f.paths.Cert)
	if err != nil {
		return fmt.Errorf("CertFile: %w", err)
	}
	key, err := readKey(f.paths.Key)
	if err != nil {
		return fmt.Errorf("KeyFile: %w", err)
	}
	cert, err := tls.X509KeyPair(chain, key)
	if err != nil {
		return fmt.Errorf("KeyFile %s and the first certificate of CertFile %s: %w", f.paths.Key, f.paths.Cert, err)
	}
	f.cert.Store(&cert)
	return nil
}

func (f *loadedFiles) loadAuthorities() error {
	bundle, err := readCertificates(f.paths.CA)
	if err != nil {
		return fmt.Errorf("CAFile: %w", err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(bundle)
	f.roots.Store(roots)
	return nil
}

// reloadLoop reads the files until Shutdown. Handshakes do not read them, because a slow disk
// would hold them up, and because with QUIC they are too rare to keep the warnings up to date.
func (h *Hub) reloadLoop() {
	files := h.trust.files
	for wait.Sleep(h.Running, reloadPause) {
		if err := files.loadAuthorities(); err != nil {
			h.Log().Write(logs.TLSReloadFailed, "authorities", err)
		}
		if err := files.loadCertificate(); err != nil {
			h.Log().Write(logs.TLSReloadFailed, "certificate", err)
		}
		h.trust.noteOwn(files.cert.Load())
	}
}
