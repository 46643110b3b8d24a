package testkit

import (
	"fmt"
	"reflect"
)

// CheckQueue panics if the tiers, buckets or heaps of a *transmit.Queue break an invariant. It reads their private
// fields by reflection, so that every owner of a queue can test with it, and the library ships no such code.
func CheckQueue(queue any) {
	q := reflect.ValueOf(queue).Elem()
	tiers := q.FieldByName("tiers")
	ids := map[uint64]bool{}
	for i := range tiers.Len() {
		transmits, buckets := tiers.Index(i).FieldByName("transmits").Int(), tiers.Index(i).FieldByName("buckets")
		queueHolds(i == 0 || tiers.Index(i-1).FieldByName("transmits").Int() < transmits, "tiers out of order at", transmits)
		queueHolds(buckets.Len() > 0, "empty tier", transmits)
		last := int64(-1)
		for j := range buckets.Len() {
			size, top := buckets.Index(j).FieldByName("size").Int(), buckets.Index(j).FieldByName("top")
			queueHolds(last < size, "buckets out of order at", size)
			queueHolds(!top.IsNil(), "empty bucket", size)
			queueHolds(top.Elem().FieldByName("id").Uint() <= q.FieldByName("lastID").Uint(), "id from the future in bucket", size)
			checkHeap(top, transmits, size, ids)
			last = size
		}
	}
	queueHolds(int64(len(ids)) == q.FieldByName("n").Int(), "wrong count of the entries, which are", len(ids))
}

// checkHeap checks the entries of one bucket, and adds their ids.
func checkHeap(top reflect.Value, transmits, size int64, ids map[uint64]bool) {
	index := func(name string) int {
		f, _ := top.Type().Elem().FieldByName(name)
		return f.Index[0]
	}
	id, sent, length, child, prev, next := index("id"), index("transmits"), index("size"), index("child"), index("prev"), index("Next")
	queueHolds(top.Elem().Field(prev).IsNil() && top.Elem().Field(next).IsNil(), "top with siblings in bucket", size)
	for todo := []reflect.Value{top}; len(todo) > 0; todo = todo[1:] {
		e := todo[0].Elem()
		own := e.Field(id).Uint()
		queueHolds(own != 0 && !ids[own], "an id is zero or used twice:", own)
		ids[own] = true
		queueHolds(e.Field(sent).Int() == transmits && e.Field(length).Int() == size, "wrong tier or bucket for entry", own)
		for before, c := todo[0], e.Field(child); !c.IsNil(); before, c = c, c.Elem().Field(next) {
			queueHolds(c.Elem().Field(prev).Pointer() == before.Pointer(), "wrong back link below entry", own)
			queueHolds(c.Elem().Field(id).Uint() < own, "a newer entry below entry", own)
			todo = append(todo, c)
		}
	}
}

func queueHolds[N int | int64 | uint64](ok bool, broken string, n N) {
	if !ok {
		panic(fmt.Sprintf("transmit.Queue: %s %d", broken, n))
	}
}
