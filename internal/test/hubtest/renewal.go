package hubtest

import (
	"crypto/tls"
	"time"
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
