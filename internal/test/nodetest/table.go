package nodetest

import (
	"testing"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/shell/pushpull"
	"github.com/swimguard/memberlist/internal/shell/stream"
	"github.com/swimguard/memberlist/internal/wire"
)

// MergeTable makes m merge a table, without a stream and its encryption. asked says that m is the dialer of the push/pull.
func MergeTable(tb testing.TB, m *memberlist.Memberlist, asked, join bool, records ...wire.Alive) {
	tb.Helper()
	b := wire.PushPullHeader{Nodes: len(records), Join: join}.Append(nil)
	for _, a := range records {
		b = StateOf(a).Append(b)
	}
	c := PartOf[stream.Streams](m).NewConn(&InputConn{In: b[1:]}, false) // ReadState begins after the type byte
	defer c.Release()
	remote, err := pushpull.ReadState(c)
	if err != nil {
		tb.Fatal(err)
	}
	remote.Asked = asked
	PartOf[pushpull.Exchanger](m).Merge(remote)
}
