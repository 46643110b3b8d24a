package hubtest

import (
	"crypto/tls"
	"crypto/x509"
	"strings"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/hub"
)

// RenewalBesideCertificates checks that the callbacks renew a certificate in both roles, although Certificates is set.
func RenewalBesideCertificates(c *Cluster) {
	c.Grow(2, func(name string) *tls.Config {
		conf := c.Authority.Renewing(name, 20*time.Second)
		conf.Certificates = []tls.Certificate{*Must(conf.GetCertificate(nil))}
		return conf
	})
	c.Talk(30)
	c.NoneLeft()
}

// BadRenewals gives each of three members a certificate that the others would refuse. All must name
// the cause, work until the old certificates end, and take the repaired files.
func BadRenewals(c *Cluster, open func(*Socket, hub.Files) memberlist.NodeAwareTransport) {
	const lifetime = 2 * time.Minute
	oldEnd := time.Now().Add(lifetime)
	root := c.Authority
	intermediate := root.Intermediate()
	files := map[string]hub.Files{}
	withFiles := func(name string) *tls.Config {
		files[name] = NewFiles(c.T, root.Issue(name, lifetime), root.PEM())
		c.Open = func(s *Socket, _ *tls.Config) memberlist.NodeAwareTransport { return open(s, files[name]) }
		return nil
	}
	c.Grow(3, withFiles)

	renewals := []struct {
		cert tls.Certificate
		says string
	}{
		{NewAuthority().Issue("n0", Day), "add its authority to CAFile"},
		{root.Issue("n1", Day, x509.ExtKeyUsageServerAuth), "both server and client"},
		{intermediate.Issue("n2", Day), "append its intermediate"},
	}
	for i, renewal := range renewals {
		Renew(files[c.Members[i].Name], renewal.cert)
	}
	time.Sleep(Reload)
	for i, renewal := range renewals {
		m := c.Members[i]
		problems := m.Status().ProblemLines
		reported := strings.Contains(problems, "key-error") && strings.Contains(problems, renewal.says)
		if !reported || !strings.Contains(m.Log(), renewal.says) {
			c.Errorf("%s does not say %q:\n%s\n%s", m.Name, renewal.says, problems, m.Log())
		}
	}

	time.Sleep(time.Until(oldEnd) - 4*Reload)
	c.Grow(1, withFiles) // the new member makes a handshake with each of the others
	c.Talk(1)

	for name, f := range files {
		cert := intermediate.Issue(name, Day)
		cert.Certificate = append(cert.Certificate, intermediate.own.Leaf.Raw)
		Renew(f, cert)
	}
	time.Sleep(time.Until(oldEnd) + 2*Reload)
	c.Talk(1)
	c.NoneLeft()
	for _, m := range c.Members {
		if problems := m.Status().ProblemLines; strings.Contains(problems, "key-error") {
			c.Errorf("%s still reports %s", m.Name, problems)
		}
	}
}

// RenewalsAtExpiry gives two members a renewal from an authority that their own CAFile lacks. The
// others trust the first of these authorities, so that member must stay. The second member fails
// when its old certificate expires, and must go on naming the cause.
func RenewalsAtExpiry(c *Cluster, open func(*Socket, hub.Files) memberlist.NodeAwareTransport) {
	const lifetime = time.Minute + time.Second // ends just after a reload
	oldEnd := time.Now().Add(lifetime)
	trusted := NewAuthority()
	files := map[string]hub.Files{}
	withFiles := func(name string) *tls.Config {
		if name == "n1" || name == "n2" {
			files[name] = NewFiles(c.T, c.Authority.Issue(name, lifetime), c.Authority.PEM())
		} else {
			files[name] = NewFiles(c.T, c.Authority.Issue(name, Day), c.Authority.PEM()+trusted.PEM())
		}
		c.Open = func(s *Socket, _ *tls.Config) memberlist.NodeAwareTransport { return open(s, files[name]) }
		return nil
	}
	c.Grow(3, withFiles)
	accepted := c.Members[1]
	refused := c.Members[2]
	Renew(files[accepted.Name], trusted.Issue(accepted.Name, Day))
	Renew(files[refused.Name], NewAuthority().Issue(refused.Name, Day))

	time.Sleep(time.Until(oldEnd) + time.Second)
	joining := c.Start("n3", withFiles("n3"))
	if _, err := joining.Join(accepted.Seed()); err != nil {
		c.Errorf("a join through %s, 1 s after its old certificate has expired: %v; want no error", accepted.Name, err)
	}

	time.Sleep(2 * time.Minute)
	for _, m := range []*Member{c.Members[0], joining} {
		_, listsAccepted := m.Member(accepted.Name)
		_, listsRefused := m.Member(refused.Name)
		if !listsAccepted || listsRefused {
			c.Errorf("%s lists %v; want %s and not %s", m.Name, m.Members(), accepted.Name, refused.Name)
		}
	}
	for _, m := range []*Member{accepted, refused} {
		for _, want := range []string{"key-error", "members with the same CAFile refuse it", "add its authority to CAFile"} {
			if problems := m.Status().ProblemLines; !strings.Contains(problems, want) {
				c.Errorf("%s reports %q; want %q in it", m.Name, problems, want)
			}
		}
	}
}
