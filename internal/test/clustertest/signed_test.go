package clustertest

import (
	"cmp"
	"crypto"
	"crypto/ed25519"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"log"
	"math"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
	"github.com/swimguard/memberlist/memberlisttest"
)

// trust says how the members of a cluster use keys of their own.
type trust string

const (
	noKeys            trust = ""
	firstUse          trust = "firstuse"
	firstUseRequired  trust = "firstuse-required"
	authority         trust = "authority"
	authorityRequired trust = "authority-required"
)

func eachTrust(t *testing.T, n int, f func(t *testing.T, c *cluster, tr trust)) {
	all := []trust{firstUse, firstUseRequired, authority, authorityRequired}
	for _, tr := range testkit.Size(all, []trust{firstUse, authorityRequired}) {
		t.Run(string(tr), func(t *testing.T) { inCluster(t, n, tr.edit, func(t *testing.T, c *cluster) { f(t, c, tr) }) })
	}
}

func (tr trust) required() bool  { return strings.HasSuffix(string(tr), "-required") }
func (tr trust) certifies() bool { return strings.HasPrefix(string(tr), "authority") }

func (tr trust) edit(conf *memberlist.Config) { conf.Identity = tr.identity(conf.Name, 0) }

// identity returns one of the identities of a name. The certificate of a later generation lasts longer.
func (tr trust) identity(name string, generation int) *memberlist.Identity {
	if tr == noKeys {
		return nil
	}
	key := keyOf(name, generation)
	id := &memberlist.Identity{Key: key, Require: tr.required()}
	if tr.certifies() {
		id.Authorities = []ed25519.PublicKey{public(keyOf("authority", 0))}
		id.Certificate = certify("authority", name, key, 365*24*time.Hour+time.Duration(generation)*time.Second)
	}
	return id
}

func keyOf(name string, generation int) ed25519.PrivateKey {
	seed := sha256.Sum256(fmt.Append(nil, name, generation))
	return ed25519.NewKeyFromSeed(seed[:])
}

func public(key ed25519.PrivateKey) ed25519.PublicKey { return key.Public().(ed25519.PublicKey) }

func certify(by, name string, key ed25519.PrivateKey, lasts time.Duration) []byte {
	certificate, err := memberlist.SignMember(keyOf(by, 0), "", name, public(key), epoch.Add(lasts))
	if err != nil {
		panic(err)
	}
	return certificate
}

// startWith starts a member with the given Identity instead of the one from c.edit. The member does not join.
func (c *cluster) startWith(name string, id *memberlist.Identity, transport *memberlisttest.Transport) *member {
	edit := c.edit
	defer func() { c.edit = edit }()
	c.edit = func(conf *memberlist.Config) { conf.Identity = id }
	return c.create(name, transport)
}

func (m *member) join(other *member) error {
	_, err := m.Join([]string{other.LocalNode().Address()})
	return err
}

// malicious is a member that also sends forged messages to all members.
type malicious struct {
	c *cluster
	*member
	transport *memberlisttest.Transport
}

func (c *cluster) startMalicious() *malicious {
	transport := c.network.Transport("liar")
	l := &malicious{c, c.start("liar", transport), transport}
	c.untilAllSee(repairTime, len(c.members))
	return l
}

func (l *malicious) say(messages ...interface{ Append([]byte) []byte }) {
	for _, msg := range messages {
		for _, m := range l.c.members {
			l.transport.WriteTo(msg.Append(nil), m.LocalNode().Address())
		}
		l.c.settle(10 * time.Millisecond)
	}
}

func recordOf(m *member, incarnation uint32, meta string) wire.Alive {
	n := m.LocalNode()
	return wire.Alive{Incarnation: incarnation, Node: []byte(n.Name), Addr: n.Addr, Port: n.Port, Meta: []byte(meta), Vsn: []byte{1, 5, 2, 0, 0, 0}}
}

