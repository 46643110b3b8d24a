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

// DeltaSync is one side of that conversation. The listener begins with the zero value, and the dialer with Hello.
type DeltaSync struct {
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

	// A listener lacks many members if its table is shorter by over one in lackingShare.
	lackingShare = 8
)

// symbolShare returns how many symbols a listener sends on one stream at most, if its view has that many members.
// The dialer may ask for one rank for each symbol. Symbols and states together are no longer than the listener's
// table, compressed or not.
func symbolShare(members uint32) int { return int(max(fewestSymbols, min(members, swim.MaxMembers)/2)) }

func (r *Reconciler) viewSize() uint32 { return uint32(r.table.Live()) }

// Hello begins the dialer's side.
func (r *Reconciler) Hello(x *DeltaSync) swim.SyncStep {
	*x = DeltaSync{said: wire.SyncHello}
	ask := min(max(2*r.rounds.differed, fewestSymbols), maxFirstSymbols)
	hello := wire.Sync{Kind: wire.SyncHello, Members: r.viewSize(), View: r.table.Fingerprint(), Ask: uint16(ask)}
	return swim.SyncStep{Sync: hello, Cluster: r.cluster}
}

// AnsweredWithTable ends the dialer's side, because the listener has answered the hello with a table of that many
// entries. The listener has learned nothing then. If it lacks many members, it may have restarted, and needs this node's table now.
func (r *Reconciler) AnsweredWithTable(x *DeltaSync, entries int) {
	x.Ended = swim.WholeTable
	if entries < r.table.Live()-r.table.Live()/lackingShare {
		x.Ended = swim.TooDifferent
	}
}

// Respond handles a message of the other side, and returns the next turn of this one. cluster is
// from the header of the message. Respond overwrites in.Symbols. The caller merges the states
// of a give or a last afterwards, with Origin.Partial. The only error is wire.ErrSync.
func (r *Reconciler) Respond(exchange *DeltaSync, in *wire.Sync, cluster []byte) (out swim.SyncStep, err error) {
	if !exchange.expects(in) {
		return out, wire.ErrSync
	}
	switch in.Kind {
	case wire.SyncHello:
		out = r.answerHello(exchange, in, cluster)
	case wire.SyncEqual:
		r.MergeClusterIDs(cluster, r.table.Len())
		if in.User {
			out.Sync.Kind = wire.SyncGive
		} else {
			exchange.Ended = swim.Synced
		}
	case wire.SyncSymbols:
		if r.cluster.Intersects(swim.ReceivedIDs(cluster)) {
			r.MergeClusterIDs(cluster, r.table.Len())
		}
		out = r.findDifference(exchange, in)
	case wire.SyncMore:
		ask := int(in.Ask)
		exchange.mores++
		if exchange.mores > maxMores || !exchange.maySend(ask) {
			return out, wire.ErrSync
		}
		out = r.symbolsStep(exchange, ask)
	case wire.SyncGive:
		exchange.Ended = swim.Synced
		exchange.Differences = len(in.Ranks)
		out = swim.SyncStep{Sync: wire.Sync{Kind: wire.SyncLast}, Entries: r.entriesAt(in.Ranks)}
	case wire.SyncLast:
		exchange.Ended = swim.Synced
	}
	exchange.said = out.Sync.Kind
	return out, nil
}

// expects reports whether in may follow the last message of this side.
func (x *DeltaSync) expects(in *wire.Sync) bool {
	bringsUserState := x.said == wire.SyncEqual && in.Kind == wire.SyncGive
	if x.Ended != swim.Unfinished && !bringsUserState {
		return false
	}
	switch in.Kind {
	case wire.SyncHello:
		return x.said == 0
	case wire.SyncEqual:
		return x.said == wire.SyncHello
	case wire.SyncSymbols:
		return x.said == wire.SyncHello || x.said == wire.SyncMore
	case wire.SyncMore:
		return x.said == wire.SyncSymbols
	case wire.SyncGive:
		return (x.said == wire.SyncSymbols || x.said == wire.SyncEqual) && len(in.Ranks) <= x.latest
	case wire.SyncLast:
		return x.said == wire.SyncGive
	}
	return false
}

// maySend reports whether the listener may answer with n further symbols.
func (x *DeltaSync) maySend(n int) bool {
	return n != 0 && n <= wire.MaxSymbols && x.symbols+n <= x.share
}

