package clustertest

import (
	"bytes"
	"crypto/ed25519"
	"io"
	"math"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/metertest"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
	"github.com/swimguard/memberlist/memberlisttest"
)

// The malicious members in this file also use the packets that reach them. The malicious members in
// signed_test.go only send.

// listener is a Transport that calls hear with each message, before its node gets the packet.
type listener struct {
	*memberlisttest.Transport
	packets chan *memberlist.Packet
	stop    chan struct{}
	hear    func(l *listener, in *swim.Message)
}

func (l *listener) PacketCh() <-chan *memberlist.Packet { return l.packets }

func (l *listener) run() {
	for {
		select {
		case p := <-l.Transport.PacketCh():
			body, _ := wire.CutChecksum(bytes.Clone(p.Buf))
			l.split(body)
			l.packets <- p
		case <-l.stop:
			return
		}
	}
}

func (l *listener) split(b []byte) {
	switch kind, body := wire.Type(b[0]), b[1:]; kind {
	case wire.TypeCompress:
		var c wire.Compressed
		c.Decode(body)
		b, _ = wire.DecompressPart(nil, &c, 1<<16)
		l.split(b)
	case wire.TypeCompound:
		parts, _ := wire.Parts(body)
		for part, ok := parts.Next(); ok; part, ok = parts.Next() {
			l.split(part)
		}
	default:
		if in := new(swim.Message); in.Decode(kind, body) == nil {
			l.hear(l, in)
		}
	}
}

func (c *cluster) startListeningMalicious(hear func(l *listener, in *swim.Message)) *malicious {
	edit := c.edit
	defer func() { c.edit = edit }()
	c.edit = func(conf *memberlist.Config) {
		edit(conf)
		l := &listener{conf.Transport.(*memberlisttest.Transport), make(chan *memberlist.Packet, 1024), make(chan struct{}), hear}
		conf.Transport = l
		go l.run()
		c.t.Cleanup(func() { close(l.stop) })
	}
	return c.startMalicious()
}

// recording holds what one member has signed.
type recording struct {
	mu           sync.Mutex
	records      []wire.Alive // the oldest first
	leaveMessage wire.Dead
}

// recordALife lets a malicious member drive the incarnation of m01 ahead of the clock, and record
// what m01 signs until it leaves. It returns when all have forgotten m01.
func (c *cluster) recordALife() (l *malicious, old *member, records []wire.Alive, leaveMessage wire.Dead) {
	var r recording
	l = c.startListeningMalicious(func(_ *listener, in *swim.Message) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if string(in.Alive.Node) == "m01" && string(in.Alive.Meta) == "former" {
			r.records = append(r.records, in.Alive)
		} else if len(in.Dead.Sig) > 0 {
			r.leaveMessage = in.Dead
		}
	})
	old = c.members[1]
	old.user.setMeta("former")
	old.UpdateNode(0)
	for i, high := uint32(0), highIncarnations()[0]; i < 30; i++ {
		l.say(wire.Suspect{Incarnation: high + 2*i, Node: []byte(old.name), From: []byte("liar")})
		c.settle(time.Second)
	}
	c.remove(1).Leave(0)
	c.settle(time.Second)
	old.Shutdown()
	c.settle(repairTime)
	r.mu.Lock()
	defer r.mu.Unlock()
	records = slices.CompactFunc(slices.Clone(r.records), func(a, b wire.Alive) bool { return a.Incarnation == b.Incarnation })
	if len(records) < 20 || r.leaveMessage.Sig == nil {
		c.t.Fatalf("recorded %d records and the leave message %v", len(records), r.leaveMessage)
	}
	return l, old, records, r.leaveMessage
}