// signedAs returns the record with the key and the certificate of id, and a signature by the given key.
func signedAs(a wire.Alive, id *memberlist.Identity, by ed25519.PrivateKey) wire.Alive {
	shown := wire.Credential{Key: public(id.Key.(ed25519.PrivateKey)), Started: math.MaxUint32, Certificate: id.Certificate}
	a.Vsn = shown.Into(a.Vsn)
	shown.Signature = ed25519.Sign(by, wire.AliveStatement(nil, &a, shown))
	a.Vsn = shown.Into(a.Vsn)
	return a
}

// forgeries returns the forms of a member's record that a node can make without the member's key.
func forgeries(tr trust, a wire.Alive) (all []wire.Alive) {
	real, own := tr.identity(string(a.Node), 0), keyOf("liar", 0)
	short := a
	short.Vsn = wire.Credential{Key: public(real.Key.(ed25519.PrivateKey)), Started: math.MaxUint32}.Into(a.Vsn)
	return []wire.Alive{
		a, short, signedAs(a, real, own), signedAs(a, &memberlist.Identity{Key: own}, own), signedAs(a, tr.identity("liar", 0), own),
		signedAs(a, &memberlist.Identity{Key: own, Certificate: certify("liar", string(a.Node), own, 1e6*time.Hour/10)}, own),
	}
}

func leaveMessageOf(m *member, incarnation uint32) wire.Dead {
	return wire.Dead{Incarnation: incarnation, Node: []byte(m.name), From: []byte(m.name)}
}

// highIncarnations returns incarnations above that of any member: a little above, just below the limit, at the
// limit, and beyond it.
func highIncarnations() []uint32 {
	now := uint32(time.Now().Unix())
	return []uint32{now + 1000, now + 1<<22 - 61, now + 1<<22 - 31, now + 1<<22, math.MaxUint32 - 1, math.MaxUint32}
}

// X28 to X30: the attacks come from a member.
func TestMemberCannotSpeakForAnother(t *testing.T) {
	testkit.Long(t)
	testkit.Heavy(t)
	attack := func(c *cluster, tr trust) (victim *member) {
		victim, l := c.members[1], c.startMalicious()
		for _, incarnation := range highIncarnations() {
			moved := recordOf(victim, incarnation, "forged")
			moved.Addr = l.LocalNode().Addr
			wrong := leaveMessageOf(victim, incarnation)
			signature := ed25519.Sign(keyOf("liar", 0), wire.LeaveStatement(nil, wrong.Node, incarnation, math.MaxUint32))
			for i, forged := range forgeries(tr, recordOf(victim, incarnation, "forged")) {
				shown := public(keyOf([]string{"liar", victim.name}[i%2], 0))
				wrong.Sig = wire.Credential{Key: shown, Started: math.MaxUint32, Signature: signature}.LeaveSig()
				l.say(forged, leaveMessageOf(victim, incarnation), wrong, forgeries(tr, moved)[i])
				l.say(wire.Dead{Incarnation: incarnation, Node: []byte(victim.name), From: []byte("liar")})
				c.settle(2 * time.Second)
			}
		}
		return victim
	}
	eachTrust(t, 5, func(t *testing.T, c *cluster, tr trust) {
		victim := attack(c, tr)
		c.settle(repairTime)
		c.all(6)
		c.told(victim.name, "join")
		for _, m := range c.members {
			if key, _ := m.MemberKey(victim.name); !key.Equal(public(keyOf(victim.name, 0))) {
				t.Errorf("%s has the key %x for the victim", m.name, key)
			}
		}
		victim.user.setMeta("true")
		if err := victim.UpdateNode(gossipTime); err != nil {
			t.Fatal(err)
		}
		c.spread("the victim's own update", func(m *member) bool { return string(m.lookup(victim.name).Meta) == "true" })
	})
	t.Run("the same works without keys", func(t *testing.T) {
		inCluster(t, 5, nil, func(t *testing.T, c *cluster) {
			if events := c.members[0].events.About(attack(c, firstUse).name); len(events) < 2 {
				t.Errorf("events: %v", events)
			}
		})
	})
}

