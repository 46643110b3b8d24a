package wire

import (
	"encoding/binary"
	"errors"
	"math"
	"strconv"
)

// decoder reads one msgpack struct. It accepts everything that the reference codec
// (hashicorp/go-msgpack) accepts: keys in any order, unknown keys, structs as arrays,
// strings in eight forms and integers in nine.
//
// After the first error next returns false and the other methods return zero, so the
// Decode methods need not check for errors before they call finish. Reading a value
// allocates nothing, except in intsAsBytes.
type decoder struct {
	b    []byte // not yet read
	err  error  // ErrShort, or errMalformed with the reason in why
	why  string
	key  []byte // name of the field whose value comes next; may be empty if it is unknown
	left uint32 // pairs or elements still to be read
	form structForm
	elem int // in the array form: the index of the next element
}

type structForm uint8

const (
	formUnread structForm = iota
	formMap               // pairs of key and value
	formArray             // values in the order of the protocol
)

// errMalformed is what finish turns into a MalformedError.
var errMalformed = errors.New("malformed")

func (d *decoder) fail(why string) {
	if d.err == nil {
		d.err, d.why = errMalformed, why
	}
}

func (d *decoder) short() {
	if d.err == nil {
		d.err = ErrShort
	}
}

// next moves on to the next field and reports whether there is one. d.key is then its
// name, and the caller must read or skip its value. fields are the names of the struct
// in the order of the protocol.
func (d *decoder) next(fields []string) bool {
	if d.form == formUnread {
		d.begin()
	}
	if d.err != nil || d.left == 0 {
		return false
	}
	d.left--
	if d.form == formMap {
		d.readKey(fields)
		return d.err == nil
	}
	d.key = nil
	if d.elem < len(fields) {
		d.key = Bytes(fields[d.elem])
	}
	d.elem++
	return true
}

// skipExtension skips the value of an extension field if the struct is encoded as an array.
// hashicorp/memberlist does not have the field and accepts any value at that position, so this
// decoder must too.
func (d *decoder) skipExtension() (skipped bool) {
	if d.form == formArray {
		d.key = nil
		d.skip()
	}
	return d.form == formArray
}

// finish returns the bytes after the struct, or the error.
func (d *decoder) finish(message string) ([]byte, error) {
	switch d.err {
	case nil:
		return d.b, nil
	case ErrShort:
		return nil, ErrShort
	}
	return nil, &MalformedError{
		Message: message,
		Field:   string(d.key[:min(len(d.key), maxErrorKeyLen)]),
		Reason:  d.why,
	}
}

// begin reads the header of the struct.
func (d *decoder) begin() {
	d.form = formMap
	c := d.readByte()
	if n, ok := d.mapLen(c); ok {
		d.left = n
	} else if n, ok := d.arrayLen(c); ok {
		d.form, d.left = formArray, n
	} else if c != mpNil { // nil: every field is zero
		d.fail("neither map nor array")
	}
}

// readKey reads the key of a pair into d.key.
func (d *decoder) readKey(fields []string) {
	d.key = nil
	c := d.readByte()
	if n, ok := d.stringLen(c); ok {
		d.key = d.take(uint64(n))
		if n == 0 {
			d.fail("empty key")
		}
		return
	}
	n, ok := d.arrayLen(c)
	if !ok {
		d.fail("key is not a string")
		return
	}
	// The key is encoded as an array of integers, one for each byte, which the reference codec
	// accepts. A key longer than every field name is unknown, but must still be well-formed.
	if n == 0 {
		d.fail("empty key")
	}
	var name [maxNameLen]byte
	for i := uint32(0); i < n && d.err == nil; i++ {
		v := d.uint(math.MaxUint8)
		if i < maxNameLen {
			name[i] = byte(v)
		}
	}
	if n > maxNameLen {
		return
	}
	for _, field := range fields {
		if field == string(name[:n]) {
			d.key = Bytes(field)
		}
	}
}

