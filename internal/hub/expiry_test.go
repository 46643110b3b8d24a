package hub_test

import (
	"crypto/tls"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/hub"
	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/problem"
	"github.com/swimguard/memberlist/internal/test/hubtest"
)

func TestCertificatesThatExpireSoonAreAProblem(t *testing.T) {
	authority := hubtest.NewAuthority() // lasts a day
	withoutLeaf := authority.Issue("a", time.Hour)
	withoutLeaf.Leaf = nil
	for name, tt := range map[string]struct {
		conf *tls.Config
		want string
	}{
		"fixed":            {authority.With(withoutLeaf), "its TLS certificate expires at"},
		"authority":        {authority.With(authority.Issue("a", 30*hubtest.Day)), "the certificate of its TLS authority expires at"},
		"renewed in time":  {authority.Renewing("a", hubtest.Day/2), ""},
		"renewal is stuck": {authority.Renewing("a", time.Hour), "its TLS certificate expires at"},
	} {
		trust, log := hubtest.Must(hub.NewTrust(tt.conf, nil)), logs.New(nil, nil, io.Discard)
		hub.New(trust, nil).Attach("a", log, meter.New(nil))
		if get := trust.Server().GetCertificate; get != nil {
			hubtest.Must(get(nil))
		}
		got := ""
		for _, p := range log.Problems().Update(nil) {
			got += p.Text
		}
		if !strings.HasPrefix(got, tt.want) || tt.want == "" && got != "" || len(log.Problems().Expiries()) != 2 {
			t.Errorf("%s: %q, %v", name, got, log.Problems().Expiries())
		}
	}
}

func TestExpiryFollowsWhatTheCallbackReturns(t *testing.T) {
	authority := hubtest.NewAuthority()
	first, renewed := authority.Issue("a", time.Hour), authority.Issue("a", 2*time.Hour)
	current, conf := &first, authority.Renewing("a", time.Hour)
	conf.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return current, nil }
	trust, log := hubtest.Must(hub.NewTrust(conf, nil)), logs.New(nil, nil, io.Discard)
	hubtest.Must(trust.Server().GetCertificate(nil)) // a handshake before Create
	hub.New(trust, nil).Attach("a", log, meter.New(nil))
	for _, current = range []*tls.Certificate{&first, &renewed, nil, {}, {Certificate: [][]byte{{0}}}} {
		hubtest.Must(trust.Server().GetCertificate(nil))
	}
	if got := log.Problems().Expiries(); !slices.ContainsFunc(got, func(e problem.Expiry) bool { return e.Until.Equal(renewed.Leaf.NotAfter) }) {
		t.Errorf("%v lacks %v", got, renewed.Leaf.NotAfter)
	}
}

func TestAuthorityIsFoundOnceTheCertificateIsValid(t *testing.T) {
	conf, now := hubtest.NewAuthority().Renewing("a", time.Hour), time.Now().Add(-2*hubtest.Day)
	conf.Time = func() time.Time { return now }
	trust, log := hubtest.Must(hub.NewTrust(conf, nil)), logs.New(nil, nil, io.Discard)
	hub.New(trust, nil).Attach("a", log, meter.New(nil))
	shownBy(trust)
	now = time.Now()
	shownBy(trust)
	if got := log.Problems().Expiries(); len(got) != 2 {
		t.Errorf("got %v, want the certificate and its authority", got)
	}
}
