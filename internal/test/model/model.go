// Package model does what a transmit queue does in the plainest way: an unordered
// list that is searched for everything. Tests compare the real queues with it.
package model

import (
	"cmp"
	"encoding/binary"
	"slices"
)

// Queue is the model. The zero value is empty.
type Queue[T any] struct {
	Entries []Entry[T]
	lastID  int
}

// Entry is a queued message.
type Entry[T any] struct {
	Msg       []byte
	Name      string
	Value     T
	id        int
	transmits int
}

// compare is the order of the queue.
func (a Entry[T]) compare(b Entry[T]) int {
	return cmp.Or(
		cmp.Compare(a.transmits, b.transmits),
		-cmp.Compare(len(a.Msg), len(b.Msg)),
		-cmp.Compare(a.id, b.id),
	)
}

// Add queues a message, in place of the one with the same name unless name is
// empty, and returns the value of the replaced one.
func (q *Queue[T]) Add(name string, msg []byte, value T) (replaced T, ok bool) {
	for i, e := range q.Entries {
		if name != "" && e.Name == name {
			replaced, ok = e.Value, true
			q.Entries = slices.Delete(q.Entries, i, i+1)
			break
		}
	}
	q.lastID++
	q.Entries = append(q.Entries, Entry[T]{msg, name, value, q.lastID, 0})
	return replaced, ok
}

// Transmit returns the messages for one datagram, and the values of those that
// have been transmitted limit times.
func (q *Queue[T]) Transmit(overhead, room, limit int) (msgs [][]byte, done []T) {
	slices.SortFunc(q.Entries, Entry[T].compare)
	var taken []Entry[T]
	for {
		i := slices.IndexFunc(q.Entries, func(e Entry[T]) bool {
			return room-overhead > 0 && len(e.Msg)+overhead <= room
		})
		if i < 0 {
			break
		}
		taken = append(taken, q.Entries[i])
		room -= len(q.Entries[i].Msg) + overhead
		q.Entries = slices.Delete(q.Entries, i, i+1)
	}
	return q.sent(taken, limit)
}

// TransmitOversize does the same for the first message that does not fit.
func (q *Queue[T]) TransmitOversize(overhead, room, limit int) (msgs [][]byte, done []T) {
	slices.SortFunc(q.Entries, Entry[T].compare)
	for i, e := range q.Entries {
		if room-overhead <= 0 || len(e.Msg)+overhead > room {
			q.Entries = slices.Delete(q.Entries, i, i+1)
			return q.sent([]Entry[T]{e}, limit)
		}
	}
	return nil, nil
}

func (q *Queue[T]) sent(taken []Entry[T], limit int) (msgs [][]byte, done []T) {
	for _, e := range taken {
		msgs = append(msgs, e.Msg)
		e.transmits++
		if e.transmits < limit {
			q.Entries = append(q.Entries, e)
		} else {
			done = append(done, e.Value)
		}
	}
	return msgs, done
}

// Prune removes entries from the end of the order until retain are left, and
// returns their values.
func (q *Queue[T]) Prune(retain int) (removed []T) {
	slices.SortFunc(q.Entries, Entry[T].compare)
	for len(q.Entries) > retain {
		last := len(q.Entries) - 1
		removed = append(removed, q.Entries[last].Value)
		q.Entries = q.Entries[:last]
	}
	return removed
}

// Message returns a message of size bytes, at least 4, that differs from those with
// other numbers.
func Message(number, size int) []byte {
	msg := make([]byte, size)
	binary.BigEndian.PutUint32(msg, uint32(number))
	return msg
}

// Number returns the number of a Message.
func Number(msg []byte) int { return int(binary.BigEndian.Uint32(msg)) }

// SameMessages reports whether a and b hold equal messages in the same order.
func SameMessages(a, b [][]byte) bool {
	return slices.EqualFunc(a, b, func(a, b []byte) bool { return slices.Equal(a, b) })
}
