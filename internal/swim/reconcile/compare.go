package reconcile

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/sketch"
	"github.com/swimguard/memberlist/internal/swim"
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
	Ended       swim.Ending
	Differences int // how many members differ; only known when Ended is Settled

	said     wire.SyncKind // the last message of this side
	share    int           // how many symbols the listener sends at most: see symbolShare
	symbols  int           // how many it has sent
	latest   int           // how many in its last answer
	mores    int           // how many messages of the kind more there have been
	elements int           // of the difference; a member with two different records has two
}

const (
	// The first answer has twice as many symbols as the last difference had elements, within these bounds.
	fewestSymbols   = 16
	maxFirstSymbols = 100

	maxMores = 2
)

// symbolShare returns how many symbols a listener sends on one stream at most, if its view has that many members.
// The dialer may ask for one rank for each symbol. Symbols and states together are no longer than the listener's
// table, compressed or not.
func symbolShare(members uint32) int { return int(max(fewestSymbols, min(members, swim.MaxMembers)/2)) }

func (r *Reconciler) viewSize() uint32 { return uint32(r.table.Live()) }

// Hello begins the dialer's side.
func (r *Reconciler) Hello(x *Comparison) swim.Turn {
	*x = Comparison{said: wire.SyncHello}
	ask := min(max(2*r.rounds.differed, fewestSymbols), maxFirstSymbols)
	return swim.Turn{Sync: wire.Sync{Kind: wire.SyncHello, Members: r.viewSize(), View: r.table.Fingerprint(), Ask: uint16(ask)}, Cluster: r.cluster}
}

// AnsweredWithTable ends the dialer's side, because the listener has answered the hello with a table of that many
// entries. The listener has learned nothing then. If it lacks many members, it may have restarted, and needs this node's table now.
func (r *Reconciler) AnsweredWithTable(x *Comparison, entries int) {
	x.Ended = swim.WholeTable
	if entries < r.table.Live()-r.table.Live()/8 {
		x.Ended = swim.TooDifferent
	}
}

// Respond handles a message of the other side, and returns the next turn of this one. cluster is
// from the header of the message. Respond overwrites in.Symbols. The caller merges the states
// of a give or a last afterwards, with Origin.Partial. The only error is wire.ErrSync.
func (r *Reconciler) Respond(x *Comparison, in *wire.Sync, cluster []byte) (out swim.Turn, err error) {
	switch said := x.said; {
	case x.Ended != swim.Unfinished && !(said == wire.SyncEqual && in.Kind == wire.SyncGive):
		return out, wire.ErrSync
	case said == 0 && in.Kind == wire.SyncHello:
		out = r.answerHello(x, in, cluster)
	case said == wire.SyncHello && in.Kind == wire.SyncEqual:
		r.MergeClusterIDs(cluster, r.table.Len())
		if in.User {
			out.Sync.Kind = wire.SyncGive
		} else {
			x.Ended = swim.Settled
		}
	case (said == wire.SyncHello || said == wire.SyncMore) && in.Kind == wire.SyncSymbols:
		if r.cluster.Intersects(swim.ReceivedIDs(cluster)) {
			r.MergeClusterIDs(cluster, r.table.Len())
		}
		out = r.findDifference(x, in)
	case said == wire.SyncSymbols && in.Kind == wire.SyncMore:
		ask := int(in.Ask)
		x.mores++
		if x.mores > maxMores || ask == 0 || ask > wire.MaxSymbols || x.symbols+ask > x.share {
			return out, wire.ErrSync
		}
		out = r.symbolsTurn(x, ask)
	case (said == wire.SyncSymbols || said == wire.SyncEqual) && in.Kind == wire.SyncGive && len(in.Ranks) <= x.latest:
		x.Ended, x.Differences = swim.Settled, len(in.Ranks)
		out = swim.Turn{Sync: wire.Sync{Kind: wire.SyncLast}, Entries: r.entriesAt(in.Ranks)}
	case said == wire.SyncGive && in.Kind == wire.SyncLast:
		x.Ended = swim.Settled
	default:
		return out, wire.ErrSync
	}
	x.said = out.Sync.Kind
	return out, nil
}

