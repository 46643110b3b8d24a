package memberlisttest

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
)

// TestTransport checks that a memberlist.Transport does what the library needs. Each
// subtest checks one thing. If it fails, it says what the library needs, and what would
// happen to a cluster without it.
//
//	func TestMyTransport(t *testing.T) {
//		memberlisttest.TestTransport(t, func(t *testing.T, name string) memberlist.Transport {
//			transport, err := mytransport.Listen("127.0.0.1:0")
//			if err != nil {
//				t.Fatal(err)
//			}
//			return transport
//		})
//	}
//
// create makes a transport for the node with the given name, at a free address that the
// others can reach. TestTransport shuts it down. If it is a NodeAwareTransport, it is always
// told the name of the other node.
//
// Packets may be lost: TestTransport sends again what does not arrive. It takes a few
// seconds of real time, so it does not run in a testing/synctest bubble. Run it with the race
// detector too.
func TestTransport(t *testing.T, create func(t *testing.T, name string) memberlist.Transport) {
	for i, c := range transportChecks {
		ok := t.Run(c.name, func(t *testing.T) {
			if err := c.check(t, create, 10*time.Second); err != nil {
				t.Fatalf("%v\n%s", err, c.needs)
			}
		})
		if !ok && i == 0 {
			return // the other checks need addresses
		}
	}
}

// transportCheck is one thing that the library needs of a transport.
type transportCheck struct {
	name  string
	needs string
	run   func(r *transportRun) error
}

var transportChecks = []transportCheck{
	{"Address", `FinalAdvertiseAddr must return an IP address and a port at which other members reach this transport, and the
same ones if it gets them as arguments. All members send their packets there. Without this address no node can join.`, (*transportRun).address},

	{"Packets", `Each packet of up to 1400 bytes must arrive as it was written, or not at all, and most must arrive. A member whose
packets are cut, joined, changed or lost does not answer pings, and is declared dead.`, (*transportRun).wholePackets},

	{"Source", `Packet.From must say where the packet came from, as "host:port", and Packet.Timestamp when it was received. Acks to
members that do not name their address go to From, Config.CIDRsAllowed is checked against it, and round trip times are
measured with Timestamp.`, (*transportRun).source},

	{"Buffers", `A received packet belongs to the library, which decrypts it in place and may read it later. The transport needs a
new buffer for each packet. Otherwise members read messages that nobody has sent.`, (*transportRun).buffers},

	{"Concurrency", `All methods must work when many goroutines call them at once, because the library sends from many goroutines.
Otherwise packets get lost or mixed up as soon as the cluster is busy.`, (*transportRun).concurrency},

	{"OtherPeers", `A peer that is gone, or that has stopped reading, must not delay packets to other peers. Half of
Config.ProbeTimeout (250 ms) is the most that a ping or an ack can take. Otherwise one member that fails lets this node miss the
acks of all others, and they suspect it.`, (*transportRun).otherPeers},

	{"Streams", `A stream must carry all bytes in both directions, also those that were written just before Close. Members exchange
their tables over streams when they join. Without them Join and SendReliable fail.`, (*transportRun).streams},

	{"Deadlines", `SetDeadline of a stream must end reads and writes that wait. A peer that stops in the middle of a stream would
otherwise hold a goroutine and one of the limited places for streams for ever. When all places are held, no node can join.`, (*transportRun).deadlines},

	{"Close", `Close of a stream must end a Read that waits, at both ends. The library closes a stream to give up, for example when
the context of JoinContext ends. Otherwise the caller waits on.`, (*transportRun).closing},

	{"DialTimeout", `Dialing must end when its timeout is over, or soon after, also if the peer is gone or does not accept. Join waits
for all its addresses, and would hang at one that does not answer.`, (*transportRun).dialTimeout},

	{"Shutdown", `Shutdown must return while packets arrive and are written, and no later packet may arrive. Writing during and
after Shutdown may fail, but must return and not panic. Otherwise Memberlist.Shutdown hangs, or the program crashes.`, (*transportRun).shutdown},

	{"Cluster", `Three members on this transport must find each other, exchange messages, and notice that one of them has stopped. If
only this check fails, read the members' log.`, (*transportRun).cluster},
}

