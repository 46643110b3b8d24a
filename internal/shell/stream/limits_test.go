package stream

import (
	"net"
	"testing"
)

// H50: one host cannot use up maxStreams.
func TestStreamsOfOneSourceAreBounded(t *testing.T) {
	var s streamCount
	at := func(ip string) net.Conn { return &addrConn{addr: &net.TCPAddr{IP: net.ParseIP(ip), Port: 1}} }
	for range maxStreamsPerSource {
		if !s.enter(sourceOf(at("192.0.2.1"))) {
			t.Fatal("refused too early")
		}
	}
	if s.enter(sourceOf(at("192.0.2.1"))) || s.enter(sourceOf(at("::ffff:192.0.2.1"))) {
		t.Error("one too many")
	}
	if !s.enter(sourceOf(at("192.0.2.2"))) {
		t.Error("another source was refused")
	}
	s.leave(sourceOf(at("192.0.2.1")))
	if !s.enter(sourceOf(at("192.0.2.1"))) {
		t.Error("a stream that ended still counts")
	}
	if sourceOf(at("2001:db8::1")) != sourceOf(at("2001:db8::2")) || sourceOf(at("2001:db8::1")) == sourceOf(at("2001:db8:0:1::1")) {
		t.Error("a source of IPv6 is not a /64")
	}
	if sourceOf(&addrConn{}) != sourceOf(&addrConn{addr: &net.UnixAddr{}}) {
		t.Error("sources without addresses differ")
	}
	for range maxStreamsPerSource {
		s.leave(sourceOf(at("192.0.2.1")))
	}
	s.leave(sourceOf(at("192.0.2.2")))
	if len(s.bySource) != 0 {
		t.Errorf("%d sources are remembered", len(s.bySource))
	}
}

type addrConn struct {
	net.Conn
	addr net.Addr
}

func (c *addrConn) RemoteAddr() net.Addr { return c.addr }
