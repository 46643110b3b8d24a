// Package tlstransport carries a cluster over TCP alone: with TLS 1.3 and a certificate at both
// ends, or in plaintext where a service mesh encrypts. Use it where UDP does not pass or
// certificates are required, for up to some 300 members.
//
//	listener, err := net.Listen("tcp", "10.0.0.7:7946")
//	...
//	conf := memberlist.DefaultLANConfig()
//	conf.Transport, err = tlstransport.New(tlstransport.Config{
//		Listener: listener,
//		CertFile: "web-1.crt",
//		KeyFile:  "web-1.key",
//		CAFile:   "ca.crt",
//	})
//
// The transport can share a port with HTTPS ([Transport.ConfigureServer]), and a running cluster
// can move to it and back ([Config.Old]). Refused connections appear in the log and the metrics of
// the Memberlist. The manual has the [costs and limits], and says when to set
// memberlist.Config.Wires.
//
// [costs and limits]: https://github.com/swimguard/memberlist/blob/main/docs/encryption.md#transports
package tlstransport

import (
	"context"
	"crypto/tls"
	"net"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/hub"
)

// Protocol is the name of the protocol for ALPN, "memberlist/1".
const Protocol = hub.Protocol

// Errors of Join, SendReliable and other methods that dial, for errors.Is. The text of the error
// around them says what to do.
var (
	// ErrCertificate says that this node refuses the certificate of the other end. The error of
	// package x509 or of Config.Verify is wrapped too.
	ErrCertificate = hub.ErrCertificate

	// ErrOwnCertificate says that the other end refuses the certificate of this node.
	ErrOwnCertificate = hub.ErrOwnCertificate

	// ErrHandshake says that the other end took the connection, but did not answer as a member with
	// the same transport does.
	ErrHandshake = hub.ErrHandshake
)

// Config says where a Transport listens and which nodes it admits. Set the three files or TLS,
// or else Plain.
type Config struct {
	// Listener accepts TCP connections. Shutdown closes it. If it is nil, connections come from Old
	// or through Serve.
	Listener net.Listener

	// CertFile, KeyFile and CAFile name PEM files: the certificate of this node followed by any
	// intermediates, its unencrypted key, and the authorities of the cluster. Set all or none. The
	// first two may be the same file. New fails if one is missing or invalid.
	//
	// Handshakes use changed files within 10 s, so a renewal or a new authority needs no restart.
	// A file that breaks is logged, and its last valid content stays in force. So does a
	// certificate that still verifies against CAFile, if the renewed one does not, until it is
	// about to expire. That check does not call Verify. A renewal can briefly be reported as a key
	// that does not match, unless the key and the certificate share one file.
	//
	// With the files, TLS may be nil, and must have no certificates or authorities. Its ServerName
	// and its callbacks for verification still apply, and so does Verify.
	CertFile, KeyFile, CAFile string

	// TLS has the certificate of this node and the authority of the cluster, unless the files do.
	// New copies it, so RootCAs and ClientCAs are fixed until a restart.
	//
	// The certificate is in Certificates, or comes from GetCertificate and GetClientCertificate,
	// which can renew it. Only both together do that; they come before Certificates. The
	// certificate must be good for both server and client authentication.
	//
	// Both ends always verify each other, whatever ClientAuth says: every holder of a certificate
	// from RootCAs or ClientCAs can join. If one of the two is nil, the other takes its place. The
	// authorities of the system are never used. If ServerName is set, each certificate must have
	// that name; addresses are not checked. VerifyPeerCertificate and VerifyConnection are called
	// in both roles. With InsecureSkipVerify and no authorities they decide alone.
	TLS *tls.Config

	// Plain switches TLS off. Anybody who reaches the port can join then, unless there is a
	// Keyring.
	Plain bool

	// Verify may refuse a certificate that TLS accepts; see VerifyName. node is the name that this
	// node dials, or that a dialing node gives itself. It is empty if unknown, as in a Join to a
	// bare address. Verify is called concurrently, and must not block. Nil refuses nothing.
	Verify func(node string, peer tls.ConnectionState) error

	// Dial opens a TCP connection, for example through a proxy. Nil dials from the IP address of
	// Listener, wherever that reaches the other end. Package seeds takes any error to mean that no
	// node runs there.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)

	// Old is the other transport while a cluster moves to this one or back. Its packets and streams
	// are accepted without a certificate. Connections of this transport are accepted on its port
	// too. So with a memberlist.NetTransport the port stays the same, and Listener stays nil.
	// Shutdown shuts Old down. Finish each step on all members before the next; for a rollback,
	// reverse the order:
	//
	//  1. Set Old, and let SendOld return true.
	//  2. Let SendOld return false.
	//  3. Set Listener instead of Old.
	Old memberlist.Transport

	// SendOld says whether to send with Old. It is called for each packet and stream, concurrently.
	// Nil means false.
	SendOld func() bool
}

// VerifyName is a Config.Verify that demands the name of the node among the DNS names of its
// certificate, letter for letter. Then only that node receives what is sent to its name. An empty
// name passes; memberlist.Config.RequireNodeNames keeps this node from sending without one.
func VerifyName(node string, peer tls.ConnectionState) error { return hub.VerifyName(node, peer) }
