// Version 2 of the encryption in whole clusters.

package memberlist_test

import (
	"bytes"
	"crypto/ed25519"
	"encoding/binary"
	"fmt"
	"io"
	"log"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	metrics "github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/test/metertest"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
	"github.com/swimguard/memberlist/memberlisttest"
)

const recordedKey = "0123456789abcdef"

// recordedCluster is a cluster with a key, and a recording of all that its nodes send.
type recordedCluster struct {
	t       *testing.T
	network *memberlisttest.Network
	nodes   []*recordedNode
	events  memberlisttest.Events // of all nodes

	mu      sync.Mutex
	packets [][]byte
	streams []*bytes.Buffer // what the dialers have written
	told    map[string]int  // how often a node has got a message or a state
}

// recordedNode is the Transport and the Delegate of a node.
type recordedNode struct {
	*memberlisttest.Transport
	memberlist.NopDelegate
	list *memberlist.Memberlist
	c    *recordedCluster
	meta []byte // guarded by c.mu
}

// newRecordedCluster starts n nodes, and waits until they know each other. before may be nil.
func newRecordedCluster(t *testing.T, n int, edit func(*memberlist.Config), before func(i int, m *memberlist.Memberlist)) *recordedCluster {
	c := &recordedCluster{t: t, told: map[string]int{}, network: memberlisttest.New(memberlisttest.Options{
		Faults: memberlisttest.Faults{Latency: time.Millisecond, Jitter: time.Millisecond},
	})}
	t.Cleanup(c.network.Close)
	for i := range n {
		conf := memberlist.DefaultLANConfig()
		conf.Name = fmt.Sprint("n", i)
		node := &recordedNode{Transport: c.network.Transport(conf.Name), c: c}
		conf.Transport, conf.Delegate, conf.Events, conf.Logger = node, node, &c.events, log.New(io.Discard, "", 0)
		conf.SecretKey, conf.SealPolicy, conf.Wires = []byte(recordedKey), memberlist.SealRequired, 2
		conf.EnableCompression = false // compression would take most of the test's time
		edit(conf)
		var err error
		node.list, err = memberlist.Create(conf)
		c.must(err)
		t.Cleanup(func() { node.list.Shutdown() })
		c.nodes = append(c.nodes, node)
		if before != nil {
			before(i, node.list)
		}
		_, err = node.list.Join([]string{"n0/" + c.nodes[0].Addr()})
		c.must(err)
	}
	time.Sleep(time.Minute)
	for _, node := range c.nodes {
		if got := node.list.NumMembers(); got != n {
			t.Fatalf("%s has %d members", node.Name(), got)
		}
	}
	return c
}

func (c *recordedCluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *recordedCluster) locked(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

func (c *recordedCluster) timesTold(n *recordedNode, msg string) (times int) {
	c.locked(func() { times = c.told[n.Name()+" "+msg] })
	return times
}

func (n *recordedNode) WriteToAddress(b []byte, a memberlist.Address) (time.Time, error) {
	n.c.locked(func() { n.c.packets = append(n.c.packets, bytes.Clone(b)) })
	return n.Transport.WriteToAddress(b, a)
}

func (n *recordedNode) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	conn, err := n.Transport.DialAddressTimeout(a, timeout)
	if err != nil {
		return nil, err
	}
	stream := new(bytes.Buffer)
	n.c.locked(func() { n.c.streams = append(n.c.streams, stream) })
	return recordedConn{conn, n.c, stream}, nil
}

type recordedConn struct {
	net.Conn
	c      *recordedCluster
	stream *bytes.Buffer
}

func (r recordedConn) Write(b []byte) (int, error) {
	r.c.locked(func() { r.stream.Write(b) })
	return r.Conn.Write(b)
}

func (n *recordedNode) NotifyMsg(msg []byte) {
	n.c.locked(func() { n.c.told[n.Name()+" "+string(msg)]++ })
}
func (n *recordedNode) MergeRemoteState(state []byte, _ bool) { n.NotifyMsg(state) }
func (n *recordedNode) LocalState(bool) []byte {
	return fmt.Append(nil, "state of ", n.Name(), " at ", time.Now())
}
func (n *recordedNode) NodeMeta(int) (meta []byte) {
	n.c.locked(func() { meta = n.meta })
	return meta
}

