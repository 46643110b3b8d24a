package reconcile

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/sketch"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// A delta sync (the manual's anti-entropy sync) is a push/pull that carries only the members in
// which two views differ, so its cost does not grow with the cluster. A view is a node's set of
// alive and suspect members. The listener sends symbols, the cells of a sketch of its view (package
// sketch), from which the dialer decodes the difference. Each message is a push/pull message with a
// wire.Sync in its header:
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
// Both sides merge these states as they would merge a whole list. If the symbols are too few to
// decode the difference, the dialer closes the connection and exchanges whole lists on another one.
// If "equal" asks for the dialer's user state, a "give" and a "last" without states follow it.
//
// hashicorp/memberlist reads a hello as a push/pull without states, and answers with its whole
// list.

// DeltaSync is one side's state in a push/pull that exchanges only the differences of two member
// lists. The listener begins with the zero value, and the dialer with Hello.
type DeltaSync struct {
	Ended       swim.Ending
	Differences int // how many members differ; only known when Ended is Synced

	said wire.SyncKind // the kind of the last message that this side has sent
	// The listener sends a summary of its member list, in units called symbols (package sketch).
	share    int // how many symbols the listener may send in total
	symbols  int // how many symbols the listener has sent
	latest   int // how many symbols its last answer had
	mores    int // how often the dialer has asked for more symbols
	elements int // size of the difference; a member with two records counts twice
}

const (
	// These bound the size of the first summary of a member list that a node asks for, in symbols
	// (package sketch). Within them, it asks for twice as many as there were differences in its
	// last sync.
	fewestSymbols   = 16
	maxFirstSymbols = 100

	maxMores = 2

	// A peer may have restarted if its member list lacks more than one in lackingShare of this
	// node's members.
	lackingShare = 8
)

// symbolShare limits the summary of its member list that a listener sends on one connection, in
// symbols (package sketch). For each symbol, the dialer may also ask for one member's state. The
// limit keeps both together no longer than the whole list, compressed or not.
func symbolShare(members uint32) int { return int(max(fewestSymbols, min(members, swim.MaxMembers)/2)) }

func (r *Reconciler) viewSize() uint32 { return uint32(r.table.Live()) }

// Hello initializes x for the dialer, and returns the first message.
func (r *Reconciler) Hello(x *DeltaSync) swim.SyncStep {
	*x = DeltaSync{said: wire.SyncHello}
	ask := min(max(2*r.rounds.differed, fewestSymbols), maxFirstSymbols)
	hello := wire.Sync{Kind: wire.SyncHello, Members: r.viewSize(), View: r.table.Fingerprint(), Ask: uint16(ask)}
	return swim.SyncStep{Sync: hello, Cluster: r.cluster}
}

// AnsweredWithTable handles a peer that cannot sync only differences, and has answered with its
// whole list of entries members. It has received none from this node. If its list is much shorter
// than this node's, it may have restarted, so whole lists are exchanged at once.
func (r *Reconciler) AnsweredWithTable(x *DeltaSync, entries int) {
	x.Ended = swim.WholeTable
	if entries < r.table.Live()-r.table.Live()/lackingShare {
		x.Ended = swim.TooDifferent
	}
}

// Respond handles one message of a sync of differences, and returns the reply. cluster is the
// cluster ids from the message's header. Respond overwrites in.Symbols. After a SyncGive or
// SyncLast, the caller merges the message's states, with Origin.Partial. The only error is
// wire.ErrSync.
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

// maySend reports whether the listener may send n more symbols (units of its member list's
// summary).
func (x *DeltaSync) maySend(n int) bool {
	return n != 0 && n <= wire.MaxSymbols && x.symbols+n <= x.share
}

// answerHello answers the first message of a sync of differences. It says that the member lists are
// equal, or sends a summary of this node's list. An empty summary makes the dialer exchange whole
// lists instead. It is sent if the sizes differ too much, or if the dialer may belong to another
// cluster, which Core.MayMerge can decide only from a whole list.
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

// symbolsStep returns a message with a summary of the member list, n symbols long. It always starts
// at the first symbol, because the list may have changed since an earlier answer.
func (r *Reconciler) symbolsStep(x *DeltaSync, n int) swim.SyncStep {
	x.symbols += n
	x.latest = n
	return swim.SyncStep{Sync: wire.Sync{Kind: wire.SyncSymbols, Members: r.viewSize(), Symbols: slices.Clone(r.table.Symbols(n))}}
}

// findDifference works out from the listener's summary of its member list which members differ. It
// replies with this node's states of those members, or asks for a longer summary.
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

// ranksOf returns the name hashes of the differing members, sorted and without duplicates.
func ranksOf(elements []uint64) []uint32 {
	ranks := make([]uint32, len(elements))
	for i, e := range elements {
		ranks[i] = uint32(e >> 32)
	}
	slices.Sort(ranks)
	return slices.Compact(ranks)
}

// askForMore requests a longer summary of the listener's member list, because the received one was
// too short to find the differences. about is their estimated number. The sync ends if the listener
// may not send enough.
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

// entriesAt returns the members whose name hash is in ranks. A member that was recently removed
// from the list is returned as dead.
func (r *Reconciler) entriesAt(ranks []uint32) (entries []swim.Entry) {
	for _, rank := range ranks {
		for m := range r.table.WithRank(rank) {
			entries = append(entries, m.Entry())
		}
		if g, ok := r.tombstones[rank]; ok && !g.lifted && r.table.Named(g.name) == nil {
			dead := &swim.Record{Node: swim.Node{Name: g.name, State: swim.Dead}}
			entries = append(entries, swim.Entry{Node: dead, Incarnation: g.incarnation})
		}
	}
	return entries
}

// MaxShownRecords limits how often per second this node sends a member a conflicting record about
// it, so that it can refute. A limit is needed because another node chooses the content.
const (
	MaxShownRecords = 4
	shownInterval   = time.Second / MaxShownRecords
)

// MayShowRecord reports whether this node may now send a member a conflicting record of that
// member, so that it can refute. If so, it counts the record against the rate limit.
func (r *Reconciler) MayShowRecord(now time.Time) bool {
	return r.recordsShown.Take(now, shownInterval, (MaxShownRecords-1)*shownInterval)
}