func (c *transportCheck) check(t *testing.T, create func(*testing.T, string) memberlist.Transport, timeout time.Duration) error {
	r := &transportRun{t: t, create: create, timeout: timeout}
	defer r.stop()
	return c.run(r)
}

// transportRun is one run of a check.
type transportRun struct {
	t       *testing.T
	create  func(*testing.T, string) memberlist.Transport
	timeout time.Duration // the longest time that any step of a check may take
	peers   []*peer
}

// peer is a transport under test.
type peer struct {
	memberlist.Transport
	name string
	ip   net.IP
	port int
	addr memberlist.Address
	down bool
	sent map[string]bool // the packets that were written to this peer
}

const (
	// mostDelay is half of the ProbeTimeout of memberlist.DefaultLANConfig.
	mostDelay = 250 * time.Millisecond

	packetSize = 1400 // UDPBufferSize of memberlist.DefaultLANConfig
)

func (r *transportRun) start(name string) (*peer, error) {
	p := &peer{Transport: r.create(r.t, name), name: name, sent: map[string]bool{}}
	r.peers = append(r.peers, p)
	var err error
	p.ip, p.port, err = p.FinalAdvertiseAddr("", 0)
	isIP := len(p.ip) == net.IPv4len || len(p.ip) == net.IPv6len
	switch {
	case err != nil:
		return nil, fmt.Errorf("FinalAdvertiseAddr(\"\", 0): %w", err)
	case !isIP || p.ip.IsUnspecified():
		return nil, fmt.Errorf("FinalAdvertiseAddr(\"\", 0) returned the IP address %v", p.ip)
	case p.port <= 0 || p.port > 65535:
		return nil, fmt.Errorf("FinalAdvertiseAddr(\"\", 0) returned the port %d", p.port)
	}
	p.addr = memberlist.Address{Addr: net.JoinHostPort(p.ip.String(), strconv.Itoa(p.port)), Name: name}
	return p, nil
}

// pair starts two transports.
func (r *transportRun) pair() (a, b *peer, err error) {
	a, err = r.start("a")
	if err == nil {
		b, err = r.start("b")
	}
	return a, b, err
}

// stop shuts down the transports that still run. It gives up on each after r.timeout.
func (r *transportRun) stop() {
	for _, p := range r.peers {
		if !p.down {
			r.shut(p)
		}
	}
}

// shut shuts p down. Like a Memberlist, it keeps reading both channels until Shutdown returns.
func (r *transportRun) shut(p *peer) error {
	p.down = true
	done := r.async(p.Shutdown)
	timeout := time.After(r.timeout)
	for {
		select {
		case <-p.PacketCh():
		case c := <-p.StreamCh():
			if c != nil {
				c.Close()
			}
		case err := <-done:
			return err
		case <-timeout:
			return fmt.Errorf("Shutdown did not return within %v", r.timeout)
		}
	}
}

var errPanic = errors.New("the transport panicked")

// async calls f on another goroutine, because f may never return. The channel receives f's error,
// or errPanic if f panics.
func (r *transportRun) async(f func() error) <-chan error {
	done := make(chan error, 1)
	go func() {
		defer func() {
			if p := recover(); p != nil {
				done <- fmt.Errorf("%w: %v", errPanic, p)
			}
		}()
		done <- f()
	}()
	return done
}

// within calls f and returns its error, or a timeout error if f takes longer than limit.
func (r *transportRun) within(limit time.Duration, what string, f func() error) error {
	select {
	case err := <-r.async(f):
		return err
	case <-time.After(limit):
		return fmt.Errorf("%s did not return within %v", what, limit)
	}
}

func (p *peer) write(to *peer, b []byte) error {
	var err error
	if aware, ok := p.Transport.(memberlist.NodeAwareTransport); ok {
		_, err = aware.WriteToAddress(b, to.addr)
	} else {
		_, err = p.WriteTo(b, to.addr.Addr)
	}
	return err
}