func TestMaliciousMemberCannotHideACrash(t *testing.T) {
	eachTrust(t, 5, func(t *testing.T, c *cluster, tr trust) {
		l := c.startMalicious()
		l.say(recordOf(c.members[1], highIncarnations()[2], "")) // takes the victim to the limit
		c.settle(time.Second)
		victim, began := c.crash(1), time.Now()
		for i := uint32(0); !c.everyone(func(m *member) bool { return m.lookup(victim.name) == nil }); i++ {
			for _, refutation := range forgeries(tr, recordOf(victim, highIncarnations()[2]+2+i, "")) {
				l.say(refutation)
			}
			if tr.required() {
				l.say(leaveMessageOf(victim, highIncarnations()[2]))
			}
			c.settle(time.Second)
			if time.Since(began) > 15*time.Second {
				t.Fatal("the crash is still hidden")
			}
		}
		c.told(victim.name, "join fail")
	})
}

// The malicious member forges members at its own address. It has a certificate only for its own
// name.
func TestAuthorityKeepsForgedMembersOut(t *testing.T) {
	inCluster(t, 5, authorityRequired.edit, func(t *testing.T, c *cluster) {
		l := c.startMalicious()
		for i := range 50 {
			forgedMember := recordOf(l.member, uint32(time.Now().Unix()), "")
			forgedMember.Node = fmt.Append(nil, "invented", i) // the authority has certified that name, and its owner is down
			for _, forged := range forgeries(authorityRequired, forgedMember) {
				l.say(forged)
			}
		}
		c.settle(repairTime)
		for _, m := range c.members {
			if events := m.events.All(); len(events) != 6 {
				t.Errorf("%s was told %v", m.name, events)
			}
		}
	})
}

func TestMaliciousMemberCannotGiveAMemberAKey(t *testing.T) {
	inCluster(t, 4, firstUse.edit, func(t *testing.T, c *cluster) {
		victim := c.startWith("old", nil, c.network.Transport("old"))
		victim.join(c.members[0])
		l, own := c.startMalicious(), keyOf("liar", 0)
		c.network.Pause("old") // or its answer would undo the damage before the test looks
		l.say(signedAs(recordOf(victim, 1000, ""), &memberlist.Identity{Key: own}, own))
		for _, m := range c.members {
			if _, ok := m.MemberKey("old"); ok {
				t.Errorf("%s has taken the malicious member's key", m.name)
			}
		}
		c.network.Resume("old")
		if r, err := c.members[0].Readiness(t.Context()); err != nil || !slices.Equal(r.Unsigned, []string{"old"}) {
			t.Errorf("Readiness = %+v, %v", r, err)
		}
	})
}

func TestJoinSaysWhyAnIdentityIsRefused(t *testing.T) {
	testkit.Heavy(t)
	key := keyOf("new", 0)
	for name, test := range map[string]struct {
		id   *memberlist.Identity
		want string
	}{
		"none":              {nil, "(no identity)"},
		"no certificate":    {&memberlist.Identity{Key: key}, "(no identity)"},
		"foreign authority": {&memberlist.Identity{Key: key, Certificate: certify("stranger", "new", key, time.Hour)}, "(authority)"},
		"another name":      {&memberlist.Identity{Key: key, Certificate: certify("authority", "other", key, time.Hour)}, "(authority)"},
		"another key":       {&memberlist.Identity{Key: key, Certificate: certify("authority", "new", keyOf("new", 1), time.Hour)}, "(authority)"},
		"expired":           {&memberlist.Identity{Key: key, Certificate: certify("authority", "new", key, time.Second)}, "(expired)"},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 3, authorityRequired.edit, func(t *testing.T, c *cluster) {
				newMember := c.startWith("new", test.id, c.network.Transport("new"))
				c.remove(3)
				if err := newMember.join(c.members[0]); !errors.Is(err, memberlist.ErrIdentity) || !strings.Contains(err.Error(), test.want) || newMember.NumMembers() != 1 {
					t.Errorf("its Join: %v; it has %d members", err, newMember.NumMembers())
				}
				if err := c.members[1].join(newMember); !errors.Is(err, memberlist.ErrIdentity) || !strings.Contains(err.Error(), test.want) {
					t.Errorf("a member's Join: %v", err)
				}
				c.settle(repairTime)
				c.told("new", "")
			})
		})
	}
}

