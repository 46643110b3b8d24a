package swim

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/sketch"
	"github.com/swimguard/memberlist/internal/wire"
)

// A comparison is a push/pull that carries only the members in which two views differ. Its cost does not
// depend on the size of the cluster. Each message is a push/pull message with a wire.Sync in its header:
//
//	dialer                                   listener
//	hello: hash of my view ────────────────►
//	                       ◄──────────────── equal                      the end
//	                       ◄──────────────── symbols of my view
//	more, at most twice ───────────────────►
//	                       ◄──────────────── symbols, again from the first
//	give: my states of differing members ──►
//	                       ◄──────────────── last: my states of them    the end
//
// Both sides merge these states as they would merge a whole table. If the symbols do not tell the
// difference, the dialer closes the stream and exchanges whole tables on another one. If equal asks for the
// dialer's user state, a give and a last without states follow it.
//
// To v0.7.0 a hello is a push/pull without states. It answers with its table.

// Comparison is one side of that conversation. The listener begins with the zero value, and the dialer with Hello.
type Comparison struct {
	Ended       Ending
	Differences int // how many members differ; only known when Ended is Settled

	said     wire.SyncKind // the last message of this side
	share    int           // how many symbols the listener sends at most: see symbolShare
	symbols  int           // how many it has sent
	latest   int           // how many in its last answer
	mores    int           // how many messages of the kind more there have been
	elements int           // of the difference; a member with two different records has two
}

// Ending says how a Comparison has ended.
type Ending uint8

const (
	Unfinished   Ending = iota // it goes on, or the stream has failed
	Settled                    // both sides have all states that differ
	TooDifferent               // whole tables must be exchanged
	WholeTable                 // the listener does not compare, and has sent its table
)

// Turn is what one side sends next. If Sync.Kind is zero, it sends nothing.
type Turn struct {
	Sync    wire.Sync
	Entries []Entry
	Cluster ClusterIDs
}

const (
	// The first answer has twice as many symbols as the last difference had elements, within these bounds.
	fewestSymbols   = 16
	maxFirstSymbols = 100

	maxMores = 2

	// maxShownRecords is how many records settleDifference sends in a second. The other node chooses their bytes.
	maxShownRecords = 4
	shownPause      = time.Second / maxShownRecords
)

// symbolShare returns how many symbols a listener sends on one stream at most, if its view has that many members.
// The dialer may ask for one rank for each symbol. Symbols and states together are no longer than the listener's
// table, compressed or not.
func symbolShare(members uint32) int { return int(max(fewestSymbols, min(members, maxMembers)/2)) }

func (c *Core) viewSize() uint32 { return uint32(c.table.live()) }

// Hello begins the dialer's side.
func (c *Core) Hello(x *Comparison) Turn {
	*x = Comparison{said: wire.SyncHello}
	ask := min(max(2*c.rounds.differed, fewestSymbols), maxFirstSymbols)
	return Turn{Sync: wire.Sync{Kind: wire.SyncHello, Members: c.viewSize(), View: c.fingerprint(), Ask: uint16(ask)}, Cluster: c.cluster}
}

// AnsweredWithTable ends the dialer's side, because the listener has answered the hello with a table of that many
// entries. The listener has learned nothing then. If it lacks many members, it may have restarted, and needs this node's table now.
func (c *Core) AnsweredWithTable(x *Comparison, entries int) {
	x.Ended = WholeTable
	if entries < c.table.live()-c.table.live()/8 {
		x.Ended = TooDifferent
	}
}

// Respond handles a message of the other side, and returns the next turn of this one. cluster is
// from the header of the message. Respond overwrites in.Symbols. The caller merges the states
// of a give or a last afterwards, with Origin.Partial. The only error is wire.ErrSync.
func (c *Core) Respond(x *Comparison, in *wire.Sync, cluster []byte) (out Turn, err error) {
	switch said := x.said; {
	case x.Ended != Unfinished && !(said == wire.SyncEqual && in.Kind == wire.SyncGive):
		return out, wire.ErrSync
	case said == 0 && in.Kind == wire.SyncHello:
		out = c.answerHello(x, in, cluster)
	case said == wire.SyncHello && in.Kind == wire.SyncEqual:
		c.MergeClusterIDs(cluster, c.table.len())
		if in.User {
			out.Sync.Kind = wire.SyncGive
		} else {
			x.Ended = Settled
		}
	case (said == wire.SyncHello || said == wire.SyncMore) && in.Kind == wire.SyncSymbols:
		if c.cluster.intersects(receivedIDs(cluster)) {
			c.MergeClusterIDs(cluster, c.table.len())
		}
		out = c.findDifference(x, in)
	case said == wire.SyncSymbols && in.Kind == wire.SyncMore:
		ask := int(in.Ask)
		if x.mores++; x.mores > maxMores || ask == 0 || ask > wire.MaxSymbols || x.symbols+ask > x.share {
			return out, wire.ErrSync
		}
		out = c.symbolsTurn(x, ask)
	case (said == wire.SyncSymbols || said == wire.SyncEqual) && in.Kind == wire.SyncGive && len(in.Ranks) <= x.latest:
		x.Ended, x.Differences = Settled, len(in.Ranks)
		out = Turn{Sync: wire.Sync{Kind: wire.SyncLast}, Entries: c.entriesAt(in.Ranks)}
	case said == wire.SyncGive && in.Kind == wire.SyncLast:
		x.Ended = Settled
	default:
		return out, wire.ErrSync
	}
	x.said = out.Sync.Kind
	return out, nil
}

