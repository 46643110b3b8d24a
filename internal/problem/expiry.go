package problem

import (
	"slices"
	"time"
)

// The values of Expiry.What. They are labels of a metric, so they never change.
const (
	Identity     = "identity"
	TLS          = "tls"
	TLSAuthority = "tls-authority"
)

var certificateNames = map[string]string{Identity: "its certificate", TLS: "its TLS certificate", TLSAuthority: "the certificate of its TLS authority"}

// Expiry says when a certificate expires.
type Expiry struct {
	What   string
	Until  time.Time
	Notice time.Duration // how long before Until it becomes a problem; 0 for never
}

func (e Expiry) warning(now time.Time) string {
	switch left := e.Until.Sub(now); {
	case e.Notice == 0 || left >= e.Notice:
		return ""
	case left <= 0:
		return certificateNames[e.What] + " has expired"
	}
	return certificateNames[e.What] + " expires at " + e.Until.UTC().Format(time.RFC3339)
}

// SetExpiry stores e, replacing any earlier Expiry with the same What.
func (l *List) SetExpiry(e Expiry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expiries = append(slices.DeleteFunc(l.expiries, func(old Expiry) bool { return old.What == e.What }), e)
}

// Expiries returns the expiry dates of the node's certificates.
func (l *List) Expiries() []Expiry {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.expiries)
}
