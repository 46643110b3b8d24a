package nodetest

import (
	"crypto/ed25519"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/wire"
)

// What one node with an Identity does with the messages of a malicious member. For whole clusters see internal/test/clustertest.

// startFirstUse starts a quiet node that knows friend, which has the returned Identity.
func startFirstUse(t *testing.T) (*memberlist.Memberlist, *TapTransport, *memberlist.Identity) {
	c, tap := TapConfig("self")
	c.Identity = &memberlist.Identity{Key: OwnKey(1)}
	m, id := Start(t, c), &memberlist.Identity{Key: OwnKey(2)}
	Tell(m, SignedRecord("friend", 1, id))
	return m, tap, id
}

// asked takes the packets from tap. It returns the sequence number of the last ping that asks the named
// member for its record, or 0.
func asked(tap *TapTransport, name string) (seq uint32) {
	for _, p := range tap.Take() {
		var ping wire.Ping
		body, _ := wire.CutChecksum(p.Buf)
		if _, err := ping.Decode(body[1:]); err == nil && ping.Ask && string(ping.Node) == name {
			seq = ping.SeqNo
		}
	}
	return seq
}

// A malicious member can guess one sequence number of 32 bits, because a packet holds a thousand
// acks, and the malicious member can make the node ask all members at once. So only two answers in
// a row change a key.
func TestOneGuessedAckChangesNoKey(t *testing.T) {
	forged := SignedRecord("friend", 2, &memberlist.Identity{Key: OwnKey(3)})
	for name, answer := range map[string][]byte{"another key": forged.Append(nil)[1:], "no key": nil} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m, tap, id := startFirstUse(t)
				kept := func() bool {
					key, _ := m.MemberKey("friend")
					return key.Equal(PublicKeyOf(id.Key))
				}
				for range 2 {
					Tell(m, forged)
					guessed := wire.Ack{SeqNo: asked(tap, "friend"), Alive: answer}
					Tell(m, guessed, guessed)
					if !kept() {
						t.Fatal("the key has changed")
					}
					Tell(m, wire.Ack{SeqNo: asked(tap, "friend"), Alive: SignedRecord("friend", 1, id).Append(nil)[1:]})
					time.Sleep(time.Second)
				}
				Tell(m, forged)
				for range 2 {
					Tell(m, wire.Ack{SeqNo: asked(tap, "friend"), Alive: answer})
				}
				if kept() {
					t.Error("two answers do not count")
				}
			})
		})
	}
}

// The malicious member uses up the node's limits for checks of signatures and for inquiries. The
// node still asks the suspect.
func TestFloodOfQuestionsHidesNoRefutation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, tap, id := startFirstUse(t)
		forgedMember := SignedRecord("", 1, &memberlist.Identity{Key: OwnKey(3)})
		for i := range 2 * ChecksPerSecond {
			forgedMember.Node = fmt.Append(nil, "invented", i)
			flagged := forgedMember
			flagged.Vsn = wire.Credential{}.Into(forgedMember.Vsn)
			Tell(m, forgedMember, flagged)
		}
		Tell(m, wire.Suspect{Incarnation: 1, Node: Friend.Node, From: []byte("liar")}, SignedRecord("friend", 2, id))
		if IncarnationOf(m, "friend") != 1 || asked(tap, "friend") == 0 {
			t.Errorf("friend has the incarnation %d, and was not asked", IncarnationOf(m, "friend"))
		}
	})
}

// The node does not gossip an unsigned leave message of a member with a key. So the member can refute the
// leave message only if the node asks it.
func TestNewMemberIsAskedAboutItsLeaveMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, tap, id := startFirstUse(t)
		time.Sleep(time.Second)
		var names []string // the node has had no packet from these members
		for i := range 20 {
			names = append(names, fmt.Sprint("new", i))
			record := SignedRecord(names[i], 1, id)
			record.Addr, record.Vsn = []byte{10, 0, 0, 1}, wire.WithoutSignature(record.Vsn)
			Tell(m, record)
		}
		for _, name := range names {
			Tell(m, wire.Dead{Incarnation: 1, Node: []byte(name), From: []byte(name)})
		}
		time.Sleep(2 * time.Second)
		synctest.Wait()
		sent, left := tap.Take(), 0
		for _, name := range names {
			if Find(m, name) != nil {
				continue
			}
			left++
			if !slices.ContainsFunc(sent, func(p TapPacket) bool { return p.To.Name == name }) {
				t.Errorf("%s has left, and was not asked", name)
			}
		}
		if left == 0 || len(sent) > 8 {
			t.Errorf("%d members have left, after %d pings", left, len(sent))
		}
	})
}

// A malicious member can drive a member's incarnation up to the limit that the member's own clock
// sets. If that clock is ahead, the member's refutations are above this node's limit. They count
// anyway, because they are signed.
func TestSignedRecordsNeedNoRightClock(t *testing.T) {
	for name, identity := range map[string]func(t *testing.T, name string, key ed25519.PrivateKey) *memberlist.Identity{
		"Require": func(_ *testing.T, _ string, key ed25519.PrivateKey) *memberlist.Identity {
			return &memberlist.Identity{Key: key, Require: true}
		},
		"authority": func(t *testing.T, name string, key ed25519.PrivateKey) *memberlist.Identity {
			id := CertifiedIdentity(t, name, key)
			id.Require = false
			return id
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				time.Sleep(time.Until(time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC))) // the year 2000 counts as a clock that has not been set
				c, _ := TapConfig("self")
				c.Identity = identity(t, "self", OwnKey(1))
				m, id, high := Start(t, c), identity(t, "friend", OwnKey(2)), uint32(time.Now().AddDate(0, 2, 0).Unix())
				first := SignedRecord("friend", high, id)
				first.Vsn = wire.ForNewMember(first.Vsn)
				Tell(m, first, wire.Suspect{Incarnation: high, Node: Friend.Node, From: []byte("liar")}, SignedRecord("friend", high+1, id))
				if n := Find(m, "friend"); n == nil || n.State != memberlist.StateAlive || IncarnationOf(m, "friend") != high+1 {
					t.Errorf("friend is %v", n)
				}
				Tell(m, SignedRecord("self", high, id))
				if IncarnationOf(m, "self") >= high {
					t.Error("the node has gone beyond its own limit")
				}
			})
		})
	}
}

// The malicious member's record arrives first. It has the member's true key and a late start, but
// no signature.
func TestUnsignedStartIsNotAccepted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, tap, id := startFirstUse(t)
		forged, real := SignedRecord("new", 1000, id), SignedRecord("new", 1, id)
		forged.Vsn = wire.Credential{Key: PublicKeyOf(id.Key), Started: 1000}.Into(forged.Vsn)
		Tell(m, forged, real)
		Tell(m, wire.Ack{SeqNo: asked(tap, "new"), Alive: real.Append(nil)[1:]})
		if string(Find(m, "new").Meta) != "1" {
			t.Errorf("the metadata is %q", Find(m, "new").Meta)
		}
	})
}