func TestReplayOfAFormerProcessHasNoEffect(t *testing.T) {
	testkit.Long(t)
	testkit.Heavy(t)
	for _, where := range []string{"same address", "new address"} {
		for _, attack := range []string{"record", "goodbye", "refutation"} {
			t.Run(where+"/"+attack, func(t *testing.T) {
				eachTrust(t, 4, func(t *testing.T, c *cluster, tr trust) {
					l, old, records, leaveMessage := c.recordALife()
					var at netip.AddrPort
					if where == "same address" {
						at = netip.MustParseAddrPort(old.LocalNode().Address())
					}
					transport, _ := c.network.TransportAt(old.name, at)
					c.start(old.name, transport)
					c.untilAllSee(gossipTime, 5)
					before, want := len(c.members[0].events.About(old.name)), ""
					switch attack {
					case "record":
						l.say(records[len(records)-1])
					case "goodbye":
						l.say(leaveMessage)
					case "refutation":
						want = "fail"
						c.crash(4)
						for _, record := range records {
							l.say(record)
							c.settle(time.Second)
						}
					}
					c.settle(gossipTime)
					got := c.members[0].events.About(old.name)[before:]
					if want == "" && len(got) > 0 || want != "" && (len(got) != 1 || got[0].String() != "fail "+old.name) {
						t.Errorf("events: %v, want %q", got, want)
					}
				})
			})
		}
	}
}

// The second process has the same key and a later start. The first process still runs, so the
// members must not take its records for a replay.
func TestNameReturnsToAnOwnerWithTheSameKey(t *testing.T) {
	eachTrust(t, 4, func(t *testing.T, c *cluster, tr trust) {
		owner := c.remove(3)
		c.network.Pause(owner.name)
		c.untilGone(time.Minute, owner.name)
		c.start(owner.name, c.network.Transport("second"))
		c.untilAllSee(repairTime, 4)
		c.remove(3)
		c.network.Resume(owner.name)
		c.until(repairTime, "the owner has its name", func() bool {
			return c.everyone(func(m *member) bool { return m.lookup(owner.name).Address() == owner.LocalNode().Address() })
		})
	})
}

// Any member can go silent on purpose, so that the others search for it. That search ends with a join. The number
// of signature checks for the table of that join must have a limit too.
func TestLostMaliciousMemberGetsFewChecks(t *testing.T) {
	sink := metertest.NewSink(t)
	inCluster(t, 3, func(conf *memberlist.Config) {
		authorityRequired.edit(conf)
		conf.MetricLabels = []metrics.Label{sink.Label}
	}, func(t *testing.T, c *cluster) {
		lost := c.remove(2)
		forgedMember := recordOf(lost, 1, "")
		forgedMember.Node = []byte("invented")
		forgedMember = signedAs(forgedMember, authorityRequired.identity(lost.name, 0), keyOf("liar", 0))
		table := wire.PushPullHeader{Nodes: 1 + 1500}.Append(nil)
		for _, a := range append([]wire.Alive{signedAs(recordOf(lost, 1, ""), authorityRequired.identity(lost.name, 0), keyOf(lost.name, 0))}, slices.Repeat([]wire.Alive{forgedMember}, 1500)...) {
			table = wire.NodeState{Name: a.Node, Addr: a.Addr, Port: a.Port, Incarnation: 1, Vsn: a.Vsn}.Append(table)
		}
		lost.Shutdown()
		c.settle(time.Second)
		c.untilGone(time.Minute, lost.name)
		c.settle(5 * time.Second) // or the stream of a last probe would take the first answer
		transport, _ := c.network.TransportAt(lost.name, netip.MustParseAddrPort(lost.LocalNode().Address()))
		l := &listener{Transport: transport, hear: func(l *listener, in *swim.Message) {
			if seeker := c.members[0].LocalNode(); string(in.Ping.SourceNode) == seeker.Name {
				l.WriteTo(wire.Ack{SeqNo: in.Ping.SeqNo}.Append(nil), seeker.Address())
			}
		}}
		// The first stream only reads the table, which must show a member that the node knows.
		known := c.members[1].LocalNode()
		answer := wire.NodeState{Name: []byte(known.Name), Addr: known.Addr, Port: known.Port}.Append(wire.PushPullHeader{Nodes: 1}.Append(nil))
		for streams, end := 0, time.After(5*time.Minute); streams < 2; {
			select {
			case p := <-transport.PacketCh():
				body, _ := wire.CutChecksum(p.Buf)
				l.split(body)
			case conn := <-transport.StreamCh():
				conn.Write(answer)
				io.Copy(io.Discard, conn)
				conn.Close()
				answer, streams = table, streams+1
			case <-end:
				t.Fatal("nobody looks for the malicious member")
			}
		}
		c.settle(time.Second)
		if checked := len(slices.DeleteFunc(sink.Reasons(), func(r string) bool { return r != "signature" })); checked < 1 || checked > 1001 {
			t.Errorf("%d records were checked", checked)
		}
	})
}

