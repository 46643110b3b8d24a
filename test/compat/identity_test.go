package compat

import (
	"crypto/ed25519"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
)

var authority = ed25519.NewKeyFromSeed(key32)

var certifiedMode = mode{name: "members' own keys", configure: func(s *setup, _ bool) { s.certified = true }}

func certified(name string) *memberlist.Identity {
	public, key, _ := ed25519.GenerateKey(nil)
	certificate, err := memberlist.SignMember(authority, "", name, public, time.Now().AddDate(1, 0, 0))
	if err != nil {
		panic(err)
	}
	return &memberlist.Identity{Key: key, Certificate: certificate, Authorities: []ed25519.PublicKey{authority.Public().(ed25519.PublicKey)}}
}

// startCertified joins all nodes through the first, and waits until ours know each other's keys.
func (c *cluster) startCertified() {
	c.start()
	for _, n := range c.nodes[1:] {
		if err := n.join(c.nodes[0].addr()); err != nil {
			c.t.Fatal(err)
		}
	}
	c.eventually(10*c.unit, "keys", c.keysKnown)
}

func (c *cluster) keysKnown() string {
	for _, n := range c.of(ours) {
		for _, about := range c.of(ours) {
			if key, _ := n.(*ourNode).list.MemberKey(about.name()); !key.Equal(about.(*ourNode).conf.Identity.Key.Public()) {
				return fmt.Sprintf("%s has the key %x for %s", n.name(), key, about.name())
			}
		}
	}
	return ""
}

// A program may end as soon as Leave returns. By then a member that reads the signature has the leave message.
func TestSignedLeaveMessageGoesToMembersWithKeys(t *testing.T) {
	for range 10 {
		bubble(t, func(t *testing.T) {
			c := newCluster(t, newMemory(), certifiedMode, fakePace, proportion{2, 12, ours})
			defer c.close()
			c.startCertified()
			leaver, other := c.of(ours)[0], c.of(ours)[1]
			if err := leaver.leave(c.unit); err != nil {
				t.Fatal(err)
			}
			leaver.shutdown()
			c.wait(10 * time.Millisecond)
			if _, listed := other.members()[leaver.name()]; listed {
				t.Errorf("%s still lists %s", other.name(), leaver.name())
			}
		})
	}
}

// All nodes join through v0.7.0, whose tables have no keys.
//
// Gossip misses one of ten members with one update in some thousands, and this test waits for each of 100 updates.
// So the nodes of v0.7.0 tell all members: each of ours hears of each update, at least without the signature.
func TestIdentitiesAmongUnmodifiedMembers(t *testing.T) {
	bubble(t, func(t *testing.T) {
		loud := mode{configure: func(s *setup, _ bool) { s.certified, s.tellsAll = true, 9 }}
		c := newCluster(t, newMemory(), loud, fakePace, proportion{5, 5, theirs})
		defer c.close()
		c.startCertified()
		oursKnow := func(about node) func() string {
			return func() string {
				for _, n := range c.of(ours) {
					if got, want := n.members()[about.name()], truth([]node{about})[about.name()]; got != want {
						return fmt.Sprintf("%s sees %q, not %q", n.name(), got, want)
					}
				}
				return ""
			}
		}
		for i := range 100 {
			n := c.of(ours)[i%5]
			n.book().setMeta(fmt.Sprint("update ", i))
			go n.updateNode(time.Second)
			c.eventually(time.Second, "an update", oursKnow(n))
			c.wait(time.Second)
		}

		leaver, since := c.of(ours)[0], c.marks()
		c.remove(leaver)
		if err := leaver.leave(c.unit); err != nil {
			t.Fatal(err)
		}
		leaver.shutdown()
		c.wait(time.Second)
		for _, n := range c.of(ours) {
			if events := n.book().eventsSince(since[n]); !slices.Equal(events, []event{{"leave", leaver.name(), true}}) {
				t.Errorf("%s was told %v", n.name(), events)
			}
		}

		back := c.add(ours, c.setup(leaver.name(), false)) // with a new key and certificate
		if err := back.join(c.nodes[0].addr()); err != nil {
			t.Fatal(err)
		}
		c.eventually(time.Second, "the restart", oursKnow(back))
		c.eventually(10*c.unit, "the new key", c.keysKnown)
		c.eventually(3*c.unit, "agreement with v0.7.0", agree(c.nodes))
	})
}

// v0.7.0 takes the place of one member after the other. It can neither sign nor read version 2 of the encryption.
func TestRollbackFromSealPreferredWithIdentities(t *testing.T) {
	protected := mode{configure: func(s *setup, migrated bool) {
		encrypted(5, key32)(s, migrated)
		s.certified, s.policy = true, memberlist.SealPreferred
	}}
	for _, how := range []string{"leaves", "restarts", "restarts and keeps updating"} {
		t.Run(how, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				c := newCluster(t, newMemory(), protected, fakePace, proportion{4, 0, ours})
				defer c.close()
				c.startCertified()
				for _, old := range c.of(ours) {
					c.wait(c.unit)
					c.remove(old)
					if how == "leaves" {
						if err := old.leave(c.unit); err != nil {
							t.Fatal(err)
						}
					}
					old.shutdown()
					s := c.setup(old.name(), false)
					s.meta = "rolled back"
					n := c.add(theirs, s)
					if err := n.join(c.nodes[0].addr()); err != nil {
						t.Fatal(err)
					}
					c.eventually(3*c.unit, "the new metadata", func() string {
						if how == "restarts and keeps updating" {
							n.updateNode(time.Millisecond)
						}
						return agree(c.nodes)()
					})
					c.liveOn(true)
				}
			})
		})
	}
}
