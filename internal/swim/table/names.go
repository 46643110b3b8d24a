package table

import (
	"hash/maphash"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// nameIndex finds members by name. It is a hash table with linear probing. A slot holds
// only the member's index in the list of all members. So a name takes 5 to 6 bytes.
// A map from strings to pointers takes about 41. The zero value is ready for use.
//
// The seed is random, so that an attacker cannot choose names that collide. It has no
// influence on what is found.
type nameIndex struct {
	seed  maphash.Seed
	slots []uint32 // index + 1 in the lower bits, bits of the hash above them; 0 if free
}

const (
	indexBits = 19
	indexMask = 1<<indexBits - 1
)

const _ = uint(indexMask - swim.MaxMembers) // does not compile unless every index fits

// find returns the member with that name, or nil. all is the list that the index refers to.
func (x *nameIndex) find(name []byte, all []*Member) *Member {
	if len(x.slots) == 0 {
		return nil
	}
	hash := x.hash(name)
	for at := x.home(hash); x.slots[at] != 0; at = x.next(at) {
		// Compare the hash bits in the slot first, which rules out all but one in 8192 other names.
		if slot := x.slots[at]; slot&^indexMask == tagOf(hash) {
			if m := all[slot&indexMask-1]; m.node.Name == string(name) {
				return m
			}
		}
	}
	return nil
}

// add puts the last member of all into the index, which already holds the others.
func (x *nameIndex) add(all []*Member) {
	last := len(all) - 1
	// Grow when 80 % of the slots are used, or the search for an unknown name would take long.
	if len(all) > len(x.slots)/5*4 {
		x.rebuild(len(all)+len(all)/4+8, all[:last])
	}
	x.put(x.hashOf(all[last]), last)
}

// slotOf returns the index of the slot of m, which must be indexed.
func (x *nameIndex) slotOf(m *Member, all []*Member) int {
	at := x.home(x.hashOf(m))
	for all[x.slots[at]&indexMask-1] != m {
		at = x.next(at)
	}
	return at
}

// indexOf returns the index in all of m, which must be indexed.
func (x *nameIndex) indexOf(m *Member, all []*Member) uint32 {
	return x.slots[x.slotOf(m, all)]&indexMask - 1
}

// remove frees the slot of m. It reinserts the members in the following slots, because a search
// ends at a free slot.
func (x *nameIndex) remove(m *Member, all []*Member) {
	at := x.slotOf(m, all)
	x.slots[at] = 0
	for at = x.next(at); x.slots[at] != 0; at = x.next(at) {
		index := int(x.slots[at]&indexMask - 1)
		x.slots[at] = 0
		x.put(x.hashOf(all[index]), index)
	}
}

// renumber updates the slots after members have moved in the list. numbers[old index + 1] is the
// new index + 1, and numbers[0] is 0.
func (x *nameIndex) renumber(numbers []uint32) {
	for at, slot := range x.slots {
		x.slots[at] = slot&^indexMask | numbers[slot&indexMask]
	}
}

// reserve makes room for n members if there is less.
func (x *nameIndex) reserve(n int, all []*Member) {
	if n > len(x.slots) {
		x.rebuild(n, all)
	}
}

// rebuild recreates the index of all members, with room for n.
func (x *nameIndex) rebuild(n int, all []*Member) {
	if x.slots == nil {
		x.seed = maphash.MakeSeed()
	}
	x.slots = make([]uint32, (n+3)/4*5)
	for index, m := range all {
		x.put(x.hashOf(m), index)
	}
}

func (x *nameIndex) put(hash uint32, index int) {
	at := x.home(hash)
	for x.slots[at] != 0 {
		at = x.next(at)
	}
	x.slots[at] = tagOf(hash) | uint32(index+1)
}

func (x *nameIndex) hash(name []byte) uint32 { return uint32(maphash.Bytes(x.seed, name)) }

func (x *nameIndex) hashOf(m *Member) uint32 { return x.hash(wire.Bytes(m.node.Name)) }

// home returns the slot where the search for a hash begins.
func (x *nameIndex) home(hash uint32) int {
	return int(uint64(hash) * uint64(len(x.slots)) >> 32)
}

func (x *nameIndex) next(at int) int {
	at++
	if at == len(x.slots) {
		return 0
	}
	return at
}

// tagOf returns the bits of a hash that are kept in its slot. They are the lowest ones,
// because home depends on the highest.
func tagOf(hash uint32) uint32 { return hash << indexBits }
