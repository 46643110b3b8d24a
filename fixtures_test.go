// What alloc_test.go and bench_test.go need besides the node that they measure.

package memberlist

import (
	"io"
	"log"
	"net"
	"testing"

	"github.com/swimguard/memberlist/internal/shell/envelope"
	"github.com/swimguard/memberlist/internal/shell/pushpull"
	"github.com/swimguard/memberlist/internal/shell/stream"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

func TestMain(m *testing.M) { testkit.RunWithoutLeaks(m) }

// testConfig returns the Config of a node on a network in memory.
func testConfig(network *MockNetwork, name string) *Config {
	c := DefaultLANConfig()
	c.Name = name
	c.Transport = network.NewTransport(name)
	c.Logger = log.New(io.Discard, "", 0)
	return c
}

// loopback returns the Config of a node on sockets of 127.0.0.1.
func loopback(name string) *Config {
	c := DefaultLocalConfig()
	c.Name, c.BindAddr, c.BindPort = name, "127.0.0.1", 0
	c.Logger = log.New(io.Discard, "", 0)
	return c
}

// start creates a node that is shut down when the test ends.
func start(t *testing.T, c *Config) *Memberlist {
	t.Helper()
	m, err := Create(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { m.Shutdown() })
	return m
}

// join lets m join the cluster of another node.
func join(t *testing.T, m, to *Memberlist) {
	t.Helper()
	if n, err := m.Join([]string{address(to)}); n != 1 || err != nil {
		t.Fatalf("Join = %d, %v", n, err)
	}
}

// address returns the argument of Join that leads to m.
func address(m *Memberlist) string { return m.LocalNode().Name + "/" + m.LocalNode().Address() }

// msgFunc is a Delegate that only takes messages. Unlike nodetest.UserDelegate it allocates
// nothing.
type msgFunc func(b []byte)

func (f msgFunc) NotifyMsg(b []byte)              { f(b) }
func (f msgFunc) NodeMeta(int) []byte             { return nil }
func (f msgFunc) GetBroadcasts(int, int) [][]byte { return nil }
func (f msgFunc) LocalState(bool) []byte          { return nil }
func (f msgFunc) MergeRemoteState([]byte, bool)   {}

// inputConn is a stream that delivers the bytes of its field "in", and then ends. Each Read returns
// up to step bytes, or as many as fit if step is 0.
type inputConn struct {
	net.Conn // for all other methods; may be nil
	in       []byte
	step     int
}

func (c *inputConn) Read(b []byte) (int, error) {
	if len(c.in) == 0 {
		return 0, io.EOF
	}
	if c.step > 0 {
		b = b[:min(len(b), c.step)]
	}
	n := copy(b, c.in)
	c.in = c.in[n:]
	return n, nil
}

func (c *inputConn) RemoteAddr() net.Addr {
	if c.Conn == nil {
		return nil
	}
	return c.Conn.RemoteAddr()
}

// readPushPull reads a push/pull message. The caller releases the Conn.
func readPushPull(tb testing.TB, m *Memberlist, message []byte) (*stream.Conn, *pushpull.Remote) {
	tb.Helper()
	c := m.streams.NewConn(&inputConn{in: message, step: 1 << 16}, false)
	if _, err := c.ReadType(); err != nil {
		tb.Fatal(err)
	}
	remote, err := pushpull.ReadState(c)
	if err != nil {
		tb.Fatal(err)
	}
	return c, remote
}

// framed returns msg as m would send it on a stream.
func framed(tb testing.TB, m *Memberlist, msg envelope.Message) []byte {
	tb.Helper()
	frames := m.codec.Frames(true)
	frame, err := frames.Wrap(msg)
	if err != nil {
		tb.Fatal(err)
	}
	return frame.AppendTo(nil)
}
