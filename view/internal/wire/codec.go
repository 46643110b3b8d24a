// Package wire has the messages and the stored state of a group as bytes. A later release may append fields to
// a message or to the file, because the decoder ignores what follows the fields that it knows.
//
// The version of a format is 1 + the state.Rules that its reader must know. From version 2 on, a member, a State and
// a change each end with a block of known length, to which a later release may append too.
package wire

import (
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/swimguard/memberlist/view/internal/state"
)

// MaxSize bounds the bytes of a message and of the file.
const MaxSize = 32 << 20

// The errors of the decoders.
var (
	ErrDamaged = errors.New("is damaged")
	ErrLater   = errors.New("is from a later release")
)

// codec reads or writes, so that one function describes both directions of a format. Writing changes no value.
type codec struct {
	b            []byte
	reading, bad bool
	rules        state.Rules
}

func encode[T any](head []byte, rules state.Rules, format func(*codec, *T), v *T) []byte {
	c := codec{b: head, rules: rules}
	format(&c, v)
	return c.b
}

func decode[T any](b []byte, rules state.Rules, format func(*codec, *T)) (*T, error) {
	c := codec{b: b, reading: true, rules: rules}
	v := new(T)
	c.require(len(b) <= MaxSize)
	format(&c, v)
	if c.bad {
		return nil, ErrDamaged
	}
	return v, nil
}

// decodeVersioned is decode for bytes that begin with their version.
func decodeVersioned[T any](b []byte, format func(*codec, *T)) (*T, error) {
	switch {
	case len(b) == 0 || b[0] == 0:
		return nil, ErrDamaged
	case b[0] > newestVersion:
		return nil, ErrLater
	}
	return decode(b[1:], state.Rules(b[0]-1), format)
}

// require ends the reading unless ok. It reports whether the caller should store what it has read.
func (c *codec) require(ok bool) bool {
	if c.reading && !ok {
		c.bad, c.b = true, nil
	}
	return c.reading && !c.bad
}

// version returns the version byte of a format. newestVersion is the highest that this release reads.
func version(rules state.Rules) byte { return 1 + byte(rules) }

const newestVersion = 1 + byte(state.StandbyRules)

// more reports whether appended fields follow. An earlier release does not write them, and cuts them off when it
// passes a message on. So their zero values must be safe.
func (c *codec) more() bool { return !c.reading || len(c.b) > 0 }

// block is a length and the fields that version 2 adds to a struct.
func (c *codec) block(fields func(*codec)) {
	if c.rules == state.FirstRules {
		return
	}
	inner := codec{reading: c.reading, rules: c.rules}
	if !c.reading {
		fields(&inner)
	}
	text(c, &inner.b, MaxSize)
	if c.reading {
		fields(&inner)
		c.require(!inner.bad)
	}
}

// sorted is a sorted list of random numbers.
func (c *codec) sorted(ids *[]uint64, limit int) {
	list(c, ids, limit, (*codec).id)
	c.require(slices.IsSorted(*ids))
}

// number is a varint up to limit.
func number[T ~int | ~int64 | ~uint8 | ~uint64](c *codec, v *T, limit T) {
	if !c.reading {
		c.b = binary.AppendUvarint(c.b, uint64(*v))
	} else if x, n := binary.Uvarint(c.b); c.require(n > 0 && x <= uint64(limit)) {
		*v = T(x)
		c.b = c.b[n:]
	}
}

// counter has a bound that keeps sums of counters from overflowing.
func (c *codec) counter(v *uint64) { number(c, v, 1<<60) }

// id is a random number, in eight bytes.
func (c *codec) id(v *uint64) {
	if !c.reading {
		c.b = binary.BigEndian.AppendUint64(c.b, *v)
	} else if c.require(len(c.b) >= 8) {
		*v = binary.BigEndian.Uint64(c.b)
		c.b = c.b[8:]
	}
}

func (c *codec) boolean(v *bool) {
	var n uint8
	if *v {
		n = 1
	}
	number(c, &n, 1)
	if c.reading {
		*v = n == 1
	}
}

// millis rounds down, which only shortens a lease.
func (c *codec) millis(d *time.Duration, limit time.Duration) {
	n := d.Milliseconds()
	number(c, &n, limit.Milliseconds())
	if c.reading {
		*d = time.Duration(n) * time.Millisecond
	}
}

func text[T string | []byte](c *codec, s *T, limit int) {
	n := len(*s)
	number(c, &n, limit)
	if !c.reading {
		c.b = append(c.b, *s...)
	} else if c.require(n <= len(c.b)) {
		*s = T(c.b[:n:n])
		c.b = c.b[n:]
	}
}

// list grows as it reads, so a false count allocates nothing.
func list[T any](c *codec, s *[]T, limit int, format func(*codec, *T)) {
	n := len(*s)
	number(c, &n, limit)
	for i := 0; i < n && !c.bad; i++ {
		if c.reading {
			*s = append(*s, *new(T))
		}
		format(c, &(*s)[i])
	}
}

// pointer returns the format of a pointer that is never nil.
func pointer[T any](format func(*codec, *T)) func(*codec, **T) {
	return func(c *codec, p **T) {
		if c.reading {
			*p = new(T)
		}
		format(c, *p)
	}
}

func optional[T any](c *codec, p **T, format func(*codec, *T)) {
	present := *p != nil
	c.boolean(&present)
	if present {
		pointer(format)(c, p)
	}
}
