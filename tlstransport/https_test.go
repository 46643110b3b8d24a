package tlstransport

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/hubtest"
)

func TestOnePortWithHTTPS(t *testing.T) {
	hubtest.Run(t, nil, func(c *hubtest.Cluster) {
		public := hubtest.NewAuthority()
		var address string
		c.Change = func(conf *memberlist.Config) { conf.AdvertiseAddr = address }
		c.Open = func(s *hubtest.Socket, conf *tls.Config) memberlist.NodeAwareTransport {
			address = s.Node.AddrPort().Addr().String()
			transport := hubtest.Must(New(Config{Dial: s.Dial, TLS: conf, Verify: VerifyName}))
			server := &http.Server{
				TLSConfig: public.Config("site"), ReadTimeout: time.Second, WriteTimeout: time.Second,
				Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.Proto, r.TLS.PeerCertificates) }),
			}
			if err := transport.ConfigureServer(server); err != nil {
				c.Fatal(err)
			}
			go server.ServeTLS(s, "", "")
			c.Cleanup(func() { server.Close() })
			return transport
		}
		c.Grow(3, c.Authority.Config)
		c.Talk(3)

		first := c.Members[0]
		for _, want := range []string{"HTTP/1.1[]", "HTTP/2.0[]"} { // browsers are not asked for a certificate
			browser := &http.Transport{TLSClientConfig: public.Config("browser"), ForceAttemptHTTP2: want == "HTTP/2.0[]", DialContext: c.Members[1].Socket.Dial}
			browser.TLSClientConfig.ServerName = "site"
			page := hubtest.Must((&http.Client{Transport: browser}).Get("https://" + first.Socket.Node.Addr()))
			if got, _ := io.ReadAll(page.Body); string(got) != want {
				c.Errorf("got %q, want %q", got, want)
			}
			page.Body.Close()
			browser.CloseIdleConnections()
		}

		visitor := c.Start("visitor", c.Authority.With(public.Issue("visitor", hubtest.Day)))
		if _, err := visitor.Join(first.Seed()); !errors.Is(err, ErrOwnCertificate) {
			c.Errorf("a certificate of the site's authority: %v", err)
		}
		c.Reported(first, "certificate", "not trusted")
		c.NoneLeft()
		first.Kill()
		time.Sleep(250 * time.Millisecond)
		c.AllSee(c.Members[1:])
	})
}