// The malicious member fills the gossip with suspect messages, and leaves and returns all the time.
func TestMaliciousMemberCausesNoMassJoin(t *testing.T) {
	testkit.Long(t)
	testkit.Heavy(t)
	inCluster(t, 10, authorityRequired.edit, func(t *testing.T, c *cluster) {
		l, key := c.startMalicious(), keyOf("liar", 0)
		c.settle(gossipTime)
		before := c.network.Stats().StreamBytes
		for i := range uint32(20) {
			incarnation := highIncarnations()[0] + 10*i
			for _, m := range c.members[:10] {
				l.say(wire.Suspect{Incarnation: incarnation, Node: []byte(m.name), From: []byte("liar")})
			}
			leaveMessage := leaveMessageOf(l.member, incarnation)
			leaveMessage.Sig = wire.Credential{
				Key: public(key), Started: math.MaxUint32, Signature: ed25519.Sign(key, wire.LeaveStatement(nil, leaveMessage.Node, incarnation, math.MaxUint32)),
			}.LeaveSig()
			l.say(leaveMessage, signedAs(recordOf(l.member, incarnation+5, ""), authorityRequired.identity("liar", 0), key))
			c.settle(100 * time.Millisecond)
		}
		// A push/pull has 5 KB at most, and each member begins one in 30 s.
		if sent := c.network.Stats().StreamBytes - before; sent > 11*5000 || len(c.members[0].events.About("liar")) < 20 {
			t.Errorf("%d bytes on streams; events: %v", sent, c.members[0].events.About("liar"))
		}
	})
}

// Programs end when they are told that their name is taken. So a malicious member must not cause a
// conflict, even if it runs a process that answers pings under the name of a member.
func TestConflictNeedsACertificate(t *testing.T) {
	var told conflicts
	inCluster(t, 3, func(conf *memberlist.Config) {
		authorityRequired.edit(conf)
		if conf.Name == "m01" {
			conf.Conflict = &told
		}
	}, func(t *testing.T, c *cluster) {
		l := c.startMalicious()
		squatter := c.startWith("m01", nil, c.network.Transport("squatter"))
		c.remove(4)
		for _, forged := range forgeries(authorityRequired, recordOf(squatter, highIncarnations()[0], "")) {
			l.say(forged)
			c.settle(time.Second)
		}
		if told.has(conflictOf(c.members[1].LocalNode().Address(), squatter.LocalNode().Address())) {
			t.Error("m01 was told of a conflict")
		}
	})
}

// Both processes start in the same second, and so have the same incarnation.
func TestCopyOfAnIdentityLearnsThatItsNameIsTaken(t *testing.T) {
	eachTrust(t, 3, func(t *testing.T, c *cluster, tr trust) {
		first, second := c.create("twin", c.network.Transport("first")), c.create("twin", c.network.Transport("second"))
		first.join(c.members[0])
		c.settle(time.Second)
		second.join(c.members[0])
		c.settle(100 * time.Millisecond)
		if second.Status().NameTakenBy != first.LocalNode().Address() {
			t.Errorf("status: %v", second.Status())
		}
	})
}

// The member has crashed and come back at another address, and the malicious member has got the old
// one.
func TestMaliciousMemberAtAFormerAddressGetsNoName(t *testing.T) {
	eachTrust(t, 4, func(t *testing.T, c *cluster, tr trust) {
		l := c.startMalicious()
		old := c.crash(1)
		c.untilGone(time.Minute, old.name)
		c.start(old.name, c.network.Transport("moved"))
		c.untilAllSee(gossipTime, 5)
		transport, _ := c.network.TransportAt("squatter", netip.MustParseAddrPort(old.LocalNode().Address()))
		squatter := c.startWith(old.name, nil, transport)
		c.remove(5)
		for _, forged := range forgeries(tr, recordOf(squatter, highIncarnations()[0], "forged")) {
			l.say(forged)
			c.settle(time.Second)
		}
		c.told(old.name, "join fail join")
	})
}