// answerHello returns equal or symbols. It sends no symbols if the sizes of the views differ too much. Nor does
// it if the dialer may belong to another cluster, because only whole tables can tell: see MayMerge.
func (c *Core) answerHello(x *Comparison, in *wire.Sync, cluster []byte) (out Turn) {
	ids, size := receivedIDs(cluster), c.viewSize()
	x.share = symbolShare(size)
	switch {
	case in.Members == size && in.View == c.fingerprint():
		x.Ended, out.Sync.Kind = Settled, wire.SyncEqual
	case len(ids) > 0 && len(c.cluster) > 0 && !c.cluster.intersects(ids),
		max(in.Members, size)-min(in.Members, size) > uint32(x.share/2), in.Ask == 0:
		x.Ended = TooDifferent
		return Turn{Sync: wire.Sync{Kind: wire.SyncSymbols, Members: size}}
	default:
		out = c.symbolsTurn(x, min(int(in.Ask), maxFirstSymbols, x.share))
	}
	if len(ids) > 0 && len(c.cluster) > 0 && !slices.Equal(ids.present(), c.cluster.present()) {
		out.Cluster = c.cluster
		c.MergeClusterIDs(cluster, c.table.len())
	}
	return out
}

// symbolsTurn sends the first n symbols. It repeats those of an earlier answer, because the view may have changed since.
func (c *Core) symbolsTurn(x *Comparison, n int) Turn {
	x.symbols, x.latest = x.symbols+n, n
	return Turn{Sync: wire.Sync{Kind: wire.SyncSymbols, Members: c.viewSize(), Symbols: slices.Clone(c.table.symbols(n))}}
}

// findDifference handles the listener's symbols.
func (c *Core) findDifference(x *Comparison, in *wire.Sync) (out Turn) {
	if x.said == wire.SyncHello {
		x.share = symbolShare(in.Members)
	}
	difference := in.Symbols
	x.symbols += len(difference)
	difference.Subtract(c.table.symbols(len(difference)))
	about := difference.Estimate()
	if elements, ok := difference.Decode(); ok {
		ranks := make([]uint32, len(elements))
		for i, e := range elements {
			ranks[i] = uint32(e >> 32)
		}
		slices.Sort(ranks)
		ranks = slices.Compact(ranks)
		x.Differences, x.elements = len(ranks), len(elements)
		return Turn{Sync: wire.Sync{Kind: wire.SyncGive, Ranks: ranks}, Entries: c.entriesAt(ranks)}
	}
	ask := min(max(sketch.Needed(about), 2*len(difference)), x.share-x.symbols, wire.MaxSymbols)
	if x.mores++; x.mores > maxMores || len(difference) == 0 || ask <= max(len(difference), about+about/4) {
		x.Ended = TooDifferent
		return out
	}
	return Turn{Sync: wire.Sync{Kind: wire.SyncMore, Ask: uint16(ask)}}
}

// entriesAt returns the members whose member.rank is in ranks. It returns a grave as a dead member.
func (c *Core) entriesAt(ranks []uint32) (entries []Entry) {
	for _, rank := range ranks {
		for m := range c.table.withRank(rank) {
			entries = append(entries, Entry{m.node, m.incarnation})
		}
		if g, ok := c.graves[rank]; ok && c.table.named(g.name) == nil {
			entries = append(entries, Entry{&Record{Node: Node{Name: g.name, State: Dead}}, g.incarnation})
		}
	}
	return entries
}

// Partial returns the origin of states that a Comparison has brought.
func (o Origin) Partial() Origin {
	o.partial = true
	return o
}

// settleDifference handles an alive state from a comparison before it is merged, in the two cases in which
// the views would stay different. It returns false if the state must not be merged.
func (c *Core) settleDifference(now time.Time, r *wire.NodeState) bool {
	m := c.table.find(r.Name)
	if m == nil {
		return !c.isBuried(r.Name, r.Incarnation)
	}
	// After a restart, a member can have two records with the same incarnation. This node sends the member
	// the other node's record, and the other node does the reverse. The member refutes the one that is wrong.
	if n := m.node; m != c.self && n.State == Alive && r.Incarnation == m.incarnation && len(r.Meta) <= MaxMeta &&
		addrPort(r.Addr, c.portOf(r.Port)) == m.node.addr() &&
		(!slices.Equal(r.Meta, n.Meta) || !slices.Equal(r.Vsn[:versionsLen], n.vsn())) &&
		c.heard(now, m) && c.recordsShown.Take(now, shownPause, (maxShownRecords-1)*shownPause) {
		a := r.Alive()
		a.Vsn = a.Vsn[:versionsLen]
		c.sendTo(m, a.Append(c.fx.buf))
	}
	return true
}
