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
	if got := unsafe.Sizeof(transmit.Entry[news]{}); got > 64 {
		t.Errorf("news about a member takes %d bytes", got)
	}
}

// A member frees its details when they are empty, because in time each member is probed.
func TestRareIsNotKept(t *testing.T) {
	m := new(member)
	m.Local.editDetails(func(r *details) { r.probe = new(probe) })
	m.Local.editDetails(func(r *details) { r.hidden = true })
	if r := m.Local.details(); r.probe == nil || !r.hidden {
		t.Errorf("%+v was set", r)
	}
	m.Local.editDetails(func(r *details) { r.hidden = false })
	if m.Local.details().probe == nil {
		t.Error("clearing another detail has removed the probe")
	}
	m.Local.editDetails(func(r *details) { r.probe = nil })
	if m.Local.extra != nil {
		t.Errorf("%+v is kept", *m.Local.extra)
	}
}

// memberOf returns a member that is in no core's table.
func memberOf(n swim.Node, incarnation uint32) *member {
	return new(table.Table[local]).Insert(&swim.Record{Node: n}, incarnation, protocolStart)
}
