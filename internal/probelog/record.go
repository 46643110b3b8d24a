// Package probelog keeps a node's probes in 8 bytes each, and has the requests and answers with which
// other members read them.
//
// A node answers only a few members at a time, at their known addresses. Forged pings can use up
// these slots, and so keep the latency map empty. A false log changes what the map shows, but never
// the member list.
package probelog

import (
	"math"
	"time"
)

// Record is a probe that a node has made, or a ping that it has received.
type Record struct {
	Peer  uint32 // Hash of the other member's name
	after uint16 // Ticks since the record before

	// Value is the Code of the round trip if the result is First. Otherwise it is the lowest byte of the
	// ping's sequence number. So the logs of both ends tell whether the ping or its ack was lost.
	Value uint8

	how uint8 // the Result in the lower half, the node's health score in the upper half
}

// RecordLen is the size of a Record, in memory and in an answer.
const RecordLen = 8

// Tick is the resolution of the times in a log.
const Tick = 100 * time.Millisecond

// NewRecord returns a record about the member with that name.
func NewRecord(peer string, result Result, value uint8, health int) Record {
	return Record{Peer: Hash(peer), Value: value, how: uint8(result) | uint8(min(health, 15))<<4}
}

func (r Record) Result() Result { return Result(r.how & 15) }

// Health returns the health score that the node had.
func (r Record) Health() int { return int(r.how >> 4) }

// Result says how a probe has ended.
type Result uint8

const (
	First    Result = iota // the first ping was answered
	Again                  // only a repeated ping was answered
	Helper                 // only the ping of a helper was answered
	Stream                 // only a ping over a stream was answered
	None                   // no ping was answered
	NotSent                // the first ping could not be sent
	Received               // not a probe: the other member has pinged this node
	filler                 // stands for time without a record
)

func (r Result) String() string {
	if r >= filler {
		return "unknown"
	}
	return [...]string{"first", "again", "helper", "stream", "none", "not sent", "received"}[r]
}

// Hash is FNV-1a.
func Hash(name string) uint32 {
	h := uint32(2166136261)
	for i := range len(name) {
		h = (h ^ uint32(name[i])) * 16777619
	}
	return h
}

// A round trip is kept as a code c that stands for 10 µs · 2^(c/12). That is exact to 3 %.
const (
	MaxCode = 240 // 10.5 s
	NoCode  = 255 // nothing was measured

	shortest       = 10 * time.Microsecond
	codesPerDouble = 12
)

// Code returns the code that is nearest to a round trip.
func Code(rtt time.Duration) uint8 {
	return uint8(min(MaxCode, math.Round(codesPerDouble*math.Log2(float64(max(rtt, shortest))/float64(shortest)))))
}

// RTT returns the round trip for a code, or 0 if the code is above MaxCode.
func RTT(code uint8) time.Duration {
	if code > MaxCode {
		return 0
	}
	return time.Duration(float64(shortest) * math.Exp2(float64(code)/codesPerDouble))
}
