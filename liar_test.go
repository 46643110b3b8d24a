package memberlist

import (
	"crypto/ed25519"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

// What one node with an Identity does with the messages of a malicious member. For whole clusters see internal/test/clustertest.

// startFirstUse starts a quiet node that knows friend, which has the returned Identity.
func startFirstUse(t *testing.T) (*Memberlist, *tapTransport, *Identity) {
	c, tap := tapConfig("self")
	c.Identity = &Identity{Key: ownKey(1)}
	m, id := start(t, c), &Identity{Key: ownKey(2)}
	m.tell(signedRecord("friend", 1, id))
	return m, tap, id
}

func (m *Memberlist) tell(messages ...interface{ Append([]byte) []byte }) {
	for _, msg := range messages {
		m.receive(packetOf(msg.Append(nil)))
	}
	synctest.Wait()
}

// asked takes the packets from tap. It returns the sequence number of the last ping that asks the named
// member for its record, or 0.
func asked(tap *tapTransport, name string) (seq uint32) {
	for _, p := range tap.take() {
		var ping wire.Ping
		body, _ := wire.CutChecksum(p.buf)
		if _, err := ping.Decode(body[1:]); err == nil && ping.Ask && string(ping.Node) == name {
			seq = ping.SeqNo
		}
	}
	return seq
}

// A liar can guess one sequence number of 32 bits, because a packet holds a thousand acks, and the liar can
// make the node ask all members at once. So only two answers in a row change a key.
func TestOneGuessedAckChangesNoKey(t *testing.T) {
	forged := signedRecord("friend", 2, &Identity{Key: ownKey(3)})
	for name, answer := range map[string][]byte{"another key": forged.Append(nil)[1:], "no key": nil} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m, tap, id := startFirstUse(t)
				kept := func() bool {
					key, _ := m.MemberKey("friend")
					return key.Equal(id.publicKey())
				}
				for range 2 {
					m.tell(forged)
					guessed := wire.Ack{SeqNo: asked(tap, "friend"), Alive: answer}
					if m.tell(guessed, guessed); !kept() {
						t.Fatal("the key has changed")
					}
					m.tell(wire.Ack{SeqNo: asked(tap, "friend"), Alive: signedRecord("friend", 1, id).Append(nil)[1:]})
					time.Sleep(time.Second)
				}
				m.tell(forged)
				for range 2 {
					m.tell(wire.Ack{SeqNo: asked(tap, "friend"), Alive: answer})
				}
				if kept() {
					t.Error("two answers do not count")
				}
			})
		})
	}
}

// The liar uses up the node's limits for checks of signatures and for inquiries. The node still asks the suspect.
func TestFloodOfQuestionsHidesNoRefutation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, tap, id := startFirstUse(t)
		invented := signedRecord("", 1, &Identity{Key: ownKey(3)})
		for i := range 2 * checksPerSecond {
			invented.Node = fmt.Append(nil, "invented", i)
			flagged := invented
			flagged.Vsn = wire.Credential{}.Into(invented.Vsn)
			m.tell(invented, flagged)
		}
		m.tell(wire.Suspect{Incarnation: 1, Node: friend.Node, From: []byte("liar")}, signedRecord("friend", 2, id))
		if m.incarnationOf("friend") != 1 || asked(tap, "friend") == 0 {
			t.Errorf("friend has the incarnation %d, and was not asked", m.incarnationOf("friend"))
		}
	})
}

// The node does not gossip an unsigned goodbye of a member with a key. So the member can refute the
// goodbye only if the node asks it.
func TestNewcomerIsAskedAboutItsGoodbye(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, tap, id := startFirstUse(t)
		time.Sleep(time.Second)
		var names []string // the node has had no packet from these members
		for i := range 20 {
			names = append(names, fmt.Sprint("new", i))
			record := signedRecord(names[i], 1, id)
			record.Addr, record.Vsn = []byte{10, 0, 0, 1}, wire.WithoutSignature(record.Vsn)
			m.tell(record)
		}
		for _, name := range names {
			m.tell(wire.Dead{Incarnation: 1, Node: []byte(name), From: []byte(name)})
		}
		time.Sleep(2 * time.Second)
		synctest.Wait()
		sent, left := tap.take(), 0
		for _, name := range names {
			if find(m, name) != nil {
				continue
			}
			if left++; !slices.ContainsFunc(sent, func(p tapPacket) bool { return p.to.Name == name }) {
				t.Errorf("%s has left, and was not asked", name)
			}
		}
		if left == 0 || len(sent) > 8 {
			t.Errorf("%d members have left, after %d pings", left, len(sent))
		}
	})
}

// mergeRecords merges a table of these records, as the listener of a push/pull or as its dialer.
func mergeRecords(t *testing.T, m *Memberlist, dialed, join bool, records ...wire.Alive) {
	b := wire.PushPullHeader{Nodes: len(records), Join: join}.Append(nil)
	for _, a := range records {
		b = stateOf(a).Append(b)
	}
	r, remote := readPushPull(t, m, b)
	defer r.close()
	remote.asked = dialed
	m.mergeNodes(remote)
	synctest.Wait()
}

