package memberlist

import (
	"bufio"
	"errors"
	"io"
	"net"

	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/shell/envelope"
	"github.com/swimguard/memberlist/internal/wire"
)

// AddLabelHeaderToPacket returns a new slice that holds the header for label
// and then buf. With an empty label it returns buf itself. It fails when label
// is longer than LabelMaxSize bytes.
func AddLabelHeaderToPacket(buf []byte, label string) ([]byte, error) {
	if label == "" {
		return buf, nil
	}
	labelled := make([]byte, 0, wire.LabelHeaderLen+len(label)+len(buf))
	labelled, err := wire.AppendLabel(labelled, label)
	if err != nil {
		return nil, err
	}
	return append(labelled, buf...), nil
}

// RemoveLabelHeaderFromPacket returns the label of a packet and what follows its label
// header, which is a part of buf. If there is no header, or buf is empty, it returns buf
// and an empty label. It fails when the header is cut off or says that the label is
// empty.
func RemoveLabelHeaderFromPacket(buf []byte) (newBuf []byte, label string, err error) {
	cut, rest, err := wire.CutLabel(buf)
	if err != nil {
		return nil, "", reason.AsMalformed(err)
	}
	return rest, string(cut), nil
}

// AddLabelHeaderToStream writes the header for label to conn, in one Write, which may
// block. With an empty label it does nothing. It fails when label is longer than
// LabelMaxSize bytes, before writing, or with the error of conn. It never closes conn.
func AddLabelHeaderToStream(conn net.Conn, label string) error {
	if label == "" {
		return nil
	}
	header, err := wire.AppendLabel(nil, label)
	if err != nil {
		return err
	}
	_, err = conn.Write(header)
	return err
}

// RemoveLabelHeaderFromStream reads the label header, if there is one, from the beginning
// of a TCP connection. It returns the label, which is empty without a header, and a connection
// that the caller must use instead of conn: it first delivers what was read beyond the
// header. The function blocks until it has read the header, or one byte that shows that
// there is none. A deadline of conn ends the wait.
//
// A connection that ends before its first byte has no label and is no error. If the header is
// cut off, says that the label is empty, or cannot be read, the returned connection is
// nil and the caller must still close conn.
func RemoveLabelHeaderFromStream(conn net.Conn) (net.Conn, string, error) {
	// The largest header fits into the reader's buffer of 4096 bytes.
	r := bufio.NewReader(conn)
	label, size, err := envelope.PeekLabel(func(n int) ([]byte, error) {
		b, err := r.Peek(n)
		if err == io.EOF && n > 1 {
			err = reason.AsMalformed(errLabelStreamTruncated)
		}
		return b, err
	})
	if err == io.EOF {
		return conn, "", nil
	}
	if err != nil {
		return nil, "", err
	}
	r.Discard(size) // cannot fail: these bytes are in the buffer
	return &peekedConn{conn, r}, label, nil
}

// peekedConn is a connection that reads through r, because r has already buffered some of its
// bytes.
type peekedConn struct {
	net.Conn
	r *bufio.Reader
}

func (c *peekedConn) Read(b []byte) (int, error) { return c.r.Read(b) }

var errLabelStreamTruncated = errors.New("cannot decode label; stream has been truncated")
