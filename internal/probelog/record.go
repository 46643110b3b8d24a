// Package probelog stores a node's recent probes in 8 bytes each, and defines the requests and
// answers with which other members read them for the latency map.
//
// A node answers only a few members at a time, and only at their known addresses. Forged pings can
// use up these slots, and so keep the latency map empty. A falsified log changes what the map
// shows, but never the member list.
package probelog

import (
	"math"
	"time"
)

// Record is a probe that a node has made, or a ping that it has received.
type Record struct {
	Peer  uint32 // Hash of the other member's name
	after uint16 // Ticks since the previous record

	// Value is the Code of the round-trip time if the result is First. Otherwise it is the low byte
	// of the ping's sequence number, so that comparing the logs of both ends shows whether the ping
	// or the ack was lost.
	Value uint8

	how uint8 // low four bits: the Result; high four bits: the node's health score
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

// Health returns the node's health score at the time of the record.
func (r Record) Health() int { return int(r.how >> 4) }

// Result says how a probe has ended.
type Result uint8

const (
	First    Result = iota // the first ping was answered
	Again                  // only a repeated ping was answered
	Helper                 // only an indirect ping was answered
	Stream                 // only a ping over TCP was answered
	None                   // no ping was answered
	NotSent                // the first ping could not be sent
	Received               // not a probe: the other member has pinged this node
	filler                 // not a probe: bridges a time gap that overflows Record.after
)

func (r Result) String() string {
	if r >= filler {
		return "unknown"
	}
	return [...]string{"first", "again", "helper", "stream", "none", "not sent", "received"}[r]
}

// Hash returns the 32-bit FNV-1a hash of a member's name.
func Hash(name string) uint32 {
	h := uint32(2166136261)
	for i := range len(name) {
		h = (h ^ uint32(name[i])) * 16777619
	}
	return h
}

// A round-trip time is stored as a one-byte code c, which means 10 µs · 2^(c/12). The error is at
// most 3 %.
const (
	MaxCode = 240 // 10.5 s
	NoCode  = 255 // nothing was measured

	shortest       = 10 * time.Microsecond
	codesPerDouble = 12
)

// Code returns the code that is nearest to rtt.
func Code(rtt time.Duration) uint8 {
	return uint8(min(MaxCode, math.Round(codesPerDouble*math.Log2(float64(max(rtt, shortest))/float64(shortest)))))
}

// RTT returns the round-trip time for a code, or 0 if the code is above MaxCode.
func RTT(code uint8) time.Duration {
	if code > MaxCode {
		return 0
	}
	return time.Duration(float64(shortest) * math.Exp2(float64(code)/codesPerDouble))
}