// announce changes the node's metadata.
func (n *recordedNode) announce(meta string) {
	n.c.locked(func() { n.meta = []byte(meta) })
	go n.list.UpdateNode(time.Minute)
}

// A non-member records all packets and streams, and sends them again to all nodes: at once, and after five minutes.
// The case with SealCompatible shows that the attack is a real one.
func TestReplay(t *testing.T) {
	testkit.Long(t)
	testkit.Heavy(t)
	for _, policy := range []memberlist.SealPolicy{memberlist.SealRequired, memberlist.SealCompatible} {
		t.Run(policy.String(), func(t *testing.T) {
			sink := metertest.NewSink(t)
			synctest.Test(t, func(t *testing.T) {
				c := newRecordedCluster(t, 10, func(conf *memberlist.Config) {
					conf.SealPolicy, conf.MetricLabels = policy, []metrics.Label{sink.Label}
				}, nil)
				for i, from := range c.nodes {
					to := c.nodes[(i+1)%len(c.nodes)].list.LocalNode()
					c.must(from.list.SendBestEffort(to, []byte("packet")))
					c.must(from.list.SendReliable(to, []byte("stream")))
					from.announce("changed")
				}
				c.must(c.nodes[9].list.Leave(time.Minute))
				c.nodes[9].list.Shutdown()
				c.nodes = c.nodes[:9]
				time.Sleep(5 * time.Second)
				for _, why := range sink.Reasons() {
					if slices.Contains([]string{"replay", "unproven", "decrypt", "old sealing"}, why) {
						t.Errorf("without an attack: dropped as %q", why)
					}
				}
				var packets, streams [][]byte
				c.locked(func() {
					packets = slices.Clone(c.packets)
					for _, s := range c.streams {
						streams = append(streams, bytes.Clone(s.Bytes()))
					}
				})

				for _, pause := range []time.Duration{0, 5 * time.Minute} {
					time.Sleep(pause)
					c.events.Reset()
					sink.Forget()
					sent := c.replay(packets, streams)
					time.Sleep(10 * time.Second) // until the unproven packets are dropped
					twice := 0
					c.locked(func() {
						for _, times := range c.told {
							twice += times - 1
						}
					})
					if policy == memberlist.SealCompatible {
						if twice == 0 {
							t.Error("the attack does not work on version 1")
						}
						return
					}
					if events := c.events.All(); twice > 0 || len(events) > 0 {
						t.Errorf("after %v: %d messages or states came again; events: %v", pause, twice, events)
					}
					counts := map[string]int{}
					for _, why := range sink.Reasons() {
						counts[why]++
					}
					t.Logf("after %v: %d recordings: %v", pause, sent, counts)
					if counts["replay"]+counts["unproven"]+counts["decrypt"] != sent {
						t.Errorf("after %v: of %d recordings were counted: %v", pause, sent, counts)
					}
				}
				for _, n := range c.nodes {
					if c.timesTold(n, "packet") != 1 || c.timesTold(n, "stream") != 1 {
						t.Errorf("%s did not get its messages once", n.Name())
					}
				}
			})
		})
	}
}