func TestRefusalOfAnExpiredCertificateShowsTheClock(t *testing.T) {
	inCluster(t, 1, authorityRequired.edit, func(t *testing.T, c *cluster) {
		c.settle(2 * time.Second)
		key := keyOf("new", 0)
		id := &memberlist.Identity{Key: key, Certificate: certify("authority", "new", key, time.Second)}
		err := c.startWith("new", id, c.network.Transport("new")).join(c.members[0])
		if !strings.Contains(fmt.Sprint(err), "m00, whose clock shows 2000-01-01, refuses new") {
			t.Errorf("Join: %v", err)
		}
	})
}

func TestExpiredCertificateThrowsNobodyOut(t *testing.T) {
	var logged lines
	inCluster(t, 3, func(conf *memberlist.Config) {
		authorityRequired.edit(conf)
		conf.Identity.Certificate = certify("authority", conf.Name, keyOf(conf.Name, 0), time.Minute)
		conf.Logger = log.New(&logged, "", 0)
	}, func(t *testing.T, c *cluster) {
		c.settle(2 * time.Minute)
		c.members[1].user.setMeta("later")
		c.members[1].UpdateNode(0)
		c.spread("an update", func(m *member) bool { return string(m.lookup("m01").Meta) == "later" })
		c.quiet()
	})
	if want := "The certificate of this node ends at 2000-01-01T00:01:00Z"; !strings.Contains(strings.Join(logged.text, ""), want) {
		t.Errorf("no line has %q", want)
	}
}

func TestRestartWithAnIdentity(t *testing.T) {
	testkit.Long(t)
	testkit.Heavy(t)
	restartWithAnIdentity(t, func(*cluster) {})
}

// A forged suspect message has raised the incarnation of the former process to the Unix time.
func TestRestartBelowTheFormerIncarnation(t *testing.T) {
	testkit.Long(t)
	testkit.Heavy(t)
	restartWithAnIdentity(t, func(c *cluster) {
		accuser := &malicious{c: c, transport: c.network.Transport("accuser")}
		defer accuser.transport.Shutdown()
		accuser.say(wire.Suspect{Incarnation: uint32(time.Now().Unix()), Node: []byte("m03"), From: []byte("m00")})
		c.settle(repairTime)
	})
}

func restartWithAnIdentity(t *testing.T, before func(*cluster)) {
	for _, key := range []string{"same key", "new key", "no key"} {
		for _, how := range []string{"leaves", "crashes", "leaves and moves", "crashes and moves"} {
			t.Run(key+"/"+how, func(t *testing.T) {
				eachTrust(t, 4, func(t *testing.T, c *cluster, tr trust) {
					id, limit := tr.identity("m03", map[string]int{"new key": 1}[key]), time.Second
					if key == "no key" {
						id = nil
						if tr.required() {
							return // see TestJoinSaysWhyAnIdentityIsRefused
						}
					}
					before(c)
					old := c.remove(3)
					if strings.HasPrefix(how, "leaves") {
						old.Leave(0)
						c.untilGone(100*time.Millisecond, old.name)
						c.told(old.name, "join leave")
					}
					old.Shutdown()
					at, moves := netip.MustParseAddrPort(old.LocalNode().Address()), strings.HasSuffix(how, "moves")
					if moves {
						at = netip.AddrPort{}
					}
					transport, err := c.network.TransportAt("restarted", at)
					if err != nil {
						t.Fatal(err)
					}
					switch {
					case moves && key == "no key" && tr.certifies():
						limit = 2 * repairTime // the name belongs to the certificate until the member is forgotten
					case how == "crashes and moves" && !(key == "new key" && tr.certifies()):
						limit = 10 * time.Second // the time of a death
					}
					restarted := c.startWith(old.name, id, transport)
					restarted.user.setMeta("again")
					restarted.UpdateNode(0)
					if err := restarted.join(c.members[0]); err != nil {
						t.Fatal(err)
					}
					want, _ := restarted.MemberKey(old.name)
					c.until(limit, "all know the new process and its key", func() bool {
						return c.everyone(func(m *member) bool {
							n := m.lookup(old.name)
							got, _ := m.MemberKey(old.name)
							return n != nil && string(n.Meta) == "again" && n.Address() == transport.Addr() && slices.Equal(got, want)
						})
					})
					c.settle(repairTime)
					c.all(4)
				})
			})
		}
	}
}

