package client

import (
	"errors"
	"net"
	"testing"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"
)

// test/compat/serfsuites tests this client against the real agent. These tests add the rare cases.

// A script has the replies to each command. A string stands for a header with that error text,
// and nil ends the connection. Other commands get a header without an error.
type script map[string][]any

func (s script) serve(l net.Listener) {
	conn, err := l.Accept()
	if err != nil {
		return
	}
	defer conn.Close()
	format := &codec.MsgpackHandle{WriteExt: true}
	in, out := codec.NewDecoder(conn, format), codec.NewEncoder(conn, format)
	for got := (fields{}); in.Decode(&got) == nil; clear(got) {
		command, isHeader := got["Command"].(string)
		replies, scripted := s[command]
		if isHeader && !scripted {
			replies = []any{""}
		}
		for _, reply := range replies {
			if text, ok := reply.(string); ok {
				reply = fields{"Seq": got["Seq"], "Error": text}
			}
			if reply == nil || out.Encode(reply) != nil {
				return
			}
		}
	}
}

func (s script) listen(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go s.serve(l)
	return l.Addr().String()
}

func (s script) connect(t *testing.T) *RPCClient {
	c, err := NewRPCClient(s.listen(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

func TestAnErrorMayComeWithOrWithoutABody(t *testing.T) {
	c := script{"members": {"no"}, "use-key": {"no", fields{"Messages": fields{"a": "why"}}}}.connect(t)
	if _, err := c.Members(); err == nil || err.Error() != "no" {
		t.Errorf("Members: %v", err)
	}
	if messages, err := c.UseKey("k"); err == nil || messages["a"] != "why" {
		t.Errorf("UseKey: %v, %v", messages, err)
	}
}

func TestAFullChannelDelaysNoReply(t *testing.T) {
	c := script{"monitor": {"", "", fields{"Log": "1"}, "", fields{"Log": "2"}}}.connect(t)
	lines := make(chan string, 1)
	handle, err := c.Monitor("INFO", lines)
	if err := errors.Join(err, c.Leave(), c.Stop(handle)); err != nil {
		t.Fatal(err)
	}
	if got := <-lines + <-lines; got != "1" {
		t.Errorf("got %q, want only the first line", got)
	}
}

func TestALostConnectionEndsCallsAndStreams(t *testing.T) {
	c := script{"members": {"", nil}}.connect(t)
	events := make(chan map[string]any)
	if _, err := c.Stream("*", events); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Members(); err != errClosed {
		t.Errorf("Members: %v", err)
	}
	if _, open := <-events; open || !c.IsClosed() || c.Leave() != errClosed {
		t.Error("the client is still open")
	}
}

func TestTheHandshakeHasATimeout(t *testing.T) {
	addr := script{"handshake": {}}.listen(t)
	if _, err := ClientFromConfig(&Config{Addr: addr, Timeout: 20 * time.Millisecond}); err == nil {
		t.Error("connected to an agent that is silent")
	}
}