func (p *peer) dial(to *peer, timeout time.Duration) (net.Conn, error) {
	if aware, ok := p.Transport.(memberlist.NodeAwareTransport); ok {
		return aware.DialAddressTimeout(to.addr, timeout)
	}
	return p.DialTimeout(to.addr.Addr, timeout)
}

// payload returns random bytes.
func payload(size int) []byte {
	b := make([]byte, size)
	rand.Read(b)
	return b
}

// deliver sends a packet repeatedly until it arrives, and returns the received packet.
func (r *transportRun) deliver(from, to *peer, b []byte) (*memberlist.Packet, error) {
	const tries = 50
	to.sent[string(b)] = true
	written := errors.New("no write has returned")
	for range tries {
		writing := r.async(func() error { return from.write(to, bytes.Clone(b)) })
		for again := time.After(r.timeout / tries); again != nil; {
			select {
			case p := <-to.PacketCh():
				if p == nil {
					return nil, errors.New("PacketCh is closed or delivered nil")
				}
				if !to.sent[string(p.Buf)] {
					return nil, fmt.Errorf("a packet of %d bytes was written, and one of %d bytes arrived that nobody wrote", len(b), len(p.Buf))
				}
				if string(p.Buf) == string(b) {
					return p, nil
				}
			case written = <-writing:
				writing = nil
			case <-again:
				again = nil
			}
		}
	}
	return nil, fmt.Errorf("%d packets of %d bytes were written, and none arrived within %v (result of the last write: %v)", tries, len(b), r.timeout, written)
}

func (r *transportRun) address() error {
	a, err := r.start("a")
	if err != nil {
		return err
	}
	ip, port, err := a.FinalAdvertiseAddr(a.ip.String(), a.port)
	if err != nil || !ip.Equal(a.ip) || port != a.port {
		return fmt.Errorf("FinalAdvertiseAddr(%q, %d) returned %v, %d, %v", a.ip, a.port, ip, port, err)
	}
	return nil
}

func (r *transportRun) wholePackets() error {
	a, b, err := r.pair()
	if err != nil {
		return err
	}
	for _, size := range []int{1, 2, 100, 1000, packetSize} {
		if _, err := r.deliver(a, b, payload(size)); err != nil {
			return err
		}
		if _, err := r.deliver(b, a, payload(size)); err != nil {
			return err
		}
	}
	return nil
}

func (r *transportRun) source() error {
	a, b, err := r.pair()
	if err != nil {
		return err
	}
	began := time.Now()
	p, err := r.deliver(a, b, payload(100))
	if err != nil {
		return err
	}
	if p.From == nil {
		return errors.New("Packet.From is nil")
	}
	_, port, _ := net.SplitHostPort(p.From.String())
	if _, err := strconv.ParseUint(port, 10, 16); err != nil && p.From.String() != "pipe" {
		return fmt.Errorf("Packet.From is %q, which is not host:port", p.From)
	}
	if now := time.Now(); p.Timestamp.Before(began) || p.Timestamp.After(now) {
		return fmt.Errorf("Packet.Timestamp is %v, and the packet was sent after %v and received before %v", p.Timestamp, began, now)
	}
	return nil
}

func (r *transportRun) buffers() error {
	a, b, err := r.pair()
	if err != nil {
		return err
	}
	var packets []*memberlist.Packet
	var want [][]byte
	for i := range 40 {
		msg := payload(200)
		p, err := r.deliver(a, b, msg)
		if err != nil {
			return err
		}
		if i%2 == 0 {
			clear(p.Buf) // overwrite the buffer, as decryption in place does
			clear(msg)
		}
		packets = append(packets, p)
		want = append(want, msg)
	}
	for i, p := range packets {
		if !bytes.Equal(p.Buf, want[i]) {
			return fmt.Errorf("the bytes of packet %d changed after it was received", i+1)
		}
	}
	return nil
}