func TestFloodOfTablesKeepsNoNewcomerOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, _, sink, id := startCertified(t)
		flood := slices.Repeat([]wire.Alive{signedRecord("invented", 1, id)}, checksPerSecond+10)
		record := func(name string) wire.Alive { return signedRecord(name, 1, certifiedIdentity(t, name, ownKey(3))) }
		if mergeRecords(t, m, false, true, flood...); !slices.Contains(sink.Reasons(), reason.TooManySignatures.String()) {
			t.Fatal("all records were checked")
		}
		if mergeRecords(t, m, false, true, record("joins")); find(m, "joins") == nil {
			t.Error("a node whose Join has succeeded is no member")
		}
		if mergeRecords(t, m, true, false, record("joins"), record("listed")); find(m, "listed") == nil {
			t.Error("a table that the node has asked for brings no member")
		}
	})
}

// A liar can drive a member's incarnation up to the limit that the member's own clock sets. If that clock is
// ahead, the member's refutations are above this node's limit. They count anyway, because they are signed.
func TestSignedRecordsNeedNoRightClock(t *testing.T) {
	for name, identity := range map[string]func(t *testing.T, name string, key ed25519.PrivateKey) *Identity{
		"Require": func(_ *testing.T, _ string, key ed25519.PrivateKey) *Identity {
			return &Identity{Key: key, Require: true}
		},
		"authority": func(t *testing.T, name string, key ed25519.PrivateKey) *Identity {
			id := certifiedIdentity(t, name, key)
			id.Require = false
			return id
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, _ := tapConfig("self")
				c.Identity = identity(t, "self", ownKey(1))
				m, id, high := start(t, c), identity(t, "friend", ownKey(2)), uint32(time.Now().AddDate(0, 2, 0).Unix())
				first := signedRecord("friend", high, id)
				first.Vsn = wire.ForNewcomer(first.Vsn)
				m.tell(first, wire.Suspect{Incarnation: high, Node: friend.Node, From: []byte("liar")}, signedRecord("friend", high+1, id))
				if n := find(m, "friend"); n == nil || n.State != StateAlive || m.incarnationOf("friend") != high+1 {
					t.Errorf("friend is %v", n)
				}
				if m.tell(signedRecord("self", high, id)); m.incarnationOf("self") >= high {
					t.Error("the node has gone beyond its own limit")
				}
			})
		})
	}
}

// The liar's record arrives first. It has the member's true key and a late start, but no signature.
func TestUnsignedStartIsNotBelieved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, tap, id := startFirstUse(t)
		forged, real := signedRecord("new", 1000, id), signedRecord("new", 1, id)
		forged.Vsn = wire.Credential{Key: id.publicKey(), Started: 1000}.Into(forged.Vsn)
		m.tell(forged, real)
		if m.tell(wire.Ack{SeqNo: asked(tap, "new"), Alive: real.Append(nil)[1:]}); string(find(m, "new").Meta) != "1" {
			t.Errorf("the metadata is %q", find(m, "new").Meta)
		}
	})
}

// shutOut forges a packet in the session of the node "from". The node "at" then refuses that session for 30 s.
func shutOut(from, at *Memberlist) {
	var cipher seal.Cipher
	key := from.config.Keyring.primary()
	h := from.beginSeal(&cipher, key, new(seal.Scope))
	h[seal.HeaderLen-4] += 0x40 // the sequence number
	cipher.Reset(&key.Key, &h, new(seal.Scope))
	at.receive(packetOf(cipher.Seal(h[:], []byte{byte(wire.TypeUser)})))
}

// After a flood of signatures only an inquiry brings a refutation, and forged sessions stop inquiries.
func TestForgedSessionsAndAFloodOfSignaturesBuryNobody(t *testing.T) {
	for name, lie := range map[string]swim.Message{
		"accusation": {Type: wire.TypeSuspect, Suspect: wire.Suspect{Node: []byte("b"), From: []byte("liar")}},
		"verdict":    {Type: wire.TypeDead, Dead: wire.Dead{Node: []byte("b"), From: []byte("liar")}},
		"goodbye":    {Type: wire.TypeDead, Dead: wire.Dead{Node: []byte("b"), From: []byte("b")}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var user userDelegate
				a, b := pair(t, func(i int, c *Config) {
					required(c)
					c.Identity, c.Events = &Identity{Key: ownKey(byte(1 + i))}, &user
					c.DisableTcpPings, c.PushPullInterval = true, 1000*time.Hour
				})
				time.Sleep(time.Minute)
				user.take()
				shutOut(a, b)
				shutOut(b, a)
				a.identity.mu.Lock()
				a.identity.gossip.Take(time.Now(), time.Hour, 0) // as a flood does
				a.identity.pulled.Take(time.Now(), time.Hour, 0) // as the liar's long answer to a push/pull does
				a.identity.mu.Unlock()
				lie.Suspect.Incarnation, lie.Dead.Incarnation = a.incarnationOf("b"), a.incarnationOf("b")
				a.feed(&lie)
				time.Sleep(25 * time.Second)
				if events := user.take(); len(events) > 0 {
					t.Errorf("events: %v", events)
				}
			})
		})
	}
}
