// Helpers of the tests in several files. Numbers such as H3 and R72 in the comments of
// tests refer to testdata/regressions.txt.

package memberlist

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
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

// tapConfig returns the Config of a quiet node on a tapTransport.
func tapConfig(name string) (*Config, *tapTransport) {
	c := DefaultLANConfig()
	tap := newTap()
	c.Name, c.Transport, c.Logger = name, tap, log.New(io.Discard, "", 0)
	quiet(c)
	return c, tap
}

// loopback returns the Config of a node on sockets of 127.0.0.1.
func loopback(name string) *Config {
	c := DefaultLocalConfig()
	c.Name, c.BindAddr, c.BindPort = name, "127.0.0.1", 0
	c.Logger = log.New(io.Discard, "", 0)
	return c
}

// quiet switches off probes, gossip, push/pulls and compression.
func quiet(c *Config) {
	c.ProbeInterval, c.GossipInterval, c.PushPullInterval = 0, 0, 0
	c.EnableCompression = false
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

// group starts n nodes, a, b and so on, that join the first. change may edit the
// configuration of node i; it may be nil.
func group(t *testing.T, network *MockNetwork, n int, change func(i int, c *Config)) []*Memberlist {
	t.Helper()
	nodes := make([]*Memberlist, n)
	for i := range nodes {
		c := testConfig(network, string(rune('a'+i)))
		if change != nil {
			change(i, c)
		}
		nodes[i] = start(t, c)
		join(t, nodes[i], nodes[0])
	}
	return nodes
}

// pair starts two nodes that know each other. change may be nil.
func pair(t *testing.T, change func(i int, c *Config)) (a, b *Memberlist) {
	t.Helper()
	nodes := group(t, new(MockNetwork), 2, change)
	synctest.Wait()
	return nodes[0], nodes[1]
}

// address returns the argument of Join that leads to m.
func address(m *Memberlist) string { return m.LocalNode().Name + "/" + m.LocalNode().Address() }

// find returns what m lists under a name, or nil.
func find(m *Memberlist, name string) *Node {
	for _, n := range m.Members() {
		if n.Name == name {
			return n
		}
	}
	return nil
}

// table returns every entry of the member table.
func (m *Memberlist) table() []swim.Entry {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.swim.AppendEntries(nil)
}

// incarnationOf returns the incarnation under which m knows a member, or 0.
func (m *Memberlist) incarnationOf(name string) uint32 {
	for _, r := range m.table() {
		if r.Node.Name == name {
			return r.Incarnation
		}
	}
	return 0
}

// silence drops the news that waits for gossip, so that packets carry only what the test
// is about.
func silence(m *Memberlist) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.swim.ForgetNews()
}

// feed gives messages to the protocol in one step, without a packet and its checks.
func (m *Memberlist) feed(messages ...*swim.Message) {
	m.step(func(s *core.Core, now time.Time) {
		for _, in := range messages {
			s.Handle(now, in)
		}
	})
}

func alive(a wire.Alive) *swim.Message { return &swim.Message{Type: wire.TypeAlive, Alive: a} }

// friend is the node from which packetOf and pingPacket come.
var friend = wire.Alive{Incarnation: 1, Node: []byte("friend"), Addr: []byte{127, 0, 0, 1}, Port: 1, Vsn: []byte{1, 5, 2, 0, 0, 0}}

// befriend makes friend a member, because acks to strangers carry no gossip.
func befriend(m *Memberlist) { m.feed(alive(friend)) }

func packetOf(buf []byte) *Packet {
	return &Packet{Buf: buf, From: &MockAddress{port: 1}, Timestamp: time.Now()}
}

// pingPacket returns a packet that asks the named node for an ack.
func pingPacket(name string, seq uint32) *Packet {
	return packetOf(wire.Ping{SeqNo: seq, Node: []byte(name), SourceAddr: friend.Addr, SourcePort: friend.Port, SourceNode: friend.Node}.Append(nil))
}

// handle does everything that a packet asks for, in a step of its own.
func (r *packetReader) handle(p *Packet) {
	r.take(p)
	r.flush()
}

