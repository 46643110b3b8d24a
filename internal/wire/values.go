package wire

import (
	"encoding/binary"
	"iter"
	"maps"
	"math"
	"slices"
)

// Reader and Writer make this package's msgpack codec available to packages such as serf, whose
// messages have nested structs, lists, maps and floats.

// MaxElements bounds the elements of all lists and maps in one message, because an element of
// one byte can take much more memory when it is decoded.
const MaxElements = 1 << 18

// Reader reads the values of one message. After the first error its methods return zero and its
// loops end, so only Finish needs to be checked.
type Reader struct {
	d        decoder
	elements uint64
}

// NewReader returns a Reader of b.
func NewReader(b []byte) *Reader { return &Reader{d: decoder{b: b}} }

// Finish returns the bytes that were not read, or an error that names the message.
func (r *Reader) Finish(message string) (rest []byte, err error) { return r.d.finish(message) }

// Fields reads a struct. It yields the name of each field, and the loop must read its value.
// names are the fields in the order of the protocol. Other fields are skipped.
func (r *Reader) Fields(names []string) iter.Seq[string] {
	return func(yield func(string) bool) {
		d := &r.d
		// Save the state of the enclosing struct.
		left := d.left
		form := d.form
		elem := d.elem

		d.left = 0
		d.form = formUnread
		d.elem = 0
		for name := r.nextField(names); name != "" && yield(name); {
			name = r.nextField(names)
		}

		d.left = left
		d.form = form
		d.elem = elem
	}
}

func (r *Reader) nextField(names []string) string {
	for r.d.next(names) {
		for _, name := range names {
			if name == string(r.d.key) {
				return name
			}
		}
		r.d.skip()
	}
	return ""
}

// Nil reads a nil if that is the next value, and reports whether it was.
func (r *Reader) Nil() bool {
	return len(r.d.b) > 0 && r.d.b[0] == mpNil && r.d.readByte() == mpNil
}

// ReadList reads a list with a function that reads one element. nil stays nil.
func ReadList[T any](r *Reader, element func(*Reader) T) []T {
	if r.Nil() {
		return nil
	}
	list := make([]T, r.count(r.d.arrayLen(r.d.readByte())))
	for i := range list {
		list[i] = element(r)
	}
	return list
}

// ReadMap reads a map with strings as keys. It keeps the pairs before an error, and never returns
// nil.
func ReadMap[T any](r *Reader, value func(*Reader) T) map[string]T {
	m := map[string]T{}
	if r.Nil() {
		return m
	}
	for range r.count(r.d.mapLen(r.d.readByte())) {
		k := r.Text()
		v := value(r)
		if r.d.err == nil {
			m[k] = v
		}
	}
	return m
}

// count checks the length of a list or map before memory is allocated for it.
func (r *Reader) count(n uint32, ok bool) int {
	r.elements += uint64(n)
	switch {
	case !ok:
		r.d.fail("not a list or map")
	case r.elements > MaxElements:
		r.d.fail("too many elements")
	case int(n) > len(r.d.b):
		r.d.short()
	default:
		return int(n)
	}
	return 0
}

// These methods read one value each. Bytes borrows from the input.

func (r *Reader) Bool() bool     { return r.d.bool() }
func (r *Reader) Bytes() []byte  { return r.d.bytes() }
func (r *Reader) Text() string   { return string(r.d.string()) }
func (r *Reader) Uint8() uint8   { return r.d.uint8() }
func (r *Reader) Uint16() uint16 { return r.d.uint16() }
func (r *Reader) Uint32() uint32 { return r.d.uint32() }
func (r *Reader) Uint64() uint64 { return r.d.uint(math.MaxUint64) }

func (r *Reader) Int64() int64 {
	v, _ := r.d.integer()
	return int64(v)
}

// Float reads a float or an integer.
func (r *Reader) Float() float64 {
	start := r.d.b
	switch r.d.readByte() {
	case float64b:
		return math.Float64frombits(r.d.readUint64())
	case float32b:
		return float64(math.Float32frombits(r.d.readUint32()))
	}
	r.d.b = start
	return float64(r.Int64())
}

// Writer is a message under construction. Each method appends one value, or the header of a map or
// list.
type Writer []byte

func (w Writer) Nil() Writer           { return append(w, mpNil) }
func (w Writer) Bool(v bool) Writer    { return appendBool(w, v) }
func (w Writer) Bytes(v []byte) Writer { return appendBytes(w, v) }
func (w Writer) Text(v string) Writer  { return appendString(w, Bytes(v)) }
func (w Writer) Int(v int64) Writer    { return appendInt(w, v) }
func (w Writer) Map(pairs int) Writer  { return w.header(pairs, fixMap, map16, map32) }

// TextSize returns how many bytes Text and Bytes append for a value of n bytes.
func TextSize(n int) int { return stringHeaderLen(n) + n }

func (w Writer) Uint(v uint64) Writer {
	if v > math.MaxUint32 {
		return binary.BigEndian.AppendUint64(append(w, uint64b), v)
	}
	return appendUint(w, uint32(v))
}

func (w Writer) Float(v float64) Writer {
	return binary.BigEndian.AppendUint64(append(w, float64b), math.Float64bits(v))
}

func (w Writer) header(n int, short, medium, long byte) Writer {
	switch {
	case n < 16:
		return append(w, short|byte(n))
	case n <= math.MaxUint16:
		return binary.BigEndian.AppendUint16(append(w, medium), uint16(n))
	}
	return binary.BigEndian.AppendUint32(append(w, long), uint32(n))
}

// WriteList appends a list with a function that appends one element. nil stays nil.
func WriteList[T any](w Writer, list []T, element func(Writer, T) Writer) Writer {
	if list == nil {
		return w.Nil()
	}
	w = w.header(len(list), fixArray, array16, array32)
	for _, v := range list {
		w = element(w, v)
	}
	return w
}

// WriteMap appends a map in the order of its keys, so that equal maps have equal bytes.
func WriteMap[T any](w Writer, m map[string]T, value func(Writer, T) Writer) Writer {
	w = w.Map(len(m))
	for _, k := range slices.Sorted(maps.Keys(m)) {
		w = value(w.Text(k), m[k])
	}
	return w
}
