package tlstransport

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/hub"
	"github.com/swimguard/memberlist/internal/test/hubtest"
)

const (
	hello       = hub.Magic + "P12345678\x00\x01\x00\x00"
	userMessage = "\x00\x02\x08x"
)

func TestNewRefusesWhatWouldAdmitNonMembers(t *testing.T) {
	authority := hubtest.NewAuthority()
	certs := authority.Config("a").Certificates
	for _, tt := range []struct {
		conf Config
		want string
	}{
		{Config{}, "either"},
		{Config{Plain: true, TLS: authority.Config("a")}, "either"},
		{Config{Plain: true, Verify: VerifyName}, "Verify needs"},
		{Config{Plain: true, SendOld: func() bool { return true }}, "SendOld needs"},
		{Config{TLS: &tls.Config{Certificates: certs, ClientAuth: tls.RequireAndVerifyClientCert}}, "admit strangers"},
		{Config{TLS: &tls.Config{Certificates: certs, InsecureSkipVerify: true}, Verify: VerifyName}, "admit strangers"},
		{Config{TLS: &tls.Config{Certificates: certs, VerifyConnection: func(tls.ConnectionState) error { return nil }}}, "admit strangers"},
		{Config{TLS: &tls.Config{RootCAs: x509.NewCertPool(), Certificates: certs}}, "without an authority"},
		{Config{TLS: &tls.Config{RootCAs: authority.Pool}}, "needs Certificates"},
		{Config{TLS: &tls.Config{RootCAs: authority.Pool, Certificates: certs, MaxVersion: tls.VersionTLS12}}, "MaxVersion"},
	} {
		if _, err := New(tt.conf); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("got %v, want %q", err, tt.want)
		}
	}
}

func TestProgramsOwnRulesApplyInBothRoles(t *testing.T) {
	for _, onlyFriend := range []func(*tls.Config){
		func(conf *tls.Config) { conf.ServerName = "friend" },
		func(conf *tls.Config) {
			conf.RootCAs, conf.InsecureSkipVerify = nil, true
			conf.VerifyPeerCertificate = func(raw [][]byte, _ [][]*x509.Certificate) error {
				return hubtest.Must(x509.ParseCertificate(raw[0])).VerifyHostname("friend")
			}
		},
	} {
		hubtest.Run(t, open, func(c *hubtest.Cluster) {
			conf := c.Authority.Config("m")
			onlyFriend(conf)
			m := c.Start("m", conf)
			for name, want := range map[string][2]error{"friend": {}, "other": {ErrCertificate, ErrOwnCertificate}} {
				peer := c.Start(name, c.Authority.Config(name))
				out, in := m.SendReliable(peer.LocalNode(), nil), peer.SendReliable(m.LocalNode(), nil)
				if !errors.Is(out, want[0]) || !errors.Is(in, want[1]) {
					c.Errorf("sending to %s: %v; from it: %v; want %v and %v", name, out, in, want[0], want[1])
				}
			}
		})
	}
}

// dialAs opens a connection by hand. conf may be nil.
func dialAs(c *hubtest.Cluster, conf *tls.Config, to *hubtest.Member) net.Conn {
	conn := hubtest.Must(c.Network.Transport("stranger").DialTimeout(to.Socket.Node.Addr(), 0))
	if conf == nil {
		return conn
	}
	conf.InsecureSkipVerify, conf.NextProtos = true, []string{Protocol}
	return tls.Client(conn, conf)
}

func TestNonMembersGetNothingThrough(t *testing.T) {
	hubtest.Run(t, open, func(c *hubtest.Cluster) {
		m := c.Start("m", c.Authority.Config("m"))
		old, stolen := c.Authority.Config("x"), c.Authority.Config("x")
		old.MaxVersion = tls.VersionTLS12
		stolen.Certificates[0].PrivateKey = old.Certificates[0].PrivateKey
		for _, tt := range []struct {
			conf                 *tls.Config
			says, reason, logged string
		}{
			{nil, hello, "handshake", "does not use TLS"},
			{old, hello, "handshake", "unsupported versions"},
			{stolen, hello, "handshake", "invalid signature"},
			{&tls.Config{}, hello, "certificate", "no certificate"},
			{c.Authority.Config("x"), hello[:len(hello)-2] + "\x04\x01", "handshake", "another protocol"},
		} {
			conn := dialAs(c, tt.conf, m)
			io.WriteString(conn, tt.says+userMessage)
			io.Copy(io.Discard, conn)
			c.Reported(m, tt.reason, tt.logged)
			if m.TakeMessages() > 0 {
				c.Errorf("%s: the message arrived", tt.logged)
			}
		}
	})
}

