package tlstransport

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/hub"
	"github.com/swimguard/memberlist/internal/test/hubtest"
)

func withFiles(s *hubtest.Socket, f hub.Files) Config {
	return Config{Listener: s, Dial: s.Dial, CertFile: f.Cert, KeyFile: f.Key, CAFile: f.CA, Verify: VerifyName}
}

func TestClusterSurvivesANewAuthority(t *testing.T) {
	hubtest.Run(t, nil, func(c *hubtest.Cluster) {
		hubtest.ReplaceAuthority(c, func(s *hubtest.Socket, f hub.Files) memberlist.NodeAwareTransport {
			return hubtest.Must(New(withFiles(s, f)))
		})
	})
}

func TestHeldBackRenewalsAtExpiry(t *testing.T) {
	hubtest.Run(t, nil, func(c *hubtest.Cluster) {
		hubtest.RenewalsAtExpiry(c, func(s *hubtest.Socket, f hub.Files) memberlist.NodeAwareTransport {
			return hubtest.Must(New(withFiles(s, f)))
		})
	})
}

func TestClusterSurvivesBadRenewals(t *testing.T) {
	hubtest.Run(t, nil, func(c *hubtest.Cluster) {
		hubtest.BadRenewals(c, func(s *hubtest.Socket, f hub.Files) memberlist.NodeAwareTransport {
			return hubtest.Must(New(withFiles(s, f)))
		})
	})
}

func TestClusterSurvivesANewAuthorityOnThePortOfHTTPS(t *testing.T) {
	hubtest.Run(t, nil, func(c *hubtest.Cluster) {
		hubtest.ReplaceAuthority(c, func(s *hubtest.Socket, f hub.Files) memberlist.NodeAwareTransport {
			c.Change = func(conf *memberlist.Config) { conf.AdvertiseAddr = s.Node.AddrPort().Addr().String() }
			conf := withFiles(s, f)
			conf.Listener = nil
			transport := hubtest.Must(New(conf))
			server := &http.Server{TLSConfig: hubtest.NewAuthority().Config("site")}
			if err := transport.ConfigureServer(server); err != nil {
				c.Fatal(err)
			}
			go server.ServeTLS(s, "", "")
			c.Cleanup(func() { server.Close() })
			return transport
		})
	})
}

// startWithFiles starts the member "m". Later members use their tls.Config.
func startWithFiles(c *hubtest.Cluster, bundle string, rules *tls.Config) (*hubtest.Member, hub.Files) {
	files := hubtest.NewFiles(c.T, c.Authority.Issue("m", hubtest.Day), bundle)
	c.Open = func(s *hubtest.Socket, _ *tls.Config) memberlist.NodeAwareTransport {
		conf := withFiles(s, files)
		conf.TLS = rules
		return hubtest.Must(New(conf))
	}
	m := c.Start("m", nil)
	c.Open = open
	return m, files
}

func refusesInBothRoles(c *hubtest.Cluster, m, visitor *hubtest.Member) {
	c.Helper()
	if _, err := visitor.Join(m.Seed()); !errors.Is(err, ErrOwnCertificate) {
		c.Errorf("the visitor's join: %v", err)
	}
	if _, err := m.Join(visitor.Seed()); !errors.Is(err, ErrCertificate) {
		c.Errorf("the member's join: %v", err)
	}
}

func TestProgramsOwnRulesApplyWithFiles(t *testing.T) {
	revoked := errors.New("revoked")
	for name, tt := range map[string]struct {
		rules    *tls.Config
		certName string
	}{
		"Verify":                {nil, "another"},
		"ServerName":            {&tls.Config{ServerName: "m"}, "visitor"},
		"VerifyConnection":      {&tls.Config{VerifyConnection: func(tls.ConnectionState) error { return revoked }}, "visitor"},
		"VerifyPeerCertificate": {&tls.Config{VerifyPeerCertificate: func([][]byte, [][]*x509.Certificate) error { return revoked }}, "visitor"},
	} {
		t.Run(name, func(t *testing.T) {
			hubtest.Run(t, nil, func(c *hubtest.Cluster) {
				m, _ := startWithFiles(c, c.Authority.PEM(), tt.rules)
				refusesInBothRoles(c, m, c.Start("visitor", c.Authority.Config(tt.certName)))
			})
		})
	}
}

func TestBrokenFilesAdmitNoRemovedAuthority(t *testing.T) {
	hubtest.Run(t, nil, func(c *hubtest.Cluster) {
		removed := hubtest.NewAuthority()
		lax := &tls.Config{InsecureSkipVerify: true, VerifyConnection: func(tls.ConnectionState) error { return nil }}
		m, files := startWithFiles(c, c.Authority.PEM()+removed.PEM(), lax)
		hubtest.Write(files.Key, "")
		for _, bundle := range []string{c.Authority.PEM(), ""} {
			hubtest.Write(files.CA, bundle)
			time.Sleep(hubtest.Reload)
			visitor := c.Start("visitor", c.Authority.With(removed.Issue("visitor", hubtest.Day)))
			refusesInBothRoles(c, m, visitor)
			visitor.Shutdown()
		}
		c.Join(c.Start("friend", c.Authority.Config("friend")), m)
	})
}

func TestPlainRefusesFiles(t *testing.T) {
	if _, err := New(Config{Plain: true, CAFile: "ca.crt"}); err == nil {
		t.Error("the transport has started without TLS")
	}
}

func TestBadRenewalIsBlamedOnTheCertificate(t *testing.T) {
	for _, failure := range []error{nil, errors.New("the vault is sealed")} {
		hubtest.Run(t, open, func(c *hubtest.Cluster) {
			var renewed atomic.Bool
			c.Grow(3, func(name string) *tls.Config {
				conf := c.Authority.Renewing(name, hubtest.Day)
				good := conf.GetClientCertificate
				onlyForServers := c.Authority.Issue(name, hubtest.Day, x509.ExtKeyUsageServerAuth)
				conf.GetClientCertificate = func(r *tls.CertificateRequestInfo) (*tls.Certificate, error) {
					if name == "n0" && renewed.Load() {
						return &onlyForServers, failure
					}
					return good(r)
				}
				return conf
			})
			renewed.Store(true)
			time.Sleep(time.Minute)
			got := c.Members[0].Status().ProblemLines
			if !strings.HasPrefix(got, "tcp-blocked") || !strings.Contains(got, "TLS certificate") || strings.Contains(got, "UDP") {
				t.Errorf("the problems are %q", got)
			}
		})
	}
}