// answerHello returns equal or symbols. It sends no symbols if the sizes of the views differ too much. Nor does
// it if the dialer may belong to another cluster, because only whole tables can tell: see Core.MayMerge.
func (r *Reconciler) answerHello(x *Comparison, in *wire.Sync, cluster []byte) (out swim.Turn) {
	ids, size := swim.ReceivedIDs(cluster), r.viewSize()
	x.share = symbolShare(size)
	switch {
	case in.Members == size && in.View == r.table.Fingerprint():
		x.Ended, out.Sync.Kind = swim.Settled, wire.SyncEqual
	case len(ids) > 0 && len(r.cluster) > 0 && !r.cluster.Intersects(ids),
		max(in.Members, size)-min(in.Members, size) > uint32(x.share/2), in.Ask == 0:
		x.Ended = swim.TooDifferent
		return swim.Turn{Sync: wire.Sync{Kind: wire.SyncSymbols, Members: size}}
	default:
		out = r.symbolsTurn(x, min(int(in.Ask), maxFirstSymbols, x.share))
	}
	if len(ids) > 0 && len(r.cluster) > 0 && !slices.Equal(ids.Present(), r.cluster.Present()) {
		out.Cluster = r.cluster
		r.MergeClusterIDs(cluster, r.table.Len())
	}
	return out
}

// symbolsTurn sends the first n symbols. It repeats those of an earlier answer, because the view may have changed since.
func (r *Reconciler) symbolsTurn(x *Comparison, n int) swim.Turn {
	x.symbols, x.latest = x.symbols+n, n
	return swim.Turn{Sync: wire.Sync{Kind: wire.SyncSymbols, Members: r.viewSize(), Symbols: slices.Clone(r.table.Symbols(n))}}
}

// findDifference handles the listener's symbols.
func (r *Reconciler) findDifference(x *Comparison, in *wire.Sync) (out swim.Turn) {
	if x.said == wire.SyncHello {
		x.share = symbolShare(in.Members)
	}
	difference := in.Symbols
	x.symbols += len(difference)
	difference.Subtract(r.table.Symbols(len(difference)))
	about := difference.Estimate()
	if elements, ok := difference.Decode(); ok {
		ranks := make([]uint32, len(elements))
		for i, e := range elements {
			ranks[i] = uint32(e >> 32)
		}
		slices.Sort(ranks)
		ranks = slices.Compact(ranks)
		x.Differences, x.elements = len(ranks), len(elements)
		return swim.Turn{Sync: wire.Sync{Kind: wire.SyncGive, Ranks: ranks}, Entries: r.entriesAt(ranks)}
	}
	ask := min(max(sketch.Needed(about), 2*len(difference)), x.share-x.symbols, wire.MaxSymbols)
	x.mores++
	if x.mores > maxMores || len(difference) == 0 || ask <= max(len(difference), about+about/4) {
		x.Ended = swim.TooDifferent
		return out
	}
	return swim.Turn{Sync: wire.Sync{Kind: wire.SyncMore, Ask: uint16(ask)}}
}

// entriesAt returns the members whose rank is in ranks. It returns a tombstone as a dead member.
func (r *Reconciler) entriesAt(ranks []uint32) (entries []swim.Entry) {
	for _, rank := range ranks {
		for m := range r.table.WithRank(rank) {
			entries = append(entries, m.Entry())
		}
		if g, ok := r.tombstones[rank]; ok && r.table.Named(g.name) == nil {
			entries = append(entries, swim.Entry{Node: &swim.Record{Node: swim.Node{Name: g.name, State: swim.Dead}}, Incarnation: g.incarnation})
		}
	}
	return entries
}

// MaxShownRecords is how many records MayShowRecord allows in a second. The other node chooses their bytes.
const (
	MaxShownRecords = 4
	shownPause      = time.Second / MaxShownRecords
)

// MayShowRecord reports whether a member may be sent another node's record of it, and counts that.
func (r *Reconciler) MayShowRecord(now time.Time) bool {
	return r.recordsShown.Take(now, shownPause, (MaxShownRecords-1)*shownPause)
}