// uint reads an unsigned integer of any width. nil is zero.
func (d *decoder) uint(limit uint64) uint64 {
	v, negative := d.integer()
	switch {
	case negative:
		d.fail("negative")
	case v > limit:
		d.fail("out of range")
	default:
		return v
	}
	return 0
}

func (d *decoder) uint8() uint8   { return uint8(d.uint(math.MaxUint8)) }
func (d *decoder) uint16() uint16 { return uint16(d.uint(math.MaxUint16)) }
func (d *decoder) uint32() uint32 { return uint32(d.uint(math.MaxUint32)) }

// int reads a signed integer of any width. nil is zero. A value above 2^63-1 becomes
// negative, as in the reference codec; callers refuse negative values.
func (d *decoder) int() int {
	u, _ := d.integer()
	v := int64(u)
	if strconv.IntSize == 32 && int64(int32(v)) != v {
		d.fail("out of range")
		return 0
	}
	return int(v)
}

// integer reads an integer of any form as two's complement. negative
// distinguishes -1 from 2^64-1.
func (d *decoder) integer() (v uint64, negative bool) {
	c := d.readByte()
	var s int64
	switch {
	case d.err != nil || c == mpNil:
		return 0, false
	case c <= 0x7f:
		return uint64(c), false
	case c >= negFix:
		s = int64(int8(c))
	case c == uint8b:
		return uint64(d.readByte()), false
	case c == uint16b:
		return uint64(d.readUint16()), false
	case c == uint32b:
		return uint64(d.readUint32()), false
	case c == uint64b:
		return d.readUint64(), false
	case c == int8b:
		s = int64(int8(d.readByte()))
	case c == int16b:
		s = int64(int16(d.readUint16()))
	case c == int32b:
		s = int64(int32(d.readUint32()))
	case c == int64b:
		s = int64(d.readUint64())
	default:
		d.fail("not an integer")
	}
	return uint64(s), s < 0
}

// bool reads a boolean, which may be 0 or 1 in their shortest form.
func (d *decoder) bool() bool {
	switch c := d.readByte(); c {
	case mpTrue, 1:
		return true
	case mpFalse, 0, mpNil:
	default:
		d.fail("not a boolean")
	}
	return false
}

// string reads a string as bytes that borrow from the input.
func (d *decoder) string() []byte { return d.stringAfter(d.readByte(), "not a string") }

// bytes reads a byte slice, which borrows from the input. nil stays nil and
// empty stays empty.
func (d *decoder) bytes() []byte {
	c := d.readByte()
	if n, ok := d.mapLen(c); ok { // every key and every value is a byte
		return d.intsAsBytes(2 * uint64(n))
	}
	return d.stringAfter(c, "not a byte string")
}

// stringAfter reads the string whose first byte c has been read.
func (d *decoder) stringAfter(c byte, complaint string) []byte {
	if d.err != nil || c == mpNil {
		return nil
	}
	if n, ok := d.stringLen(c); ok {
		return d.take(uint64(n))
	}
	if n, ok := d.arrayLen(c); ok {
		return d.intsAsBytes(uint64(n))
	}
	d.fail(complaint)
	return nil
}

// intsAsBytes reads n integers as the bytes of a string. No member sends a string in
// this form, but the reference codec accepts it.
func (d *decoder) intsAsBytes(n uint64) []byte {
	if n > uint64(len(d.b)) { // every integer takes a byte at least; check before allocating
		d.short()
	}
	if d.err != nil {
		return nil
	}
	v := make([]byte, n)
	for i := range v {
		v[i] = byte(d.uint(math.MaxUint8))
	}
	if d.err != nil {
		return nil
	}
	return v
}

// skip skips the value of an unknown field.
func (d *decoder) skip() { d.skipValue(0) }