func TestOtherTransportIsNamed(t *testing.T) {
	hubtest.Run(t, open, func(c *hubtest.Cluster) {
		secure := c.Start("secure", c.Authority.Config("secure"))
		c.Open = openPlain
		plain := c.Start("plain", nil)
		c.Open = func(s *hubtest.Socket, _ *tls.Config) memberlist.NodeAwareTransport { return s.Node }
		udp := c.Start("udp", nil)
		for _, pair := range [][2]*hubtest.Member{{secure, plain}, {plain, secure}, {secure, udp}, {plain, udp}} {
			if _, err := pair[0].Join(pair[1].Seed()); !errors.Is(err, ErrHandshake) {
				c.Errorf("%s joins %s: %v", pair[0].Name, pair[1].Name, err)
			}
		}
		c.Reported(plain, "handshake", "uses TLS, and this node does not")
		time.Sleep(5 * time.Second) // the failed Join is tried again in the background
		c.Reported(secure, "handshake", "Give all members the same transport")
	})
}

func TestDialerCannotOutstayItsCertificate(t *testing.T) {
	hubtest.Run(t, open, func(c *hubtest.Cluster) {
		m := c.Start("m", c.Authority.Config("m"))
		conn := dialAs(c, c.Authority.With(c.Authority.Issue("x", time.Minute)), m)
		io.WriteString(conn, hello)
		for range 100 {
			io.WriteString(conn, userMessage)
			time.Sleep(time.Second)
		}
		if n := m.TakeMessages(); n != 70 {
			c.Errorf("packets arrived for %d s, want 60 and 10 of grace", n)
		}
	})
}

func TestIdleConnectionsLockNobodyOut(t *testing.T) {
	for _, tt := range []struct {
		open  hubtest.Open
		says  string
		most  int32
		lasts time.Duration
	}{{open, "", 512, hub.HandshakeTimeout}, {openPlain, hello, 4096, hub.IdleTimeout + hub.Grace}} {
		hubtest.Run(t, tt.open, func(c *hubtest.Cluster) {
			m, nonMember := c.Start("m", c.Authority.Config("m")), c.Network.Transport("stranger")
			var held atomic.Int32
			for range tt.most + 100 {
				conn := hubtest.Must(nonMember.DialTimeout(m.Socket.Node.Addr(), 0))
				held.Add(1)
				go func() {
					defer held.Add(-1)
					io.WriteString(conn, tt.says)
					io.Copy(io.Discard, conn)
				}()
			}
			time.Sleep(time.Second)
			if held.Load() != tt.most {
				c.Errorf("the non-member holds %d connections, want %d", held.Load(), tt.most)
			}
			c.Members = []*hubtest.Member{m, c.Start("n", c.Authority.Config("n"))}
			c.Talk(1)
			c.Reported(m, "too many streams", "too many connections")
			time.Sleep(tt.lasts)
			if held.Load() > 0 {
				c.Errorf("%d connections are left", held.Load())
			}
		})
	}
}

func TestAnnouncedPacketsTakeNoMemory(t *testing.T) {
	hubtest.Run(t, openPlain, func(c *hubtest.Cluster) {
		m, nonMember := c.Start("m", nil), c.Network.Transport("stranger")
		var conns []net.Conn
		for range 200 {
			conn := hubtest.Must(nonMember.DialTimeout(m.Socket.Node.Addr(), 0))
			io.WriteString(conn, hello)
			conns = append(conns, conn)
		}
		time.Sleep(time.Second)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for _, conn := range conns {
			io.WriteString(conn, "\xff\xff")
		}
		time.Sleep(time.Second)
		runtime.ReadMemStats(&after)
		if each := int(after.TotalAlloc-before.TotalAlloc) / len(conns); each > 16<<10 {
			c.Errorf("a length without a packet takes %d bytes", each)
		}
	})
}
