package broadcast

import (
	"maps"
	"slices"
	"time"
)

// unconfirmed has the messages of this node that no other member is known to have. A request and its answer rarely
// both cross a bad link, and if the sender stops, all members miss such a message. So the sender repeats it, until a
// copy comes back or an ack covers it.
//
// A sender that loses 80 % in each direction gets about 8 KB a second through, counting 25 bytes
// and its name for each message. More can cause Missed on all members.
type unconfirmed struct {
	made    map[uint64]time.Time // by number
	urgent  uint64               // messages up to this number do not wait for resendAfter
	repeats int
	resent  uint64 // the last message that was repeated
}

// resendAfter is how long a copy may take to come back in the batches of others.
const resendAfter = time.Second

// confirmUpTo handles the ack of a member that lacks nothing up to that number, and since its Create.
func (u *unconfirmed) confirmUpTo(last uint64, created time.Time) {
	maps.DeleteFunc(u.made, func(number uint64, made time.Time) bool { return number <= last && !made.Before(created) })
}

// hasUpTo reports whether a message up to that number is unconfirmed.
func (u *unconfirmed) hasUpTo(last uint64) bool {
	for number := range u.made {
		if number <= last {
			return true
		}
	}
	return false
}

// overdue returns the numbers of the messages to repeat, beginning behind the last one that was.
func (u *unconfirmed) overdue(now time.Time) (numbers []uint64) {
	for number, made := range u.made {
		if number <= u.urgent || now.Sub(made) >= resendAfter {
			numbers = append(numbers, number)
		}
	}
	slices.Sort(numbers)
	next, _ := slices.BinarySearch(numbers, u.resent+1)
	return slices.Concat(numbers[next:], numbers[:next])
}

// resend repeats one packet of messages. An empty digest behind it asks for an ack.
func (c *core) resend(now time.Time) {
	u := &c.unconfirmed
	var records []*record
	for _, number := range u.overdue(now) {
		if r := c.store.get(now, c.own.sender, number); r != nil {
			records = append(records, r)
		} else {
			delete(u.made, number)
		}
	}
	peers := slices.DeleteFunc(slices.Clone(c.peers), (*peer).ignores)
	if len(records) == 0 || len(peers) == 0 || c.hasOwnBacklog() {
		return
	}
	packet, n := pack(now, records, c.room)
	u.resent = records[n-1].number
	digest := c.newControl(now, verbDigest, false).packet()
	for _, p := range peers {
		c.emit(p.node, false, append(repeat(packet, p.copies), digest)...)
	}
	anyPeer := peers[c.random(len(peers))].node
	if n < len(records) { // one packet in a tick may not keep up, so ask which messages are really missing
		c.sendOffer(now, anyPeer, copies)
	}
	u.repeats++
	if u.repeats%tcpShare == 0 { // UDP may be blocked
		digest = c.newControl(now, verbDigest, true).packet()
		all, _ := pack(now, records, maxAnswer*c.room)
		c.emit(anyPeer, true, append(all, digest[len(magic):]...))
	}
}