// readVectors decodes a file of testdata/wire. These files hold bytes that
// hashicorp/memberlist v0.7.0 (the incumbent) has sent, or was given to see what it does.
func readVectors[T any](tb testing.TB, file string) (vectors []T) {
	tb.Helper()
	text, err := os.ReadFile("testdata/wire/" + file)
	if err != nil {
		tb.Fatal(err)
	}
	if err := json.Unmarshal(text, &vectors); err != nil {
		tb.Fatal(err)
	}
	return vectors
}

func unhex(tb testing.TB, s string) []byte {
	tb.Helper()
	b, err := hex.DecodeString(s)
	if err != nil {
		tb.Fatal(err)
	}
	return b
}

// logLines records log lines, one for each Write.
type logLines struct {
	mu    sync.Mutex
	lines []string
}

func (w *logLines) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lines = append(w.lines, string(p))
	return len(p), nil
}

// text returns all lines so far.
func (w *logLines) text() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return strings.Join(w.lines, "")
}

// userDelegate implements the six delegates that listenTo sets. It records the callbacks.
// Each recorded callback also calls the field "on".
type userDelegate struct {
	mu    sync.Mutex
	calls []string
	on    func(call string) // called without a lock; may be nil

	meta       []byte
	state      []byte
	broadcasts func(overhead, limit int) [][]byte
	refuse     func(call string) error // the answer of NotifyAlive and NotifyMerge
}

// take returns the calls so far and forgets them.
func (d *userDelegate) take() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	calls := d.calls
	d.calls = nil
	return calls
}

func (d *userDelegate) setOn(on func(call string)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.on = on
}

func (d *userDelegate) record(format string, args ...any) string {
	call := fmt.Sprintf(format, args...)
	d.mu.Lock()
	d.calls = append(d.calls, call)
	on := d.on
	d.mu.Unlock()
	if on != nil {
		on(call)
	}
	return call
}

func (d *userDelegate) verdict(call string) error {
	if d.refuse == nil {
		return nil
	}
	return d.refuse(call)
}

func (d *userDelegate) NodeMeta(int) []byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.meta
}

func (d *userDelegate) NotifyMsg(msg []byte) { d.record("NotifyMsg %x", msg) }

func (d *userDelegate) GetBroadcasts(overhead, limit int) [][]byte {
	if d.broadcasts == nil {
		return nil
	}
	return d.broadcasts(overhead, limit)
}

func (d *userDelegate) LocalState(join bool) []byte {
	d.record("LocalState %v", join)
	return d.state
}

func (d *userDelegate) MergeRemoteState(buf []byte, join bool) {
	d.record("MergeRemoteState %x", buf)
}

func (d *userDelegate) NotifyJoin(n *Node) { d.record("NotifyJoin %s", n.Name) }

func (d *userDelegate) NotifyLeave(n *Node) { d.record("NotifyLeave %s", n.Name) }

func (d *userDelegate) NotifyUpdate(n *Node) { d.record("NotifyUpdate %s", n.Name) }

func (d *userDelegate) NotifyConflict(existing, other *Node) {
	d.record("NotifyConflict %s %s", existing.Address(), other.Address())
}

func (d *userDelegate) NotifyAlive(n *Node) error {
	return d.verdict(d.record("NotifyAlive %s", n.Name))
}

func (d *userDelegate) NotifyMerge(nodes []*Node) error {
	return d.verdict(d.record("NotifyMerge %d", len(nodes)))
}

func (d *userDelegate) AckPayload() []byte { return nil }

func (d *userDelegate) NotifyPingComplete(n *Node, _ time.Duration, _ []byte) {
	d.record("NotifyPingComplete %s", n.Name)
}

// msgFunc is a Delegate that only takes messages. Unlike userDelegate it allocates
// nothing.
type msgFunc func(b []byte)

func (f msgFunc) NotifyMsg(b []byte) { f(b) }

func (f msgFunc) NodeMeta(int) []byte { return nil }

func (f msgFunc) GetBroadcasts(int, int) [][]byte { return nil }

func (f msgFunc) LocalState(bool) []byte { return nil }

func (f msgFunc) MergeRemoteState([]byte, bool) {}

