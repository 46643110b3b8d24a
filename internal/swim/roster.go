package swim

import "unsafe"

// Roster is the list of members that users see: every node that is neither dead nor left.
// It is not safe for concurrent use.
type Roster struct {
	Nodes []*Node // each points to the first field of a Record whose position is index + 1
}

// Publish replaces was, the previous record of a member, by n. If n is dead or left, the member is
// removed from the list. If users did not see the member before, was is nil or not in the list.
// random(k) returns a number below k.
func (r *Roster) Publish(was, n *Record, random func(int) int) {
	listed := was != nil && was.Position() != 0
	switch gone := n.State == Dead || n.State == Left; {
	case gone && listed:
		last := len(r.Nodes) - 1
		r.put(was.Position(), r.record(last))
		r.Nodes[last] = nil
		r.Nodes = r.Nodes[:last]
		was.setPosition(0)
	case gone:
	case listed:
		r.put(was.Position(), n)
		was.setPosition(0)
	default:
		// A new member gets a random position, because many programs contact the first
		// member of the list, and should not all contact the same one.
		r.Nodes = append(r.Nodes, &n.Node)
		i := random(len(r.Nodes))
		r.put(len(r.Nodes), r.record(i))
		r.put(i+1, n)
	}
}

// Reserve makes room for n nodes.
func (r *Roster) Reserve(n int) { r.Nodes = Reserved(r.Nodes, n) }

// put stores n at a position of the list, counted from 1.
func (r *Roster) put(position int, n *Record) {
	r.Nodes[position-1] = &n.Node
	n.setPosition(position)
}

// record returns the Record whose first field is the node at index i.
func (r *Roster) record(i int) *Record { return (*Record)(unsafe.Pointer(r.Nodes[i])) }

// Position returns the record's index in its Roster plus 1, or 0 if it is in no Roster.
func (r *Record) Position() int {
	return int(r.position[0]) | int(r.position[1])<<8 | int(r.position[2])<<16
}

func (r *Record) setPosition(position int) {
	r.position = [3]byte{byte(position), byte(position >> 8), byte(position >> 16)}
}

// Reserved returns list with capacity for n entries. It returns list unchanged if append would soon
// reach that capacity anyway.
func Reserved[T any](list []T, n int) []T {
	if n <= cap(list)+cap(list)/4 {
		return list
	}
	return append(make([]T, 0, n), list...)
}
