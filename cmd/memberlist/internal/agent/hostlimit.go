package agent

import (
	"net"
	"sync"
)

// hostLimit is a listener that limits the open connections of each remote host. Otherwise one
// non-member could take all connections, and Kubernetes would kill an agent whose /healthz does not
// answer.
type hostLimit struct {
	net.Listener
	most    int
	refused func(net.Addr) // called for each refused connection; may be nil

	mu   sync.Mutex
	open map[string]int // open connections, by IP address
}

func limitHosts(l net.Listener, most int) *hostLimit {
	return &hostLimit{Listener: l, most: most, open: map[string]int{}}
}

func (l *hostLimit) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		from, ok := conn.RemoteAddr().(*net.TCPAddr)
		if !ok || from.IP.IsLoopback() {
			return conn, nil
		}
		host := from.IP.String()
		conn = &countedConn{conn, sync.OnceFunc(func() { l.add(host, -1) })}
		if l.add(host, 1) <= l.most {
			return conn, nil
		}
		conn.Close()
		if l.refused != nil {
			l.refused(from)
		}
	}
}

// add changes the host's number of connections by n, and returns the new number.
func (l *hostLimit) add(host string, n int) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open[host] += n
	if l.open[host] == 0 {
		delete(l.open, host)
	}
	return l.open[host]
}

type countedConn struct {
	net.Conn
	release func()
}

func (c *countedConn) Close() error {
	c.release()
	return c.Conn.Close()
}
