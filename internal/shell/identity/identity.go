// Package identity signs the records of this node, and checks the signatures and certificates of
// other members. Both happen outside the driver's lock. The protocol decides which member may hold
// which key.
//
// Signature checks in gossip have a rate limit, so a flood takes a bounded share of the CPU. While
// a malicious member exhausts that limit, the records of joining nodes spread only by push/pull,
// and with Require a member that leaves is reported as failed. The flood can also remove a joining
// node for a while, at nodes that have not heard from it yet. If that node has a certificate, the
// attacker must forge sessions of encryption version 2 as well.
//
// No signature covers the messages of the Channel, or the flag that advertises it.
package identity

import (
	"bytes"
	"crypto"
	"crypto/ed25519"
	"slices"
	"sync"
	"time"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/rate"
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/shell/life"
	"github.com/swimguard/memberlist/internal/shell/report"
)

// Settings are the fields of memberlist.Identity, and the label of the cluster.
type Settings struct {
	Key         crypto.Signer
	Certificate []byte
	Authorities []ed25519.PublicKey
	Require     bool
	Label       string
}

// Identity signs and verifies records, using a copy of Config.Identity made at Create.
type Identity struct {
	key         crypto.Signer
	public      []byte // public half of key
	certificate []byte // may be nil
	authorities []ed25519.PublicKey
	require     bool
	label       []byte
	unsigned    chan struct{} // wakes signLoop

	driver *driver.Driver
	report *report.Reporter
	life   *life.Life

	mu                     sync.Mutex   // leaf lock
	gossip, pushed, pulled rate.Limiter // each allows checksPerSecond signature checks
}

// New returns the Identity of a node. It copies the settings.
func New(s Settings, d *driver.Driver, r *report.Reporter, l *life.Life) *Identity {
	return &Identity{
		key: s.Key, public: bytes.Clone(PublicKeyOf(s.Key)), certificate: append([]byte(nil), s.Certificate...),
		authorities: slices.Clone(s.Authorities), require: s.Require, label: []byte(s.Label), unsigned: make(chan struct{}, 1),
		driver: d, report: r, life: l,
	}
}

// Expired reports whether this node has a certificate that has expired.
func (id *Identity) Expired() bool {
	return len(id.certificate) > 0 && !time.Now().Before(Until(id.certificate))
}

// WarnIfCertificateEnds logs a warning if the certificate has expired or will expire soon.
func (id *Identity) WarnIfCertificateEnds() {
	switch {
	case id.Expired():
		id.report.Log.Write(logs.CertificateExpired, Until(id.certificate).Format(time.RFC3339))
	case len(id.certificate) > 0 && time.Until(Until(id.certificate)) < logs.CertificateWarning:
		id.report.Log.Write(logs.CertificateEnds, Until(id.certificate).Format(time.RFC3339))
	}
}