// tapTransport is a transport whose other side is the test.
type tapTransport struct {
	addr    net.UDPAddr
	packets chan *Packet // what the node receives
	streams chan net.Conn
	dialed  func(a Address, timeout time.Duration) (net.Conn, error) // nil: dials fail
	write   func(b []byte, a Address) error                          // called before a packet is recorded; may be nil

	gone chan struct{} // closed by Shutdown

	mu   sync.Mutex
	sent []tapPacket
	down bool
}

type tapPacket struct {
	to  Address
	buf []byte
}

func newTap() *tapTransport {
	return &tapTransport{
		addr:    net.UDPAddr{IP: net.IPv4(127, 0, 0, 1).To4(), Port: 7000},
		packets: make(chan *Packet),
		streams: make(chan net.Conn),
		gone:    make(chan struct{}),
	}
}

// take returns the packets sent so far and forgets them.
func (t *tapTransport) take() []tapPacket {
	t.mu.Lock()
	defer t.mu.Unlock()
	sent := t.sent
	t.sent = nil
	return sent
}

func (t *tapTransport) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return t.addr.IP, t.addr.Port, nil
}

func (t *tapTransport) PacketCh() <-chan *Packet { return t.packets }

func (t *tapTransport) StreamCh() <-chan net.Conn { return t.streams }

func (t *tapTransport) WriteTo([]byte, string) (time.Time, error) {
	panic("WriteTo of a NodeAwareTransport")
}

func (t *tapTransport) DialTimeout(string, time.Duration) (net.Conn, error) {
	panic("DialTimeout of a NodeAwareTransport")
}

func (t *tapTransport) WriteToAddress(b []byte, a Address) (time.Time, error) {
	if t.write != nil {
		if err := t.write(b, a); err != nil {
			return time.Time{}, err
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sent = append(t.sent, tapPacket{a, b})
	return time.Now(), nil
}

func (t *tapTransport) DialAddressTimeout(a Address, timeout time.Duration) (net.Conn, error) {
	if t.dialed == nil {
		return nil, fmt.Errorf("dial %s: nobody there", a.Addr)
	}
	return t.dialed(a, timeout)
}

func (t *tapTransport) Shutdown() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.down {
		close(t.gone)
	}
	t.down = true
	return nil
}

// hookTransport is a MockTransport that calls a function before it sends a packet.
type hookTransport struct {
	*MockTransport
	before func(b []byte, a Address)
}

func (t *hookTransport) WriteToAddress(b []byte, a Address) (time.Time, error) {
	t.before(b, a)
	return t.MockTransport.WriteToAddress(b, a)
}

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

// reader returns a frameReader that gets its input in segments of step bytes. Its node has no
// goroutines.
func reader(c *Config, in []byte, step int) *frameReader {
	m := &Memberlist{config: c, label: []byte(c.Label), log: newLogger(c), meter: meter.New(nil), ctx: context.Background()}
	m.streams.init()
	return &frameReader{m: m, conn: &inputConn{in: in, step: step}}
}

// readPushPull reads a push/pull message. The caller closes the frameReader.
func readPushPull(tb testing.TB, m *Memberlist, message []byte) (*frameReader, *remoteState) {
	tb.Helper()
	r := &frameReader{m: m, conn: &inputConn{in: message, step: 1 << 16}}
	if _, err := r.readType(); err != nil {
		tb.Fatal(err)
	}
	remote, err := m.readState(r)
	if err != nil {
		tb.Fatal(err)
	}
	return r, remote
}

// answerWith returns a dial function for tapTransport. The other end reads the request
// for up to a second, answers with b and closes the stream.
func answerWith(b []byte) func(Address, time.Duration) (net.Conn, error) {
	return func(Address, time.Duration) (net.Conn, error) {
		near, far := net.Pipe()
		go func() {
			defer far.Close()
			far.SetDeadline(time.Now().Add(time.Second))
			io.Copy(io.Discard, far)
			far.SetDeadline(time.Time{})
			if len(b) > 0 { // a Pipe delivers empty writes too
				far.Write(b)
			}
		}()
		return near, nil
	}
}