// Acks are not signed. With five members the malicious member is one of the three indirect-ping
// peers of every probe.
func TestForgedIndirectAcksHideACrashOnlyInASmallCluster(t *testing.T) {
	edit := func(conf *memberlist.Config) {
		authorityRequired.edit(conf)
		if conf.Name == "liar" {
			conf.ProbeInterval = 0 // it suspects nobody
		}
	}
	for n, hidden := range map[int]bool{5: true, 8: false} {
		inCluster(t, n-1, edit, func(t *testing.T, c *cluster) {
			c.startListeningMalicious(func(l *listener, in *swim.Message) {
				if req := in.IndirectPing; in.Type == wire.TypeIndirectPing {
					from, _ := netip.AddrFromSlice(req.SourceAddr)
					l.WriteTo(wire.Ack{SeqNo: req.SeqNo}.Append(nil), netip.AddrPortFrom(from, req.SourcePort).String())
				}
			})
			c.remove(n - 1)
			victim, began := c.crash(1), time.Now()
			for time.Since(began) < 2*time.Minute && !c.everyone(func(m *member) bool { return m.lookup(victim.name) == nil }) {
				c.settle(time.Second)
			}
			if took := time.Since(began); took >= 2*time.Minute != hidden {
				t.Errorf("with %d members the crash was hidden for %v", n, took)
			}
		})
	}
}

// Nodes keep nothing of a member that they have forgotten, so a replay brings it back. It then
// fails again and again, and the nodes hold its next process down.
func TestReplayOfAForgottenMemberDelaysItsReturn(t *testing.T) {
	inCluster(t, 5, authorityRequired.edit, func(t *testing.T, c *cluster) {
		l, old, records, _ := c.recordALife()
		for range 3 {
			l.say(records[0])
			c.untilAllSee(gossipTime, 6)
			c.untilGone(time.Minute, old.name)
			c.settle(35 * time.Second)
		}
		c.start(old.name, c.network.Transport(old.name))
		if held := c.untilAllSee(time.Minute, 6); held < 25*time.Second {
			t.Errorf("the member was held for %v only; correct SECURITY.md", held)
		}
	})
}

// With a forged witness, a forged dead message takes effect after ProbeTimeout. The malicious
// member then gets the name, unless names need a certificate.
func TestMaliciousMemberRemovesAMemberThatPauses(t *testing.T) {
	eachTrust(t, 4, func(t *testing.T, c *cluster, tr trust) {
		l, victim := c.startMalicious(), c.remove(1)
		id := &memberlist.Identity{Key: keyOf("liar", 0)}
		squatter := c.startWith(victim.name, id, c.network.Transport("squatter"))
		c.remove(4)
		c.network.Pause(victim.name)
		for range 20 {
			l.say(wire.Suspect{Incarnation: math.MaxUint32 - 1, Node: []byte(victim.name), From: []byte("liar"), Ended: true})
			l.say(wire.Dead{Incarnation: math.MaxUint32 - 1, Node: []byte(victim.name), From: []byte("liar")})
			l.say(signedAs(recordOf(squatter, highIncarnations()[0], ""), id, keyOf("liar", 0)))
			c.settle(50 * time.Millisecond)
		}
		c.network.Resume(victim.name)
		if n := c.members[0].lookup(victim.name); (n == nil) != tr.certifies() || n != nil && n.Address() != squatter.LocalNode().Address() {
			t.Errorf("after a pause of 1.6 s the name belongs to %v", n)
		}
	})
}

// The malicious member replays the records of the former process one after the other, so that this
// process seems to refute.
func TestReplayOfAForgottenMemberKeepsNoSuccessorOut(t *testing.T) {
	inCluster(t, 5, authorityRequired.edit, func(t *testing.T, c *cluster) {
		l, old, records, _ := c.recordALife()
		l.say(records[0])
		at := c.start(old.name, c.network.Transport("successor")).LocalNode().Address()
		// A node that hears the claim late has nobody to confirm its suspicion, which then takes 24 s.
		for _, record := range records[1:] {
			l.say(record)
			c.settle(3 * time.Second)
			if c.everyone(func(m *member) bool { n := m.lookup(old.name); return n != nil && n.Address() == at }) {
				return
			}
		}
		t.Error("the new process is still not listed everywhere")
	})
}