// forgeSessions makes all nodes refuse all packets, for three minutes. Every 10 s it also sends what lie returns, if not nil.
func (c *recordedCluster) forgeSessions(lie func() []byte) {
	key, err := seal.NewKey([]byte(recordedKey))
	c.must(err)
	sessions := map[uint64]seal.Header{}
	c.locked(func() {
		for _, p := range c.packets {
			h := seal.Header(p)
			sessions[h.Session()] = h
		}
	})
	forger := c.network.Transport("forger")
	send := func(h seal.Header, msg []byte) {
		var cipher seal.Cipher
		cipher.Reset(&key, &h, new(seal.Scope))
		for _, n := range c.nodes {
			forger.WriteTo(cipher.Seal(h[:], msg), n.Addr())
		}
	}
	var own seal.Sender
	c.events.Reset()
	for round := range uint32(18) {
		for _, h := range sessions {
			h[0] = seal.Unaddressed
			binary.BigEndian.PutUint32(h[13:], uint32(time.Now().Unix()))
			binary.BigEndian.PutUint32(h[17:], binary.BigEndian.Uint32(h[17:])+1<<30+round)
			send(h, []byte{byte(wire.TypeUser)})
		}
		time.Sleep(time.Second)
		if lie != nil {
			send(own.Next(seal.Time{Unix: time.Now().Unix()}, &key, false), lie())
		}
		time.Sleep(9 * time.Second)
		c.must(c.nodes[0].list.SendBestEffort(c.nodes[1].list.LocalNode(), []byte("packet")))
	}
}

// Pings and acks still work while sessions are forged. With identities, refutations work too.
func TestForgedSessionsCauseNoFalseDeath(t *testing.T) {
	for _, accuses := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := newRecordedCluster(t, 4, func(conf *memberlist.Config) {
				conf.DisableTcpPings = true
				if accuses {
					_, key, _ := ed25519.GenerateKey(nil)
					conf.Identity, conf.PushPullInterval = &memberlist.Identity{Key: key}, 0 // a push/pull would bring the refutation
				}
			}, nil)
			var lie func() []byte
			if accuses {
				lie = func() []byte {
					return wire.Dead{Incarnation: uint32(time.Now().Unix()), Node: []byte(c.nodes[2].Name()), From: []byte("liar")}.Append(nil)
				}
			}
			c.forgeSessions(lie)
			if events := c.events.All(); len(events) > 0 {
				t.Errorf("events: %v", events)
			}
			if c.timesTold(c.nodes[1], "packet") > 0 {
				t.Error("the attack does not work")
			}
		})
	}
}

// replay sends the recordings to all nodes. It returns how many it has sent.
func (c *recordedCluster) replay(packets, streams [][]byte) (sent int) {
	nonMember := c.network.Transport("stranger")
	defer nonMember.Shutdown()
	for i, p := range packets {
		for _, n := range c.nodes {
			nonMember.WriteTo(bytes.Clone(p), n.Addr())
			sent++
		}
		if i%100 == 0 {
			time.Sleep(5 * time.Millisecond) // otherwise the inboxes overflow
		}
	}
	for _, data := range streams {
		if len(data) < 5 || len(data) == 5+int(data[3])<<8+int(data[4]) && data[5] > 1 {
			continue // one frame in version 2 is a ping, which gets an ack and is not counted
		}
		for _, n := range c.nodes {
			conn, err := nonMember.DialTimeout(n.Addr(), time.Second)
			c.must(err)
			defer conn.Close()
			conn.Write(data)
			sent++
		}
	}
	time.Sleep(time.Second)
	return sent
}

