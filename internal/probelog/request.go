package probelog

import (
	"encoding/binary"
	"errors"
	"math"
	"slices"
	"time"
)

// A Request is sent in the field Want of a ping, and its Answer in the field Got of the ack.
// Numbers are big-endian. Times are ages in Ticks, so the clocks of the two members need not agree:
//
//	Want  kind (1)  Key (8)   MaxAge (4)  MinAge (4)
//	Got   Next (8)  Reach (4) Health (1)  More (1)   then Data, or for each entry:
//	                                                 Peer (4)  age (3)  Value (1)  result and health (1)
const (
	requestLen = 17
	headerLen  = 14
	entryLen   = 9
	maxEntries = 512       // entries in one answer, even if a packet could hold more
	maxTicks   = 1<<24 - 1 // 19 days
)

// Request asks a member for a part of its log.
type Request struct {
	Kind           Kind
	Key            uint64
	MaxAge, MinAge time.Duration
}

// Kind says what a Request asks for, and what its Key is.
type Kind uint8

const (
	// Tail asks for all records from the cursor Key on that are younger than MaxAge.
	Tail Kind = iota + 1

	// Sample asks for the probes between MinAge and MaxAge, thinned out evenly to fit into one
	// packet. A nonzero Key selects only the probes of the member with that Hash.
	Sample

	// Row asks for the last round-trip time to each member: one code for each entry of the roster,
	// which is the sorted hashes of all members' names. Key is the Digest of the roster. The answer
	// has no Data if the two members have different rosters.
	Row

	// Settings asks for the settings that should be the same on all members, as lines of a name, a
	// space and a value.
	Settings

	// NoStream asks for no data. It tells the receiver that the sender cannot open a TCP connection
	// to it.
	NoStream
)

// ViewHash is the name of the line, in the answer to Settings, that holds the hash of the member
// list.
const ViewHash = "ViewHash"

// ErrMalformed means that a request or an answer cannot be decoded.
var ErrMalformed = errors.New("malformed probe log")

func (r Request) Encode() []byte {
	b := binary.BigEndian.AppendUint64([]byte{byte(r.Kind)}, r.Key)
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(b, ticks(r.MaxAge)), ticks(r.MinAge))
}

// DecodeRequest decodes a request. It ignores trailing bytes, so that later versions can add
// fields.
func DecodeRequest(b []byte) (Request, error) {
	if len(b) < requestLen || Kind(b[0]) < Tail || Kind(b[0]) > NoStream {
		return Request{}, ErrMalformed
	}
	return Request{Kind(b[0]), binary.BigEndian.Uint64(b[1:]), duration(b[9:]), duration(b[13:])}, nil
}

func ticks(d time.Duration) uint32 { return uint32(min(max(0, d/Tick), maxTicks)) }

func duration(b []byte) time.Duration {
	return time.Duration(min(binary.BigEndian.Uint32(b), maxTicks)) * Tick
}

// Answer is the part of a log that a Request has asked for.
type Answer struct {
	Next    uint64        // Tail: the Key of the next request
	More    bool          // Tail: further records did not fit
	Reach   time.Duration // how far back the log goes
	Health  int           // the member's health score now
	Entries []Entry       // Tail and Sample; the oldest first
	Data    []byte        // Row and Settings
}

func (a *Answer) Encode() []byte {
	b := make([]byte, headerLen, headerLen+len(a.Data)+entryLen*len(a.Entries))
	binary.BigEndian.PutUint64(b, a.Next)
	binary.BigEndian.PutUint32(b[8:], ticks(a.Reach))
	b[12] = uint8(min(a.Health, math.MaxUint8))
	if a.More {
		b[13] = 1
	}
	for _, e := range a.Entries {
		b = binary.BigEndian.AppendUint32(b, e.Peer)
		b = append(binary.BigEndian.AppendUint32(b, ticks(e.Age)<<8|uint32(e.Value)), e.how)
	}
	return append(b, a.Data...)
}

// DecodeAnswer decodes the answer to a request of that kind. Data borrows from b.
func DecodeAnswer(kind Kind, b []byte) (Answer, error) {
	if len(b) < headerLen {
		return Answer{}, ErrMalformed
	}
	a := Answer{Next: binary.BigEndian.Uint64(b), Reach: duration(b[8:]), Health: int(b[12]), More: b[13] == 1}
	b = b[headerLen:]
	if kind == Row || kind == Settings {
		a.Data = b
		return a, nil
	}
	if len(b)%entryLen != 0 || len(b) > maxEntries*entryLen {
		return Answer{}, ErrMalformed
	}
	a.Entries = make([]Entry, 0, len(b)/entryLen)
	for e := range slices.Chunk(b, entryLen) {
		r := Record{Peer: binary.BigEndian.Uint32(e), Value: e[7], how: e[8]}
		badRoundTrip := r.Result() == First && r.Value > MaxCode
		if r.Result() >= filler || badRoundTrip {
			return Answer{}, ErrMalformed
		}
		a.Entries = append(a.Entries, Entry{r, time.Duration(binary.BigEndian.Uint32(e[4:])>>8) * Tick})
	}
	return a, nil
}

// Answer builds the answer to r, with as many entries as fit into room bytes. The caller fills in
// Health and Data.
func (l *Log) Answer(now time.Time, r Request, room int) Answer {
	a := Answer{Next: l.next, Reach: l.reach(now)}
	most := min(max(0, (room-headerLen)/entryLen), maxEntries)
	switch r.Kind {
	case Tail:
		for cursor, e := range l.Since(now, r.Key, r.MaxAge) {
			if len(a.Entries) == most {
				a.Next, a.More = cursor, true
				break
			}
			a.Entries = append(a.Entries, e)
		}
	case Sample:
		a.Entries = l.sample(now, r, most)
	}
	return a
}

func (l *Log) sample(now time.Time, r Request, most int) (sample []Entry) {
	wanted := func(e Entry) bool {
		peerMatches := r.Key == 0 || uint64(e.Peer) == r.Key
		return e.Result() != Received && e.Age >= r.MinAge && peerMatches
	}
	all := 0
	for _, e := range l.Since(now, 0, r.MaxAge) {
		if wanted(e) {
			all++
		}
	}
	credit := 0 // spreads the kept probes evenly, as in Bresenham's algorithm
	for _, e := range l.Since(now, 0, r.MaxAge) {
		if !wanted(e) {
			continue
		}
		credit += min(most, all)
		if credit >= all {
			credit -= all
			sample = append(sample, e)
		}
	}
	return sample
}

// Row returns the Data for a request of the kind Row. roster has the hashes of all members, sorted.
func (l *Log) Row(now time.Time, r Request, roster []uint32) []byte {
	if Digest(roster) != r.Key {
		return nil
	}
	row := slices.Repeat([]byte{NoCode}, len(roster))
	for _, e := range l.Since(now, l.next-min(l.next, uint64(rowRecords*len(roster))), r.MaxAge) {
		if i, ok := slices.BinarySearch(roster, e.Peer); ok && e.Result() == First {
			row[i] = e.Value
		}
	}
	return row
}

// rowRecords times the number of members is how many records Row scans: three rounds of probes, and
// as many received pings.
const rowRecords = 6

// Digest returns a checksum of a roster.
func Digest(roster []uint32) (sum uint64) {
	for _, h := range roster {
		sum += uint64(h) * uint64(h|1)
	}
	return sum
}
