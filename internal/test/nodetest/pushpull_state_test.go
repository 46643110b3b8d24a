package nodetest_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/shell/pushpull"
	"github.com/swimguard/memberlist/internal/shell/stream"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/wire"
)

func TestGoldenPushPullsAreReadWhateverTheSegments(t *testing.T) {
	type vector struct {
		Name, Hex, Note string
		Fields          struct {
			Header struct{ Join, Nodes, UserStateLen any }
			Nodes  []struct{ Name string }
			Layers []struct{ Label string }
			Type   int
		}
	}
	key := regexp.MustCompile(`key_hex ([0-9a-f]+)`)
	read := 0
	for _, v := range nodetest.ReadVectors[vector](t, "streams.json") {
		if v.Fields.Type != int(wire.TypePushPull) || !strings.HasPrefix(v.Name, "pushpull_") {
			continue
		}
		b := nodetest.Unhex(t, v.Hex)
		for _, step := range []int{1, 7, 1 << 20} {
			c, _ := nodetest.TapConfig("a")
			if match := key.FindStringSubmatch(v.Note); match != nil {
				c.Keyring = nodetest.NewRing(t, nodetest.Unhex(t, match[1]))
			}
			if strings.Contains(v.Name, "label") {
				c.Label = "blue"
			}
			m := nodetest.Start(t, c)
			s, err := readPushPull(m, bytes.Clone(b), step, strings.HasSuffix(v.Name, "_reply"))
			if err != nil {
				t.Fatalf("%s: %v", v.Name, err)
			}
			var names, want []string
			for _, n := range exchangerOf(m).AsNodes(s) {
				names = append(names, n.Name)
			}
			for _, n := range v.Fields.Nodes {
				want = append(want, n.Name)
			}
			if !slices.Equal(names, want) || any(float64(len(s.UserState()))) != v.Fields.Header.UserStateLen || any(s.Join) != v.Fields.Header.Join {
				t.Errorf("%s: nodes %q, want %q; user state of %d bytes; join %v", v.Name, names, want, len(s.UserState()), s.Join)
			}
			read++
		}
	}
	if read < 100 {
		t.Errorf("only %d frames", read)
	}
}

// readPushPull lets m read a push/pull that arrives in segments of step bytes. A request must have the label of m.
func readPushPull(m *memberlist.Memberlist, in []byte, step int, isAnswer bool) (remote *pushpull.Remote, err error) {
	streams := nodetest.PartOf[stream.Streams](m)
	near, far := net.Pipe()
	defer near.Close()
	conn := &nodetest.InputConn{Conn: far, In: in, Step: step}
	if isAnswer {
		c := streams.NewConn(conn, true)
		defer c.Release()
		if kind, err := c.ReadType(); err != nil || kind != wire.TypePushPull {
			return nil, fmt.Errorf("type %d, %v", kind, err)
		}
		return pushpull.ReadState(c)
	}
	err = errors.New("the label or the type was refused")
	opened := make(chan net.Conn)
	go streams.Serve(opened, func(c *stream.Conn) (func(), error) { // ends with m
		remote, err = pushpull.ReadState(c)
		return nil, nil
	})
	opened <- conn
	io.Copy(io.Discard, near) // until m has closed the stream
	return remote, err
}
