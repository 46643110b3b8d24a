package pushpull

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// The pieces of a message add up to the whole message, for small and large tables and user
// states.
func TestTableStateInPieces(t *testing.T) {
	for _, c := range []struct{ members, meta, user int }{
		{0, 0, 0}, {1, 0, 1}, {3, 512, 100}, {1000, 0, 0}, {1000, 100, 17}, {1000, 512, pieceSize}, {2, 0, 5 * pieceSize},
	} {
		local := tableState{user: bytes.Repeat([]byte{'u'}, c.user), join: c.members > 1}
		want := wire.PushPullHeader{Nodes: c.members, UserStateLen: c.user, Join: c.members > 1}.Append(nil)
		for i := range c.members {
			n := &swim.Node{Name: fmt.Sprint("member-", i), Addr: []byte{10, 0, 0, 1}, Port: uint16(i), Meta: make([]byte, c.meta), State: swim.State(i % 4), PMax: 5}
			r := swim.Entry{Node: &swim.Record{Node: *n}, Incarnation: uint32(i) << (i % 25)}
			local.records = append(local.records, r)
			want = r.Wire(new(swim.Versions)).Append(want)
		}
		want = append(want, local.user...)
		msg := local.message()
		for range 2 { // the pieces can be read more than once
			if got := msg.AppendTo(nil); !bytes.Equal(got, want) || len(got) != msg.Size {
				t.Errorf("%+v: %d bytes, size %d, expected %d", c, len(got), msg.Size, len(want))
			}
		}
		for piece := range msg.Pieces {
			if len(piece) > pieceSize+1<<10 && len(piece) != c.user {
				t.Errorf("%+v: a piece of %d bytes", c, len(piece))
			}
			break // as when a stream breaks
		}
	}
}
