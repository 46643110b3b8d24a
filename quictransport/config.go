// Package quictransport carries a cluster over QUIC: one UDP port, no TCP, and a certificate at
// both ends. Unlike with package tlstransport, a lost packet delays no other, and a stream needs no
// handshake of its own. But a killed process is noticed only by its silence, because no kernel ends
// its connections.
//
//	socket, err := net.ListenPacket("udp", "10.0.0.7:7946")
//	...
//	conf := memberlist.DefaultLANConfig()
//	conf.UDPBufferSize = quictransport.PacketSize
//	conf.Transport, err = quictransport.New(quictransport.Config{
//		Conn:     socket,
//		CertFile: "web-1.crt",
//		KeyFile:  "web-1.key",
//		CAFile:   "ca.crt",
//	})
//
// The package is a module of its own, so that other programs do not depend on quic-go. Use it with
// the same version of the library. The manual has the [costs and limits].
//
// [costs and limits]: https://github.com/swimguard/memberlist/blob/main/docs/encryption.md#transports
package quictransport

import (
	"crypto/tls"
	"net"

	"github.com/swimguard/memberlist/internal/hub"
)

// PacketSize is the memberlist.Config.UDPBufferSize with which a packet fits into a datagram of
// QUIC. Longer packets travel on a stream, where a loss delays the packets behind it.
const PacketSize = 1200

// Errors of Join, SendReliable and other methods that dial, for errors.Is. They are the same values
// as in package tlstransport.
var (
	ErrCertificate    = hub.ErrCertificate    // this node refuses the other end's certificate
	ErrOwnCertificate = hub.ErrOwnCertificate // the other end refuses this node's certificate
	ErrHandshake      = hub.ErrHandshake      // the other end did not answer as a member does
)

// Config says where a Transport listens and which nodes it admits.
type Config struct {
	// Conn is the UDP socket, for sending too. Shutdown closes it.
	Conn net.PacketConn

	// CertFile, KeyFile and CAFile name PEM files with the certificate of this node, its key, and
	// the authorities of the cluster. Handshakes use changed files within 10 s. TLS may then be nil.
	// The rules are those of [github.com/swimguard/memberlist/tlstransport.Config].
	CertFile, KeyFile, CAFile string

	// TLS has the certificate of this node, and the authority of the cluster in RootCAs. Both ends
	// always verify each other. The rules are those of
	// [github.com/swimguard/memberlist/tlstransport.Config].
	TLS *tls.Config

	// Verify may refuse a certificate that TLS accepts. It may be nil, or for example
	// [github.com/swimguard/memberlist/tlstransport.VerifyName].
	Verify func(node string, peer tls.ConnectionState) error
}