// The thief runs with the stolen key and certificate, and answers. The owner gets a new key.
func TestLongerCertificateTakesTheNameFromAThief(t *testing.T) {
	inCluster(t, 4, authorityRequired.edit, func(t *testing.T, c *cluster) {
		thief := c.remove(3)
		owner := c.startWith(thief.name, authorityRequired.identity(thief.name, 1), c.network.Transport("owner"))
		owner.join(c.members[0])
		owns := func(m *member) bool { return m.lookup(owner.name).Address() == owner.LocalNode().Address() }
		c.until(time.Second, "the owner has its name", func() bool { return c.everyone(owns) })
		if status := owner.Status(); status.NameTakenBy != "" {
			t.Errorf("the owner's status: %v", status)
		}
		for range 20 {
			thief.UpdateNode(time.Second)
			thief.join(c.members[1])
			c.settle(5 * time.Second)
			if !c.everyone(owns) {
				t.Fatal("the thief has the name again")
			}
		}
	})
}

// remoteSigner is a signer that can be slow or fail.
type remoteSigner struct {
	ed25519.PrivateKey
	delay  time.Duration
	broken atomic.Bool
	calls  atomic.Int32
}

func (s *remoteSigner) Sign(rand io.Reader, digest []byte, opts crypto.SignerOpts) ([]byte, error) {
	s.calls.Add(1)
	time.Sleep(s.delay)
	if s.broken.Load() {
		return nil, errors.New("the signer is down")
	}
	return s.PrivateKey.Sign(rand, digest, opts)
}

func withRemoteSigner(t *testing.T, tr trust, delay time.Duration, f func(t *testing.T, c *cluster, victim *member, signer *remoteSigner)) {
	signer := &remoteSigner{PrivateKey: keyOf("m01", 0), delay: delay}
	inCluster(t, 4, func(conf *memberlist.Config) {
		tr.edit(conf)
		if conf.Name == "m01" {
			conf.Identity.Key = signer
		}
	}, func(t *testing.T, c *cluster) {
		f(t, c, c.members[1], signer)
		c.settle(delay + time.Second) // for a signature in progress
	})
}

func TestAccuserCannotOutrunTheSigner(t *testing.T) {
	testkit.Long(t)
	testkit.Heavy(t)
	for _, delay := range []time.Duration{0, 300 * time.Millisecond} {
		withRemoteSigner(t, firstUse, delay, func(t *testing.T, c *cluster, victim *member, signer *remoteSigner) {
			l, began := c.startMalicious(), time.Now()
			for incarnation := highIncarnations()[0]; time.Since(began) < 30*time.Second; incarnation += 2 {
				l.say(wire.Dead{Incarnation: incarnation, Node: []byte(victim.name), From: []byte("liar")}, leaveMessageOf(victim, incarnation+1))
			}
			c.settle(gossipTime)
			c.all(5)
			c.quiet()
			if calls := signer.calls.Load(); calls > 20*31 {
				t.Errorf("%d signatures in 30 s", calls)
			}
		})
	}
}