func (r *transportRun) concurrency() error {
	a, b, err := r.pair()
	if err != nil {
		return err
	}
	const writers, each = 8, 50
	msgs := make([][]byte, writers*each)
	for i := range msgs {
		msgs[i] = payload(20 + 3*i)
		b.sent[string(msgs[i])] = true
	}
	var writing []<-chan error
	for w := range writers {
		writing = append(writing, r.async(func() error {
			for _, msg := range msgs[w*each : (w+1)*each] {
				if err := a.write(b, bytes.Clone(msg)); err != nil {
					return err
				}
			}
			return nil
		}))
	}
	arrived := map[string]bool{}
	for timeout := time.After(r.timeout); len(arrived) < len(msgs)/2; {
		select {
		case p := <-b.PacketCh():
			if p == nil || !b.sent[string(p.Buf)] {
				return errors.New("a packet arrived that nobody wrote, while several goroutines were writing")
			}
			arrived[string(p.Buf)] = true
		case <-timeout:
			return fmt.Errorf("%d goroutines wrote %d packets, and %d arrived within %v", writers, len(msgs), len(arrived), r.timeout)
		}
	}
	for _, w := range writing {
		if err := r.drainUntil(b, w); err != nil {
			return fmt.Errorf("one of %d goroutines that write: %w", writers, err)
		}
	}
	return nil
}

// drainUntil discards the packets that p receives until a result arrives on done, and returns that
// result.
func (r *transportRun) drainUntil(p *peer, done <-chan error) error {
	for timeout := time.After(r.timeout); ; {
		select {
		case <-p.PacketCh():
		case err := <-done:
			return err
		case <-timeout:
			return fmt.Errorf("no end within %v", r.timeout)
		}
	}
}

func (r *transportRun) otherPeers() error {
	a, b, err := r.pair()
	if err != nil {
		return err
	}
	gone, err := r.start("gone")
	if err != nil {
		return err
	}
	stuck, err := r.start("stuck")
	if err != nil {
		return err
	}
	// Send one packet first, so that a transport that uses connections has one to the peer that
	// then goes away.
	if _, err := r.deliver(a, gone, payload(100)); err != nil {
		return err
	}
	if err := r.shut(gone); err != nil {
		return err
	}
	var enough atomic.Bool
	defer enough.Store(true)
	for _, to := range []*peer{gone, stuck} {
		r.async(func() error { // writes until the check ends
			for range 2000 {
				a.write(to, make([]byte, packetSize))
				if enough.Load() {
					break
				}
			}
			return nil
		})
	}
	time.Sleep(mostDelay / 5)
	fastest := r.timeout
	for range 10 {
		began := time.Now()
		if _, err := r.deliver(a, b, payload(100)); err != nil {
			return fmt.Errorf("while one peer is gone and another does not read: %w", err)
		}
		fastest = min(fastest, time.Since(began))
		if fastest <= mostDelay {
			return nil
		}
	}
	return fmt.Errorf("while one peer is gone and another does not read, a packet to a third takes %v", fastest)
}

// stream opens a stream from a to b, and returns both ends.
func (r *transportRun) stream(a, b *peer) (near, far net.Conn, err error) {
	dialed := make(chan net.Conn, 1)
	dialing := r.async(func() error {
		c, err := a.dial(b, r.timeout)
		dialed <- c
		return err
	})
	timeout := time.After(r.timeout)
	for dialing != nil || far == nil {
		select {
		case err := <-dialing:
			if err != nil {
				return nil, nil, fmt.Errorf("dialing a peer: %w", err)
			}
			near = <-dialed
			dialing = nil
		case far = <-b.StreamCh():
			if far == nil {
				return nil, nil, errors.New("StreamCh is closed or delivered nil")
			}
		case <-timeout:
			return nil, nil, fmt.Errorf("a peer was dialed, and no stream came out of its StreamCh within %v", r.timeout)
		}
	}
	deadline := time.Now().Add(r.timeout)
	near.SetDeadline(deadline)
	far.SetDeadline(deadline)
	return near, far, nil
}

// newStream returns both ends of a stream between two new transports.
func (r *transportRun) newStream() (near, far net.Conn, err error) {
	a, b, err := r.pair()
	if err != nil {
		return nil, nil, err
	}
	return r.stream(a, b)
}

