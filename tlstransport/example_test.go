package tlstransport_test

import (
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/hubtest"
	"github.com/swimguard/memberlist/tlstransport"
)

// authority makes the certificates of the examples. A program whose certificates are in files
// sets CertFile, KeyFile and CAFile in place of TLS.
var authority = hubtest.NewAuthority()

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func Example() {
	start := func(name string) *memberlist.Memberlist {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		check(err)
		cert := authority.Issue(name, time.Hour) // or tls.LoadX509KeyPair
		conf := memberlist.DefaultLANConfig()
		conf.Name, conf.LogOutput = name, io.Discard
		conf.Transport, err = tlstransport.New(tlstransport.Config{
			Listener: listener,
			TLS:      &tls.Config{Certificates: []tls.Certificate{cert}, RootCAs: authority.Pool},
			Verify:   tlstransport.VerifyName,
		})
		check(err)
		list, err := memberlist.Create(conf)
		check(err)
		return list
	}
	a, b := start("a"), start("b")
	defer a.Shutdown()
	defer b.Shutdown()

	_, err := b.Join([]string{a.LocalNode().Address()})
	check(err)
	fmt.Println(b.NumMembers(), "members")
	// Output: 2 members
}

// Each member has one port, for its web pages and for the cluster.
func ExampleTransport_ConfigureServer() {
	start := func(name string) (*memberlist.Memberlist, *http.Server) {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		check(err)
		certs := []tls.Certificate{authority.Issue(name, time.Hour)} // or tls.LoadX509KeyPair
		transport, err := tlstransport.New(tlstransport.Config{TLS: &tls.Config{Certificates: certs, RootCAs: authority.Pool}})
		check(err)

		conf := memberlist.DefaultLANConfig()
		conf.Name, conf.LogOutput, conf.Transport = name, io.Discard, transport
		conf.AdvertiseAddr, conf.AdvertisePort = "127.0.0.1", listener.Addr().(*net.TCPAddr).Port
		list, err := memberlist.Create(conf)
		check(err)

		server := &http.Server{
			TLSConfig:         &tls.Config{Certificates: certs},
			ReadHeaderTimeout: 5 * time.Second,
			Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				fmt.Fprintln(w, list.NumMembers(), "members, says", name, "over", r.Proto)
			}),
		}
		check(transport.ConfigureServer(server))
		go server.ServeTLS(listener, "", "")
		return list, server
	}
	a, serverA := start("a")
	defer serverA.Close()
	defer a.Shutdown()
	b, serverB := start("b")
	defer serverB.Close()
	defer b.Shutdown()
	_, err := b.Join([]string{a.LocalNode().Address()})
	check(err)

	browser := http.Client{Transport: &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: authority.Pool, ServerName: "b"}, ForceAttemptHTTP2: true,
	}}
	page, err := browser.Get("https://" + b.LocalNode().Address())
	check(err)
	defer page.Body.Close()
	text, err := io.ReadAll(page.Body)
	check(err)
	fmt.Print(string(text))
	// Output: 2 members, says b over HTTP/2.0
}
