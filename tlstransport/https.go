package tlstransport

import (
	"cmp"
	"crypto/tls"
	"errors"
	"net/http"
	"slices"
)

// ConfigureServer lets an HTTPS server pass the connections of members to t. Members get the
// certificate of the Config and must show theirs. Nothing changes for other clients.
// ConfigureServer fails with Config.Plain.
//
// Call it when the server is configured, and start the server with ServeTLS or ListenAndServeTLS.
// Set AdvertiseAddr and AdvertisePort of the memberlist.Config to the server's address. The server
// makes the handshakes, so give it a ReadHeaderTimeout. Shut the Memberlist down first, because
// the server's Shutdown waits for the connections of members.
func (t *Transport) ConfigureServer(server *http.Server) error {
	if t.server == nil {
		return errors.New("tlstransport: ConfigureServer needs Config.TLS")
	}
	conf := cmp.Or(server.TLSConfig.Clone(), new(tls.Config))
	others := conf.GetConfigForClient
	conf.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		switch {
		case slices.Contains(hello.SupportedProtos, Protocol):
			return t.server, nil
		case others != nil:
			return others(hello)
		}
		return nil, nil
	}
	server.TLSConfig = conf
	if server.TLSNextProto == nil {
		server.TLSNextProto = map[string]func(*http.Server, *tls.Conn, http.Handler){}
		// A non-nil TLSNextProto switches HTTP/2 off, unless Protocols enables it explicitly.
		if server.Protocols == nil {
			server.Protocols = new(http.Protocols)
			server.Protocols.SetHTTP1(true)
			server.Protocols.SetHTTP2(true)
		}
	}
	server.TLSNextProto[Protocol] = func(_ *http.Server, conn *tls.Conn, _ http.Handler) { t.Serve(conn) }
	return nil
}
