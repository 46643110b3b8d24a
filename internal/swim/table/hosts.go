package table

import (
	"bytes"
	"net/netip"

	"github.com/swimguard/memberlist/internal/swim"
)

// keepTagsFrom is the smallest table for which a cache of host hashes (Table.tags) is worth its
// memory.
const keepTagsFrom = 256

// FindByTag reports whether matches returns true for a member on that host, and how many members it
// has read. The table caches a one-byte hash of each member's host, the tag, and reads only the
// members with the right tag, about one in 256. It may miss a member, because the tags can be out
// of date, and a small table keeps none.
func (t *Table) FindByTag(host netip.Addr, matches func(*Member) bool) (found bool, read int) {
	all := t.all
	tag := hostTag(host.AsSlice())
	if len(all) < keepTagsFrom {
		t.tags = nil
		return false, read
	}
	t.tags = t.tags[:min(len(t.tags), len(all))]
	read += len(all) - len(t.tags)
	t.tags = swim.Reserved(t.tags, len(all))
	for _, m := range all[len(t.tags):] {
		t.tags = append(t.tags, hostTag(m.node.Addr))
	}
	for index := 0; ; index++ {
		i := bytes.IndexByte(t.tags[index:], tag)
		if i < 0 {
			return false, read
		}
		read++
		index += i
		if matches(all[index]) {
			return true, read
		}
	}
}

// RenewTags drops the cached hashes of the members' hosts. Call it when FindByTag has missed a
// member.
func (t *Table) RenewTags() { t.tags = t.tags[:0] }

// hostTag returns a hash of an IP address. It is the same for the 4 and the 16 bytes of an IPv4
// address.
func hostTag(ip []byte) (tag byte) {
	for _, b := range ip {
		tag ^= b
	}
	return tag
}
