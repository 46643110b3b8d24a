// Package client controls a Serf agent through the agent's RPC port.
//
// The protocol is MessagePack over TCP. A request is a header with a command and a sequence
// number, and for most commands a body. A reply is a header with the same number and an error
// text, and for some commands a body. A stream is a request with many replies.
package client

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"
)

// DefaultTimeout is used if Config.Timeout is zero.
const DefaultTimeout = 10 * time.Second

var errClosed = errors.New("client closed")

// Config says how to reach an agent.
type Config struct {
	Addr    string // host and port
	AuthKey string // empty if the agent asks for none

	// Timeout limits dialing, the handshake and each write. It does not limit the wait for
	// other replies, because a join or a key change can take long. Close ends that wait.
	Timeout time.Duration

	// MsgpackUseNewTimeFormat has no effect, because no request holds a time.Time.
	MsgpackUseNewTimeFormat bool
}

// An RPCClient is one connection to an agent. Its methods may be called from any goroutine.
type RPCClient struct {
	conn    net.Conn
	timeout time.Duration
	format  codec.MsgpackHandle
	lastSeq atomic.Uint64 // no request has the number 0
	closed  chan struct{} // closed by readLoop when it ends

	mu       sync.Mutex
	requests map[uint64]*request // nil when the connection has ended
}

// A request waits for replies. Its functions run under RPCClient.mu and never wait.
type request struct {
	status chan string                   // gets the error text of the first reply
	handle func(body []byte) (more bool) // gets each body until it returns false
	end    func()                        // is called once, and handle is not called after it
}

// fields is a header or a body that is sent.
type fields map[string]any

// NewRPCClient connects to an agent that asks for no key.
func NewRPCClient(addr string) (*RPCClient, error) { return ClientFromConfig(&Config{Addr: addr}) }

// ClientFromConfig connects to an agent. The caller must close the client.
func ClientFromConfig(conf *Config) (*RPCClient, error) {
	timeout := cmp.Or(conf.Timeout, DefaultTimeout)
	conn, err := net.DialTimeout("tcp", conf.Addr, timeout)
	if err != nil {
		return nil, err
	}
	c := &RPCClient{conn: conn, timeout: timeout, closed: make(chan struct{}), requests: map[uint64]*request{}}
	c.format.WriteExt = true // keeps strings and bytes apart
	conn.SetReadDeadline(time.Now().Add(timeout))
	go c.readLoop() // ends with the connection; Close waits for it

	err = c.call("handshake", fields{"Version": 1}, nil)
	if err == nil && conf.AuthKey != "" {
		err = c.call("auth", fields{"AuthKey": conf.AuthKey}, nil)
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	conn.SetReadDeadline(time.Time{})
	return c, nil
}

// Close ends the connection. Calls that wait return an error, and the channels of all streams
// and queries are closed. Close may be called again, and always returns nil.
func (c *RPCClient) Close() error {
	c.conn.Close()
	<-c.closed
	return nil
}

// IsClosed reports whether either side has ended the connection.
func (c *RPCClient) IsClosed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.requests == nil
}

// call sends a request that has one reply. Unless result is nil, call decodes the reply's body
// into it, also if the agent reports an error.
func (c *RPCClient) call(command string, body fields, result any) error {
	reply := make(chan []byte, 1)
	seq, err := c.start(command, body, &request{
		handle: func(body []byte) bool { reply <- body; return false },
		end:    func() { close(reply) },
	})
	defer c.forget(seq)
	if result == nil {
		return err
	}
	if err != nil {
		// A body follows some errors (a member refused a key) and not others (no auth key). The
		// header does not say whether a body follows. So make one more round trip: any body
		// arrives before that reply. Stopping a stream that does not exist changes nothing.
		c.Stop(0)
		c.forget(seq)
	}
	raw, ok := <-reply
	if !ok {
		return cmp.Or(err, errClosed)
	}
	return cmp.Or(err, c.decode(raw, result))
}

// start sends a request and waits for the header of the first reply. The request gets bodies
// until it is forgotten, also after an error.
func (c *RPCClient) start(command string, body fields, r *request) (seq uint64, err error) {
	seq, r.status = c.lastSeq.Add(1), make(chan string, 1)
	c.mu.Lock()
	if c.requests == nil {
		r.end()
		c.mu.Unlock()
		return seq, errClosed
	}
	c.requests[seq] = r
	c.mu.Unlock()

	if err := c.write(fields{"Command": command, "Seq": seq}, body); err != nil {
		c.Close() // a part of the request may have been sent
		return seq, fmt.Errorf("send %s: %w", command, err)
	}
	switch text, ok := <-r.status; {
	case !ok:
		return seq, errClosed
	case text != "":
		return seq, errors.New(text) // not wrapped, because programs compare the text
	}
	return seq, nil
}

// write uses a single Write, so that the requests of several goroutines do not mix.
func (c *RPCClient) write(header, body fields) error {
	var buf bytes.Buffer
	encoder := codec.NewEncoder(&buf, &c.format)
	err := encoder.Encode(header)
	if err == nil && body != nil {
		err = encoder.Encode(body)
	}
	if err != nil {
		return err
	}
	c.conn.SetWriteDeadline(time.Now().Add(c.timeout))
	_, err = c.conn.Write(buf.Bytes())
	return err
}

func (c *RPCClient) decode(raw []byte, into any) error {
	return codec.NewDecoderBytes(raw, &c.format).Decode(into)
}

// readLoop hands replies to their requests. It recognizes a header by the field Seq, which no
// body has. So it can skip the replies to a stream that was stopped.
func (c *RPCClient) readLoop() {
	defer c.finish()
	decoder := codec.NewDecoder(bufio.NewReader(c.conn), &c.format)
	var seq uint64 // of the last header
	for {
		var raw codec.Raw
		var header struct {
			Seq   *uint64
			Error string
		}
		if decoder.Decode(&raw) != nil || c.decode(raw, &header) != nil {
			return
		}
		if header.Seq != nil {
			seq = *header.Seq
		}
		c.mu.Lock()
		switch r := c.requests[seq]; {
		case r == nil:
		case header.Seq != nil:
			offer(r.status, header.Error)
		case !r.handle(raw):
			c.forgetLocked(seq)
		}
		c.mu.Unlock()
	}
}

// finish ends the connection and all requests.
func (c *RPCClient) finish() {
	c.conn.Close()
	c.mu.Lock()
	defer c.mu.Unlock()
	for seq := range c.requests {
		c.forgetLocked(seq)
	}
	c.requests = nil
	close(c.closed)
}

// forget ends a request, unless it has ended already.
func (c *RPCClient) forget(seq uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.forgetLocked(seq)
}

func (c *RPCClient) forgetLocked(seq uint64) {
	if r := c.requests[seq]; r != nil {
		delete(c.requests, seq)
		close(r.status)
		r.end()
	}
}