// skipValue skips a value that is inside depth containers.
func (d *decoder) skipValue(depth int) {
	c := d.readByte()
	if d.err != nil || c <= 0x7f || c >= negFix {
		return
	}
	if n, ok := d.stringLen(c); ok {
		d.take(uint64(n))
		return
	}
	n, ok := d.arrayLen(c)
	values := uint64(n)
	if !ok {
		n, ok = d.mapLen(c)
		values = 2 * uint64(n)
	}
	if ok {
		// This bounds the recursion. The input bounds the loop, because every value
		// takes a byte or fails.
		if depth == maxSkipDepth {
			d.fail("nested too deeply")
		}
		for ; values > 0 && d.err == nil; values-- {
			d.skipValue(depth + 1)
		}
		return
	}
	switch c {
	case mpNil, mpFalse, mpTrue:
	case uint8b, int8b:
		d.take(1)
	case uint16b, int16b:
		d.take(2)
	case uint32b, int32b, float32b:
		d.take(4)
	case uint64b, int64b, float64b:
		d.take(8)
	case fixExt1, fixExt2, fixExt4, fixExt8, fixExt16:
		d.skipExt(1 << (c - fixExt1))
	case ext8:
		d.skipExt(uint64(d.readByte()))
	case ext16:
		d.skipExt(uint64(d.readUint16()))
	case ext32:
		d.skipExt(uint64(d.readUint32()))
	default:
		d.fail("reserved descriptor c1")
	}
}

// skipExt skips the type and the n bytes of a msgpack ext value.
func (d *decoder) skipExt(n uint64) {
	const timestamp = 0xff // type -1, the only one whose length the reference codec checks
	kind := d.readByte()
	fitsTimestamp := n == 4 || n == 8 || n == 12
	if kind == timestamp && !fitsTimestamp {
		d.fail("invalid timestamp")
	}
	d.take(n)
}

// stringLen reads the length of the string or binary that c begins.
func (d *decoder) stringLen(c byte) (n uint32, ok bool) {
	switch {
	case c&0xe0 == fixStr:
		return uint32(c & 0x1f), true
	case c == str8, c == bin8:
		return uint32(d.readByte()), true
	case c == str16, c == bin16:
		return uint32(d.readUint16()), true
	case c == str32, c == bin32:
		return d.readUint32(), true
	}
	return 0, false
}

// arrayLen reads the number of elements of the array that c begins.
func (d *decoder) arrayLen(c byte) (n uint32, ok bool) {
	switch {
	case c&0xf0 == fixArray:
		return uint32(c & 0x0f), true
	case c == array16:
		return uint32(d.readUint16()), true
	case c == array32:
		return d.readUint32(), true
	}
	return 0, false
}

// mapLen reads the number of pairs of the map that c begins.
func (d *decoder) mapLen(c byte) (n uint32, ok bool) {
	switch {
	case c&0xf0 == fixMap:
		return uint32(c & 0x0f), true
	case c == map16:
		return uint32(d.readUint16()), true
	case c == map32:
		return d.readUint32(), true
	}
	return 0, false
}

// take returns the next n bytes. Appending to them never writes into the input.
func (d *decoder) take(n uint64) []byte {
	if n > uint64(len(d.b)) {
		d.short()
	}
	if d.err != nil {
		return nil
	}
	v := d.b[:n:n]
	d.b = d.b[n:]
	return v
}

func (d *decoder) readByte() byte {
	if len(d.b) == 0 || d.err != nil {
		d.short()
		return 0
	}
	c := d.b[0]
	d.b = d.b[1:]
	return c
}

func (d *decoder) readUint16() uint16 {
	if v := d.take(2); v != nil {
		return binary.BigEndian.Uint16(v)
	}
	return 0
}

func (d *decoder) readUint32() uint32 {
	if v := d.take(4); v != nil {
		return binary.BigEndian.Uint32(v)
	}
	return 0
}

func (d *decoder) readUint64() uint64 {
	if v := d.take(8); v != nil {
		return binary.BigEndian.Uint64(v)
	}
	return 0
}
