package serfrpc

import (
	"bufio"
	"errors"
	"io"
	"net"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"
)

// maxReply limits the size of a reply, in bytes. In a member list, a member with the largest
// possible tags takes about 700 bytes.
const maxReply = 64 << 20

// Conn is a client's connection to an agent, ours or Serf's. Only one goroutine may use it, but any
// goroutine may call Close.
type Conn struct {
	conn net.Conn
	in   *bufio.Reader
	seq  uint64 // sequence number of the last request
}

type replyHeader struct {
	Seq   uint64
	Error string
}

// Dial connects to an agent, and sends key unless it is empty.
func Dial(addr, key string) (*Conn, error) {
	conn, err := net.DialTimeout("tcp", addr, ioTimeout)
	if err != nil {
		return nil, err
	}
	return greet(conn, key)
}

func greet(conn net.Conn, key string) (*Conn, error) {
	c := &Conn{conn: conn, in: bufio.NewReader(conn)}
	conn.SetDeadline(time.Now().Add(ioTimeout))
	err := c.Call("handshake", fields{"Version": 1}, nil)
	if err == nil && key != "" {
		err = c.Call("auth", fields{"AuthKey": key}, nil)
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	conn.SetDeadline(time.Time{}) // a join or a change of keys can take long
	return c, nil
}

// Close closes the connection, which also interrupts a waiting Call or Next.
func (c *Conn) Close() { c.conn.Close() }

// Call sends a request, and waits for its first reply. body is nil if the command has no body, and
// result is nil if the reply has none. result is filled even if the command has failed. Stream
// records that arrive before the reply are dropped.
func (c *Conn) Call(command string, body map[string]any, result any) error {
	c.seq++
	var request []byte
	codec.NewEncoderBytes(&request, format).MustEncode(fields{"Command": command, "Seq": c.seq})
	if body != nil {
		var encoded []byte
		if err := codec.NewEncoderBytes(&encoded, format).Encode(body); err != nil {
			return err
		}
		request = append(request, encoded...)
	}
	if _, err := c.conn.Write(request); err != nil {
		return err
	}
	var header replyHeader
	err := c.read(&header)
	for err == nil && header.Seq != c.seq {
		err = c.read(new(struct{}))
		if err == nil {
			err = c.read(&header)
		}
	}
	// After errNoKey the command has not run, so the reply has no body.
	if err == nil && result != nil && refusal(header.Error) != errNoKey {
		err = c.read(result)
	}
	if header.Error != "" {
		return errors.New(header.Error)
	}
	return err
}

// Next waits for the next record of any stream that Call has started.
func (c *Conn) Next(record any) error {
	if err := c.read(new(replyHeader)); err != nil {
		return err
	}
	return c.read(record)
}

func (c *Conn) read(into any) error {
	err := decode(c.in, maxReply, into)
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		return errors.New("the agent has closed the connection")
	}
	return err
}
