package core

import (
	"testing"
	"unsafe"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
	"github.com/swimguard/memberlist/internal/transmit"
)

// With one more field, each member of each table would take 16 bytes more.
func TestMemberIsSmall(t *testing.T) {
	if got := unsafe.Sizeof(member{}); got > 48 {
		t.Errorf("a member takes %d bytes", got)
	}
	if got := unsafe.Sizeof(swim.Record{}); got > 96 {
		t.Errorf("a record takes %d bytes", got)
	}
	if got := unsafe.Sizeof(transmit.Entry[update]{}); got > 64 {
		t.Errorf("an update about a member takes %d bytes", got)
	}
}

// A member frees its details when they are empty, because in time each member is probed.
func TestRareIsNotKept(t *testing.T) {
	m := new(member)
	editDetails(m, func(r details) details { r.probe = new(probe); return r })
	editDetails(m, func(r details) details { r.hidden = true; return r })
	if r := detailsOf(m); r.probe == nil || !r.hidden {
		t.Errorf("%+v was set", r)
	}
	editDetails(m, func(r details) details { r.hidden = false; return r })
	if detailsOf(m).probe == nil {
		t.Error("clearing another detail has removed the probe")
	}
	editDetails(m, func(r details) details { r.probe = nil; return r })
	if m.Local != nil {
		t.Errorf("%+v is kept", detailsOf(m))
	}
}

// memberOf returns a member that is in no core's table.
func memberOf(n swim.Node, incarnation uint32) *member {
	return new(table.Table).Insert(&swim.Record{Node: n}, incarnation, protocolStart)
}