func (r *transportRun) streams() error {
	a, b, err := r.pair()
	if err != nil {
		return err
	}
	var all sync.WaitGroup
	results := make(chan error, 10)
	for range cap(results) {
		near, far, err := r.stream(a, b)
		if err != nil {
			return err
		}
		if far.RemoteAddr() == nil {
			return errors.New("RemoteAddr of a stream is nil")
		}
		all.Go(func() { results <- r.exchange(near, far) })
	}
	all.Wait()
	for range cap(results) {
		err = errors.Join(err, <-results)
	}
	return err
}

// exchange imitates a push/pull: a request of known length, and a response that ends when the
// stream is closed.
func (r *transportRun) exchange(near, far net.Conn) error {
	defer near.Close()
	question := payload(100_000)
	answer := payload(300_000)
	answering := r.async(func() error {
		defer far.Close()
		got := make([]byte, len(question))
		if n, err := io.ReadFull(far, got); err != nil {
			return fmt.Errorf("%d of %d bytes arrived on a stream: %w", n, len(got), err)
		}
		if !bytes.Equal(got, question) {
			return errors.New("a stream changed the bytes")
		}
		_, err := far.Write(answer)
		return err
	})
	if _, err := near.Write(question); err != nil {
		return fmt.Errorf("writing to a stream: %w", err)
	}
	got, err := io.ReadAll(near)
	if answered := <-answering; answered != nil {
		return answered
	}
	if err != nil || !bytes.Equal(got, answer) {
		return fmt.Errorf("the peer wrote %d bytes and closed the stream, and %d arrived (%v)", len(answer), len(got), err)
	}
	return nil
}

func (r *transportRun) deadlines() error {
	near, far, err := r.newStream()
	if err != nil {
		return err
	}
	defer near.Close()
	defer far.Close()
	const limit = mostDelay / 5
	for _, c := range []net.Conn{near, far} {
		c.SetDeadline(time.Now().Add(limit))
		if err := r.within(r.timeout/2, fmt.Sprintf("Read with a deadline of %v", limit), func() error {
			if n, err := c.Read(make([]byte, 1)); err == nil {
				return fmt.Errorf("Read returned %d bytes that nobody wrote", n)
			}
			return nil
		}); err != nil {
			return err
		}
	}
	for _, c := range []net.Conn{near, far} {
		c.SetDeadline(time.Now().Add(limit))
		if err := r.within(r.timeout/2, fmt.Sprintf("Write with a deadline of %v, to a peer that does not read,", limit), func() error {
			b := make([]byte, 1<<20)
			for range 64 { // more than any buffer holds
				if _, err := c.Write(b); err != nil {
					break
				}
			}
			return nil
		}); err != nil {
			return err
		}
	}
	return nil
}

func (r *transportRun) closing() error {
	near, far, err := r.newStream()
	if err != nil {
		return err
	}
	defer far.Close()
	var reads []<-chan error
	for _, c := range []net.Conn{near, far} {
		reads = append(reads, r.async(func() error { c.Read(make([]byte, 1)); return nil }))
	}
	time.Sleep(mostDelay / 10)
	near.Close()
	for i, read := range reads {
		select {
		case err := <-read:
			if err != nil {
				return err
			}
		case <-time.After(r.timeout / 2):
			return fmt.Errorf("Read at the %s did not return within %v after Close", []string{"end that was closed", "other end"}[i], r.timeout/2)
		}
	}
	return nil
}

func (r *transportRun) dialTimeout() error {
	a, b, err := r.pair()
	if err != nil {
		return err
	}
	for _, state := range []string{"does not accept", "is gone"} {
		if state == "is gone" {
			if err := r.shut(b); err != nil {
				return err
			}
		}
		if err := r.within(r.timeout/2, "dialing with a timeout of 50 ms a peer that "+state, func() error {
			// The dial may succeed, because the kernel accepts connections even if the transport
			// does not.
			if c, err := a.dial(b, mostDelay/5); err == nil {
				c.Close()
			}
			return nil
		}); err != nil {
			return err
		}
	}
	return nil
}