func TestBrokenSignerDelaysOnlyItsOwnUpdates(t *testing.T) {
	withRemoteSigner(t, authorityRequired, 0, func(t *testing.T, c *cluster, victim *member, signer *remoteSigner) {
		signer.broken.Store(true)
		victim.user.setMeta("new")
		if err := victim.UpdateNode(repairTime); !errors.Is(err, memberlist.ErrTimeout) {
			t.Errorf("UpdateNode = %v", err)
		}
		c.start("late", c.network.Transport("late")).join(victim)
		c.untilAllSee(gossipTime, 5)
		c.told(victim.name, "join")
		signer.broken.Store(false)
		c.until(2*time.Second, "the update arrives", func() bool {
			return c.everyone(func(m *member) bool { return string(m.lookup(victim.name).Meta) == "new" })
		})
		signer.broken.Store(true)
		if err := victim.Leave(gossipTime); err != nil {
			t.Errorf("Leave = %v", err)
		}
	})
}

func TestUpdateNodeWaitsForTheSignature(t *testing.T) {
	withRemoteSigner(t, firstUse, 3*time.Second, func(t *testing.T, c *cluster, victim *member, _ *remoteSigner) {
		victim.user.setMeta("new")
		if err := victim.UpdateNode(0); err != nil {
			t.Fatal(err)
		}
		c.settle(10 * time.Millisecond)
		c.told(victim.name, "join update")
	})
}

// sent returns the bytes of packets and of streams so far, for each member.
func (c *cluster) sent() int {
	s := c.network.Stats()
	return int(s.SentBytes+s.StreamBytes) / len(c.members)
}

func TestIdleMembersDoNotRepeatTheirKeys(t *testing.T) {
	testkit.Long(t)
	testkit.Heavy(t)
	const n, rounds = 16, 10
	idle := func(tr trust) (bytes int) {
		inCluster(t, n, tr.edit, func(t *testing.T, c *cluster) {
			c.settle(repairTime)
			before := c.sent()
			c.settle(rounds * 30 * time.Second)
			bytes = (c.sent() - before) / rounds
		})
		return bytes
	}
	// Each of the two tables in a push/pull has the credential of its sender, and longer incarnations.
	without, with := idle(noKeys), idle(authorityRequired)
	t.Logf("bytes of a member in 30 s: %d without keys, %d with certificates", without, with)
	if with-without > 4*wire.MaxCredentialLen {
		t.Error("that is too much")
	}
}

// massJoin lets 128 members join within 0.1 s. It returns the time until all know each other, and
// the bytes that an average member has sent in 10 s.
func massJoin(t *testing.T, tr trust, seed uint64) (took time.Duration, bytes int) {
	const n = 128
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, seed, func(conf *memberlist.Config) {
			tr.edit(conf)
			conf.Delegate, conf.Logger = nil, log.New(io.Discard, "", 0)
		})
		for i := range n {
			c.create(memberName(i), c.network.Transport(memberName(i)))
		}
		began := time.Now()
		var joins sync.WaitGroup
		for _, m := range c.members[1:] {
			time.Sleep(100 * time.Millisecond / n)
			joins.Go(func() { m.join(c.members[0]) })
		}
		joins.Wait()
		c.untilAllSee(2*repairTime, n)
		took = time.Since(began)
		c.settle(10*time.Second - took)
		bytes = c.sent()
	})
	t.Logf("\n| %d members join within 0.1 s | converged | a node sends in 10 s |\n|---|--:|--:|\n| %s | %.2f s | %d KB |",
		n, cmp.Or(tr, "no identities"), took.Seconds(), bytes/1000)
	return took, bytes
}

func TestMassJoinWithIdentities(t *testing.T) {
	testkit.Long(t)
	testkit.Heavy(t)
	massJoin(t, noKeys, 1)
	for _, want := range []struct {
		trust trust
		kB    int
		time  time.Duration
	}{{firstUse, 65, 500 * time.Millisecond}, {authorityRequired, 180, 2 * time.Second}} {
		took, bytes := massJoin(t, want.trust, 1)
		if took > want.time { // by chance, gossip and both push/pulls can miss the same update
			took, bytes = massJoin(t, want.trust, 2)
		}
		if bytes > 1000*want.kB || took > want.time {
			t.Errorf("%q: want %d KB and %v at most", want.trust, want.kB, want.time)
		}
	}
}