// Twenty nodes have clocks that are wrong by up to three hours. Some clocks are set while the nodes run, and
// one machine is suspended for ten minutes. The proofs cost two packets for each pair of nodes, once.
func TestClocks(t *testing.T) {
	testkit.Long(t)
	testkit.Heavy(t)
	packets, minutes := map[bool]int{}, 30
	for _, wrong := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			const n = 20
			set := func(i int, m *memberlist.Memberlist) {
				if wrong {
					memberlist.SetClock(m, time.Duration(i*7%25-12)*15*time.Minute)
				}
			}
			c := newRecordedCluster(t, n, func(conf *memberlist.Config) { conf.RequireNodeNames = true }, set)
			awake, sleeper := c.nodes[:n-1], c.nodes[n-1]
			var resume func()
			var slowest time.Duration
			for minute := range minutes {
				switch minute {
				case 1, 6, 13:
					set(minute+n, awake[minute].list)
				case 2:
					c.network.Pause(sleeper.Name())
					resume = memberlist.StopProcess(sleeper.list)
				case 12:
					c.network.DropBacklog(sleeper.Name())
					set(n, sleeper.list)
					c.network.Resume(sleeper.Name())
					resume()
				}
				from, meta, began := awake[minute%len(awake)], fmt.Sprint("minute ", minute), time.Now()
				from.announce(meta)
				for _, to := range awake {
					c.must(from.list.SendBestEffort(to.list.LocalNode(), []byte(meta)))
				}
				for slices.ContainsFunc(awake, func(to *recordedNode) bool {
					return c.timesTold(to, meta) != 1 ||
						!slices.ContainsFunc(to.list.Members(), func(m *memberlist.Node) bool { return string(m.Meta) == meta })
				}) {
					time.Sleep(time.Millisecond)
					if time.Since(began) > time.Second {
						t.Fatalf("the update of %s is not known to all after a second", meta)
					}
				}
				slowest = max(slowest, time.Since(began))
				time.Sleep(time.Minute)
			}
			for _, e := range c.events.All() {
				if e.Event == memberlist.NodeLeave && e.Node.Name != sleeper.Name() {
					t.Errorf("event %v", e)
				}
			}
			for _, node := range c.nodes {
				if got := node.list.NumMembers(); got != n {
					t.Errorf("%s has %d members in the end", node.Name(), got)
				}
			}
			c.locked(func() { packets[wrong] = len(c.packets) })
			t.Logf("wrong clocks: %v: %d packets, updates known to all within %v", wrong, packets[wrong], slowest)
		})
	}
	if packets[true] > packets[false]*102/100 {
		t.Errorf("%d packets with wrong clocks, %d with right ones", packets[true], packets[false])
	}
}

// The packet with the leave message is unproven. An ack to it would let the leaving process end
// before that process has sent the proof.
func TestLeaverWithAWrongClockDoesNotFail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newRecordedCluster(t, 2, func(*memberlist.Config) {}, nil)
		leaver := c.nodes[1].list
		c.events.Reset()
		memberlist.SetClock(leaver, time.Hour)
		c.must(leaver.Leave(time.Minute))
		leaver.Shutdown()
		time.Sleep(time.Minute)
		if events := fmt.Sprint(c.events.All()); events != "[leave n1 leave n1]" { // at both nodes
			t.Errorf("events: %s", events)
		}
	})
}

// A non-member cuts off the member that lacks the new key, and sends recorded acks in its place.
func TestNonMemberCannotHideWhoIsNotReady(t *testing.T) {
	fresh := []byte("fedcba9876543210")
	id, _ := memberlist.IDOfKey(fresh)
	for _, policy := range []memberlist.SealPolicy{memberlist.SealCompatible, memberlist.SealRequired} {
		synctest.Test(t, func(t *testing.T) {
			var rings []*memberlist.Keyring
			c := newRecordedCluster(t, 3, func(conf *memberlist.Config) {
				ring, _ := memberlist.NewKeyring([][]byte{fresh}, conf.SecretKey)
				rings, conf.Keyring, conf.SecretKey, conf.SealPolicy = append(rings, ring), ring, nil, policy
			}, nil)
			ask := func() *memberlist.Readiness {
				r, err := c.nodes[0].list.Readiness(t.Context())
				c.must(err)
				return r
			}
			if r := ask(); !r.MayUse(id) {
				t.Fatalf("%v: with the key everywhere: %+v", policy, r)
			}
			var recorded [][]byte
			c.locked(func() { recorded = slices.Clone(c.packets[len(c.packets)-20:]) })
			c.must(rings[2].RemoveKey(fresh))
			c.network.Partition([]string{"n2"})
			nonMember := c.network.Transport("stranger")
			for range 30 {
				time.AfterFunc(100*time.Millisecond, func() {
					for _, p := range recorded {
						nonMember.WriteTo(bytes.Clone(p), c.nodes[0].Addr())
					}
				})
				if r := ask(); r.MayUse(id) && !slices.Contains(r.Lost, "n2") {
					t.Fatalf("%v: Readiness = %+v, want MayUse false or n2 among Lost, because n2 lacks the key", policy, r)
				}
				time.Sleep(5 * time.Second)
			}
		})
	}
}
