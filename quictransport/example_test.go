package quictransport_test

import (
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/hubtest"
	"github.com/swimguard/memberlist/quictransport"
)

func Example() {
	// A program whose certificates are in files sets CertFile, KeyFile and CAFile in place of TLS.
	authority := hubtest.NewAuthority()
	var seeds []string
	for _, name := range []string{"a", "b"} {
		socket, err := net.ListenPacket("udp", "127.0.0.1:0")
		if err != nil {
			log.Fatal(err)
		}
		conf := memberlist.DefaultLANConfig()
		conf.Name, conf.LogOutput, conf.UDPBufferSize = name, io.Discard, quictransport.PacketSize
		conf.Transport, err = quictransport.New(quictransport.Config{
			Conn: socket,
			TLS:  &tls.Config{Certificates: []tls.Certificate{authority.Issue(name, time.Hour)}, RootCAs: authority.Pool},
		})
		if err != nil {
			log.Fatal(err)
		}
		list, err := memberlist.Create(conf)
		if err != nil {
			log.Fatal(err)
		}
		defer list.Shutdown()
		if _, err := list.Join(seeds); err != nil {
			log.Fatal(err)
		}
		seeds = append(seeds, list.LocalNode().Address())
		fmt.Println(name, "counts", list.NumMembers())
	}
	// Output:
	// a counts 1
	// b counts 2
}
