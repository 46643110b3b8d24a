package serfrpc

import (
	"net"
	"sync/atomic"
	"time"
)

const (
	// MaxClients limits the clients that a Server serves at a time. The same limit applies
	// separately to the connections that are still in their handshake. Only 16 clients can run
	// monitor. A connection handles one request at a time, so its streams wait during a join or a
	// change of tags or keys.
	MaxClients = 1024

	maxStreams = 1024 // per client, including its running queries

	// warnInterval is the shortest time between two warnings about the same limit.
	warnInterval = time.Minute

	errTooMany refusal = "Too many clients"
)

// slots counts connections, and admits at most MaxClients.
type slots struct{ taken atomic.Int32 }

func (p *slots) acquire() bool {
	if p.taken.Add(1) > MaxClients {
		p.release()
		return false
	}
	return true
}

func (p *slots) release() { p.taken.Add(-1) }

// WarnOfLimit logs that a client is refused. what names the limited thing, such as "clients".
func (s *Server) WarnOfLimit(client net.Addr, what string, limit int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.warned == nil {
		s.warned = map[string]time.Time{}
	}
	if time.Since(s.warned[what]) >= warnInterval {
		s.warned[what] = time.Now()
		s.Log.Warn("RPC refuses further "+what, "limit", limit, "client", client)
	}
}