// answerHello returns equal or symbols. It sends no symbols if the sizes of the views differ too much. Nor does
// it if the dialer may belong to another cluster, because only whole tables can tell: see Core.MayMerge.
func (r *Reconciler) answerHello(x *DeltaSync, in *wire.Sync, cluster []byte) (out swim.SyncStep) {
	ids := swim.ReceivedIDs(cluster)
	bothHaveIDs := len(ids) > 0 && len(r.cluster) > 0
	size := r.viewSize()
	sizeGap := max(in.Members, size) - min(in.Members, size)
	x.share = symbolShare(size)
	switch {
	case in.Members == size && in.View == r.table.Fingerprint():
		x.Ended, out.Sync.Kind = swim.Synced, wire.SyncEqual
	case bothHaveIDs && !r.cluster.Intersects(ids), sizeGap > uint32(x.share/2), in.Ask == 0:
		x.Ended = swim.TooDifferent
		return swim.SyncStep{Sync: wire.Sync{Kind: wire.SyncSymbols, Members: size}}
	default:
		out = r.symbolsStep(x, min(int(in.Ask), maxFirstSymbols, x.share))
	}
	if bothHaveIDs && !slices.Equal(ids.Present(), r.cluster.Present()) {
		out.Cluster = r.cluster
		r.MergeClusterIDs(cluster, r.table.Len())
	}
	return out
}

// symbolsStep sends the first n symbols. It repeats those of an earlier answer, because the view may have changed since.
func (r *Reconciler) symbolsStep(x *DeltaSync, n int) swim.SyncStep {
	x.symbols += n
	x.latest = n
	return swim.SyncStep{Sync: wire.Sync{Kind: wire.SyncSymbols, Members: r.viewSize(), Symbols: slices.Clone(r.table.Symbols(n))}}
}

// findDifference handles the listener's symbols.
func (r *Reconciler) findDifference(x *DeltaSync, in *wire.Sync) (out swim.SyncStep) {
	if x.said == wire.SyncHello {
		x.share = symbolShare(in.Members)
	}
	difference := in.Symbols
	x.symbols += len(difference)
	difference.Subtract(r.table.Symbols(len(difference)))
	about := difference.Estimate()
	elements, ok := difference.Decode()
	if !ok {
		return x.askForMore(len(difference), about)
	}
	ranks := ranksOf(elements)
	x.Differences = len(ranks)
	x.elements = len(elements)
	return swim.SyncStep{Sync: wire.Sync{Kind: wire.SyncGive, Ranks: ranks}, Entries: r.entriesAt(ranks)}
}

// ranksOf returns the ranks of the members in a difference, sorted and each once.
func ranksOf(elements []uint64) []uint32 {
	ranks := make([]uint32, len(elements))
	for i, e := range elements {
		ranks[i] = uint32(e >> 32)
	}
	slices.Sort(ranks)
	return slices.Compact(ranks)
}

// askForMore follows received symbols that were too few for a difference of about that many
// elements. It ends the comparison if the listener may not send enough symbols.
func (x *DeltaSync) askForMore(received, about int) swim.SyncStep {
	wanted := max(sketch.Needed(about), 2*received)
	ask := min(wanted, x.share-x.symbols, wire.MaxSymbols)
	tooFew := ask <= max(received, about+about/4)
	x.mores++
	if x.mores > maxMores || received == 0 || tooFew {
		x.Ended = swim.TooDifferent
		return swim.SyncStep{}
	}
	return swim.SyncStep{Sync: wire.Sync{Kind: wire.SyncMore, Ask: uint16(ask)}}
}

// entriesAt returns the members whose rank is in ranks. It returns a tombstone as a dead member.
func (r *Reconciler) entriesAt(ranks []uint32) (entries []swim.Entry) {
	for _, rank := range ranks {
		for m := range r.table.WithRank(rank) {
			entries = append(entries, m.Entry())
		}
		if g, ok := r.tombstones[rank]; ok && r.table.Named(g.name) == nil {
			dead := &swim.Record{Node: swim.Node{Name: g.name, State: swim.Dead}}
			entries = append(entries, swim.Entry{Node: dead, Incarnation: g.incarnation})
		}
	}
	return entries
}

// MaxShownRecords is how many records MayShowRecord allows in a second. The other node chooses their bytes.
const (
	MaxShownRecords = 4
	shownInterval   = time.Second / MaxShownRecords
)

// MayShowRecord reports whether a member may be sent another node's record of it, and counts that.
func (r *Reconciler) MayShowRecord(now time.Time) bool {
	return r.recordsShown.Take(now, shownInterval, (MaxShownRecords-1)*shownInterval)
}