func (r *transportRun) shutdown() error {
	a, b, err := r.pair()
	if err != nil {
		return err
	}
	if _, err := r.deliver(b, a, payload(100)); err != nil {
		return err
	}
	early := make([]byte, 100)
	afterwards := payload(100)
	var enough, isDown atomic.Bool
	defer enough.Store(true)
	var writing []<-chan error
	for _, from := range []*peer{a, b} {
		to := map[*peer]*peer{a: b, b: a}[from]
		writing = append(writing, r.async(func() error {
			for !enough.Load() {
				msg := early
				if isDown.Load() {
					msg = afterwards
				}
				from.write(to, bytes.Clone(msg))
				time.Sleep(time.Millisecond)
			}
			return nil
		}))
	}
	r.drainUntil(b, r.async(func() error { time.Sleep(mostDelay / 5); return nil }))
	if err := r.shut(a); err != nil {
		return err
	}
	isDown.Store(true)
	// Look only for a packet that was written after Shutdown. Earlier packets may still be queued
	// in the channel or inside the transport.
	late := a.receives(afterwards, mostDelay)
	enough.Store(true)
	for _, w := range writing {
		if err := r.drainUntil(b, w); err != nil {
			return fmt.Errorf("writing while a transport is shut down: %w", err)
		}
	}
	if err := r.within(r.timeout, "writing after Shutdown", func() error { a.write(b, []byte("x")); return nil }); err != nil {
		return err
	}
	if late {
		return errors.New("a packet arrived after Shutdown had returned")
	}
	return nil
}

// receives reports whether the packet b arrives within the limit. It drops all other packets.
func (p *peer) receives(b []byte, limit time.Duration) bool {
	for timeout := time.After(limit); ; {
		select {
		case got := <-p.PacketCh():
			if got == nil {
				return false
			}
			if bytes.Equal(got.Buf, b) {
				return true
			}
		case <-timeout:
			return false
		}
	}
}

// timeToAgree returns how long the members of a cluster may take to see each other.
func (r *transportRun) timeToAgree() time.Duration { return 3 * r.timeout }

func (r *transportRun) cluster() error {
	messages := make(chan string, 100)
	var members []*memberlist.Memberlist
	for i := range 3 {
		name := string(rune('a' + i))
		c := memberlist.DefaultLANConfig()
		c.Name = name
		c.Transport = r.create(r.t, name)
		c.ProbeInterval, c.ProbeTimeout = 500*time.Millisecond, mostDelay
		c.Delegate = receiver{messages: messages}
		c.Logger = log.New(r.t.Output(), name+" ", log.Lmicroseconds)
		m, err := memberlist.Create(c)
		if err != nil {
			return fmt.Errorf("the Create of a member: %w", err)
		}
		defer m.Shutdown()
		members = append(members, m)
		if i > 0 {
			if _, err := m.Join([]string{"a/" + members[0].LocalNode().Address()}); err != nil {
				return fmt.Errorf("the Join of a member: %w", err)
			}
		}
	}
	// all waits until each of the first n members sees n members.
	all := func(n int) error {
		for end := time.Now().Add(r.timeToAgree()); ; time.Sleep(10 * time.Millisecond) {
			agree := true
			for _, m := range members[:n] {
				agree = agree && m.NumMembers() == n
			}
			if agree {
				return nil
			}
			if time.Now().After(end) {
				return fmt.Errorf("after %v %d members do not see each other and nobody else", r.timeToAgree(), n)
			}
		}
	}
	if err := all(3); err != nil {
		return err
	}
	for _, n := range members[0].Members() {
		if n.Name == "a" {
			continue
		}
		if err := members[0].SendReliable(n, []byte("hello "+n.Name)); err != nil {
			return fmt.Errorf("SendReliable: %w", err)
		}
		select {
		case <-messages:
		case <-time.After(r.timeout):
			return fmt.Errorf("a message from a to %s did not arrive within %v", n.Name, r.timeout)
		}
	}
	members[2].Shutdown()
	return all(2)
}

// receiver is a Delegate that only receives messages.
type receiver struct {
	memberlist.NopDelegate
	messages chan<- string
}

func (r receiver) NotifyMsg(b []byte) {
	select {
	case r.messages <- string(b):
	default:
	}
}
