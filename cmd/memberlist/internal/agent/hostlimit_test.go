package agent

import (
	"io"
	"net"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

type connFrom struct {
	net.Conn
	ip string
}

func (c connFrom) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.ParseIP(c.ip)} }

func TestOneHostCannotTakeAllConnections(t *testing.T) {
	withTerminals(t, func(t *testing.T, open openFunc) {
		a, l := open("a", ""), testkit.NewPipes()
		a.serve(l, a.server)
		dial := func(ip string) net.Conn {
			near, far := net.Pipe()
			if err := l.Offer(t.Context(), connFrom{far, ip}); err != nil {
				t.Fatal(err)
			}
			return near
		}
		isServed := func(ip string) {
			conn := dial(ip)
			defer conn.Close()
			conn.SetDeadline(time.Now().Add(time.Second))
			io.WriteString(conn, "GET /healthz HTTP/1.0\r\n\r\n")
			if answer, err := io.ReadAll(conn); len(answer) == 0 {
				t.Errorf("%s gets no answer: %v", ip, err)
			}
		}
		for range maxConnections {
			dial("10.6.6.6")
		}
		isServed("10.0.0.9")
		time.Sleep(2 * readTimeout)
		isServed("10.6.6.6")
	})
}
