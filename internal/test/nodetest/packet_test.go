package nodetest

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	metrics "github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/metertest"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

func TestEncryptionIsRolledOutStepByStep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := TapConfig("a")
		c.SecretKey = make([]byte, 16)
		c.GossipVerifyIncoming, c.GossipVerifyOutgoing = false, false
		Start(t, c)
		tap.Packets <- PingPacket("a", 1)
		synctest.Wait()
		sent := tap.Take()
		if len(sent) != 1 || wire.Type(sent[0].Buf[0]) != wire.TypeAck {
			t.Fatalf("a plaintext ping got %v", sent)
		}
		sealed := sealedPacket(c.Keyring.GetPrimaryKey(), PingPacket("a", 2).Buf, nil)
		tap.Packets <- PacketOf(sealed)
		synctest.Wait()
		if sent := tap.Take(); len(sent) != 1 || wire.Type(sent[0].Buf[0]) != wire.TypeAck {
			t.Fatalf("a sealed ping got %v", sent)
		}
		// A failed decryption must not destroy a packet, also if it is longer than scratchSize.
		long := append([]byte{byte(wire.TypeUser)}, make([]byte, scratchSize)...)
		d := &UserDelegate{}
		c.Delegate = d
		tap.Packets <- PacketOf(wire.AppendCompound(nil, [][]byte{long[:40000], long[:40000]}))
		synctest.Wait()
		if calls := d.Take(); len(calls) != 2 {
			t.Errorf("%d messages from a large plaintext packet", len(calls))
		}
	})
}

func TestAliveRecordsAreFilteredBeforeTheyAreUsed(t *testing.T) {
	t.Run("long", func(t *testing.T) { testAliveRecordsAreFiltered(t, wire.Alive.Append) })
	t.Run("short", func(t *testing.T) {
		testAliveRecordsAreFiltered(t, func(a wire.Alive, dst []byte) []byte {
			a.Vsn = append(a.Vsn, wire.FlagShort)
			return a.AppendShort(dst)
		})
	})
}

func testAliveRecordsAreFiltered(t *testing.T, encode func(wire.Alive, []byte) []byte) {
	aliveMessage := func(name string, x byte) []byte { return encode(*testkit.Alive(name, 1, x), nil) }
	synctest.Test(t, func(t *testing.T) {
		c, tap := TapConfig("a")
		d := &UserDelegate{Refuse: func(call string) error {
			if call == "NotifyAlive bad" {
				return errors.New("bad")
			}
			return nil
		}}
		c.Alive = d
		c.CIDRsAllowed, _ = memberlist.ParseCIDRs([]string{"10.0.0.0/8", "127.0.0.0/8"})
		m := Start(t, c)
		d.Take()
		far := &net.UDPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 1}
		near := &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1} // the host of a
		livingAfar, short := testkit.Alive("living afar", 1, 1), testkit.Alive("short", 1, 9)
		livingAfar.Addr = []byte{192, 0, 2, 2}
		short.Vsn = short.Vsn[:3]
		for _, p := range []*memberlist.Packet{
			{Buf: aliveMessage("good", 2), From: near},
			{Buf: aliveMessage("bad", 3), From: near},
			{Buf: aliveMessage("from afar", 4), From: far},
			{Buf: aliveMessage("from nobody", 4)},
			{Buf: encode(*livingAfar, nil), From: near},
			{Buf: short.Append(nil), From: near},
			{Buf: wire.AppendCompound(nil, [][]byte{aliveMessage("bad", 5), aliveMessage("also good", 6)}), From: near},
		} {
			tap.Packets <- p
			synctest.Wait()
		}
		var names []string
		for _, n := range m.Members() {
			names = append(names, n.Name)
		}
		slices.Sort(names)
		if want := []string{"a", "also good", "good"}; !slices.Equal(names, want) {
			t.Errorf("members %q, want %q", names, want)
		}
		if calls := d.Take(); !slices.Equal(calls, []string{"NotifyAlive good", "NotifyAlive bad", "NotifyAlive bad", "NotifyAlive also good"}) {
			t.Errorf("calls %q", calls)
		}
	})
}

// held starts a node, blocks its packet.Serve in a callback, and queues the waiting packets.
// release lets the loop go on.
func held(t *testing.T, c *memberlist.Config, tap *TapTransport, waiting ...*memberlist.Packet) (m *memberlist.Memberlist, release func()) {
	t.Helper()
	tap.Packets = make(chan *memberlist.Packet, len(waiting))
	gate := make(chan struct{})
	m = Start(t, c)
	Befriend(m)
	write := tap.Write
	tap.Write = nil
	silence(t, m, tap)
	tap.Write = write
	c.Delegate.(*UserDelegate).Broadcasts = func(int, int) [][]byte { <-gate; return nil }
	tap.Packets <- PingPacket("a", 0)
	time.Sleep(time.Second)
	for _, p := range waiting {
		tap.Packets <- p
	}
	return m, func() { close(gate) }
}

// Packets that wait share a step of the protocol. Their answers keep the order of the
// packets.
func TestPacketsThatWaitKeepTheirOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := TapConfig("a")
		d := &UserDelegate{}
		c.Delegate = d
		const n = 5 * packetBurst
		var waiting []*memberlist.Packet
		var want []string
		for i := 1; i <= n; i++ {
			p := PingPacket("a", uint32(i))
			switch i % 20 {
			case 3:
				p.Buf = wire.AppendCompound(nil, [][]byte{p.Buf, {byte(wire.TypeUser), byte(i)}})
				want = append(want, fmt.Sprintf("NotifyMsg %02x", i))
			case 7: // more messages than one step handles
				p.Buf = wire.AppendCompound(nil, append(slices.Repeat([][]byte{Friend.Append(nil)}, packetBatch), p.Buf))
			}
			waiting = append(waiting, p)
		}
		_, release := held(t, c, tap, waiting...)
		d.Take()
		release()
		synctest.Wait()
		sent := ReadBack(t, c, tap.Take())
		if len(sent) != 1+n {
			t.Fatalf("%d packets, want %d", len(sent), 1+n)
		}
		for i, packet := range sent {
			if !slices.Equal(packet.Acks, []uint32{uint32(i)}) {
				t.Fatalf("packet %d acknowledges %v", i, packet.Acks)
			}
		}
		if calls := d.Take(); !slices.Equal(calls, want) {
			t.Errorf("%q, want %q", calls, want)
		}
	})
}

// A member checks a leave message by sending it to the node together with a ping. A node that is not leaving
// answers each such packet at once with its refutation, even if many members ask.
func TestQuestionsAboutALeaveGetTheRefutation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := TapConfig("a")
		m := Start(t, c)
		Befriend(m)
		silence(t, m, tap)
		leaveMessage := wire.Dead{Incarnation: 1, Node: []byte("a"), From: []byte("a")}.Append(nil)
		for seq := range uint32(40) {
			tap.Packets <- PacketOf(wire.AppendCompound(nil, [][]byte{leaveMessage, PingPacket("a", seq).Buf}))
			synctest.Wait()
			sent := ReadBack(t, c, tap.Take())
			if !slices.ContainsFunc(sent, func(r Received) bool { return slices.Contains(r.Alive, 2) }) {
				t.Fatalf("question %d got %+v", seq, sent)
			}
		}
	})
}

// A packet for which a slow delegate is called does not delay the answers to the packets
// before it.
func TestSlowUserCodeDoesNotDelayWhatCameBefore(t *testing.T) {
	const slow = 2 * SlowQuery
	for _, test := range []struct {
		name string
		set  func(*memberlist.Config)
		last *memberlist.Packet
		want []time.Duration // when the acks are sent
	}{
		{
			"AliveDelegate", func(c *memberlist.Config) { c.Alive = slowAlive(slow) },
			PacketOf(Friend.Append(nil)),
			[]time.Duration{0, 0, 0},
		},
		{
			"PingDelegate", func(c *memberlist.Config) { c.Ping = AckFunc(func() []byte { time.Sleep(slow); return nil }) },
			PingPacket("a", 3),
			[]time.Duration{0, slow, 2 * slow, 3 * slow},
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, tap := TapConfig("a")
				c.Delegate = &UserDelegate{}
				test.set(c)
				var released time.Time
				var sent []time.Duration
				tap.Write = func([]byte, memberlist.Address) error { sent = append(sent, time.Since(released)); return nil }
				_, release := held(t, c, tap, PingPacket("a", 1), PingPacket("a", 2), test.last)
				released = time.Now()
				release()
				time.Sleep(time.Second)
				synctest.Wait()
				if !slices.Equal(sent, test.want) {
					t.Errorf("acks after %v, want %v", sent, test.want)
				}
			})
		})
	}
}

type slowAlive time.Duration

func (d slowAlive) NotifyAlive(*memberlist.Node) error { time.Sleep(time.Duration(d)); return nil }

func TestCIDRsRefuseMembershipAndNotStreams(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network memberlist.MockNetwork
		ca := MockConfig(&network, "a")
		ca.CIDRsAllowed, _ = memberlist.ParseCIDRs([]string{"10.0.0.0/8"})
		a, b := Start(t, ca), Start(t, MockConfig(&network, "b"))
		Join(t, b, a) // succeeds, and b lists a
		time.Sleep(time.Minute)
		if a.NumMembers() != 0 {
			t.Errorf("members %v", a.Members())
		}
	})
}

// journal records callbacks in the order in which they return. slow says how long some of
// them take.
type journal struct {
	mu    sync.Mutex
	lines []string
	slow  map[string]time.Duration
}

func (j *journal) add(format string, args ...any) {
	line := fmt.Sprintf(format, args...)
	time.Sleep(j.slow[line])
	j.mu.Lock()
	defer j.mu.Unlock()
	j.lines = append(j.lines, line)
}

func (j *journal) take() []string {
	j.mu.Lock()
	defer j.mu.Unlock()
	lines := j.lines
	j.lines = nil
	return lines
}

func (j *journal) NotifyJoin(n *memberlist.Node) { j.add("join %s", n.Name) }

func (j *journal) NotifyLeave(n *memberlist.Node) { j.add("leave %s", n.Name) }

func (j *journal) NotifyUpdate(n *memberlist.Node) { j.add("update %s", n.Name) }

func (j *journal) NodeMeta(int) []byte { return nil }

func (j *journal) NotifyMsg(msg []byte) { j.add("msg %s", msg) }

func (j *journal) GetBroadcasts(int, int) [][]byte { return nil }

func (j *journal) LocalState(bool) []byte { return nil }

func (j *journal) MergeRemoteState(_ []byte, _ bool) {}

func TestMessagesKeepTheirPlaceAmongEvents(t *testing.T) {
	alive := func(name string) []byte { return AliveMessage(name, 9) }
	dead := func(name string) []byte {
		return wire.Dead{Incarnation: 1, Node: []byte(name), From: []byte(name)}.Append(nil)
	}
	msg := func(text string) []byte { return append([]byte{byte(wire.TypeUser)}, text...) }
	for _, test := range []struct {
		name    string
		slow    map[string]time.Duration
		packets [][][]byte
		want    []string
	}{
		{"packet after packet", nil,
			[][][]byte{{alive("x")}, {msg("1")}, {dead("x")}, {msg("2")}},
			[]string{"join x", "msg 1", "leave x", "msg 2"}},
		{"within a packet joins come first and deaths last", nil,
			[][][]byte{{alive("x")}, {dead("x"), msg("x leaves"), alive("y")}},
			[]string{"join x", "join y", "msg x leaves", "leave x"}},
		{"a callback that takes its time", map[string]time.Duration{"join x": 90 * time.Millisecond, "msg 1": 90 * time.Millisecond},
			[][][]byte{{alive("x")}, {msg("1")}, {dead("x")}, {msg("2")}},
			[]string{"join x", "msg 1", "leave x", "msg 2"}},
		{"a join that takes too long", map[string]time.Duration{"join x": time.Minute},
			[][][]byte{{alive("x")}, {msg("1"), msg("2")}, {dead("x")}},
			[]string{"msg 2", "msg 1", "join x", "leave x"}},
		{"a message that takes too long", map[string]time.Duration{"msg 1": time.Minute},
			[][][]byte{{alive("x"), alive("y")}, {msg("1")}, {dead("x")}, {dead("y"), msg("2")}},
			[]string{"join x", "join y", "leave x", "leave y", "msg 1", "msg 2"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, tap := TapConfig("self")
				j := &journal{slow: test.slow}
				c.Events, c.Delegate = j, j
				Start(t, c)
				j.take()
				for _, parts := range test.packets {
					tap.Packets <- PacketOf(wire.AppendCompound(nil, parts))
					if wire.Type(parts[0][0]) == wire.TypeDead {
						time.Sleep(time.Second) // until the leave message is accepted
					}
				}
				time.Sleep(time.Minute + time.Second) // all must be delivered by then
				synctest.Wait()
				if got := j.take(); !slices.Equal(got, test.want) {
					t.Errorf("got %q, want %q", got, test.want)
				}
			})
		})
	}
}

// R69 (al8n#201).
func TestUserMessagesWaitingAreBoundedInBytes(t *testing.T) {
	testkit.Heavy(t)
	sink := metertest.NewSink(t)
	synctest.Test(t, func(t *testing.T) {
		c, tap := TapConfig("a")
		d := &UserDelegate{}
		c.Delegate = d
		c.MetricLabels = []metrics.Label{sink.Label}
		Start(t, c)
		release := make(chan struct{})
		d.SetOn(func(string) { <-release })
		big := wire.AppendCompressed(nil, append([]byte{byte(wire.TypeUser)}, make([]byte, packetExpansion-1)...))
		for range 20 {
			tap.Packets <- PacketOf(bytes.Clone(big))
			time.Sleep(time.Second) // restores decompressRate
		}
		synctest.Wait()
		close(release)
		synctest.Wait()
		queued := len(d.Take()) - 1 // the first was being delivered
		if queued != handoffBytes/packetExpansion {
			t.Errorf("%d bytes in %d messages", queued*(packetExpansion-1), queued)
		}
		if dropped := Total(sink, "memberlist.dropped"); dropped != 20-1-queued {
			t.Errorf("%d dropped", dropped)
		}
	})
}

// R58 (alloy#2916).
func TestFullQueueDropsUserMessagesVisibly(t *testing.T) {
	sink := metertest.NewSink(t)
	synctest.Test(t, func(t *testing.T) {
		c, tap := TapConfig("a")
		c.MetricLabels = []metrics.Label{sink.Label}
		w := &LogLines{}
		c.Logger.SetOutput(w)
		c.HandoffQueueDepth = 10
		d := &UserDelegate{}
		release := make(chan struct{})
		d.SetOn(func(string) { <-release })
		c.Delegate = d
		Start(t, c)
		for i := range 30 {
			tap.Packets <- PacketOf([]byte{byte(wire.TypeUser), byte(i)})
			synctest.Wait()
		}
		close(release)
		synctest.Wait()
		if got := len(d.Take()); got != 11 { // one is being delivered, ten wait
			t.Errorf("%d delivered", got)
		}
		if n := Total(sink, "memberlist.dropped"); n != 19 {
			t.Errorf("%d counted", n)
		}
		if all := w.Text(); !strings.Contains(all, "[WARN] memberlist: handler queue full, dropping message (user) from=127.0.0.1:1") {
			t.Errorf("log:\n%s", all)
		}
	})
}

// The packets of a burst are queued at once, so even the fastest Delegate cannot make room between them.
func TestShortQueueTakesAWholeBurst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := TapConfig("a")
		d := &UserDelegate{}
		c.Delegate, c.HandoffQueueDepth = d, 1
		var burst []*memberlist.Packet
		for i := range packetBurst {
			burst = append(burst, PacketOf([]byte{byte(wire.TypeUser), byte(i)}))
		}
		_, release := held(t, c, tap, burst...)
		release()
		synctest.Wait()
		if got := len(d.Take()); got != packetBurst {
			t.Errorf("%d of %d delivered", got, packetBurst)
		}
	})
}

// R65 (ml#57, serf#339).
func TestUserMessagesWithoutADelegateAreIgnored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network memberlist.MockNetwork
		a, b := Start(t, MockConfig(&network, "a")), Start(t, MockConfig(&network, "b"))
		a.SendBestEffort(b.LocalNode(), []byte("x"))
		a.SendReliable(b.LocalNode(), []byte("x"))
		Join(t, a, b)
		synctest.Wait()
		if a.NumMembers() != 2 {
			t.Error("they did not join")
		}
	})
}

func TestEmptyUserMessagesArriveInPacketsOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network memberlist.MockNetwork
		ca, cb := MockConfig(&network, "a"), MockConfig(&network, "b")
		d := &UserDelegate{}
		cb.Delegate = d
		a, b := Start(t, ca), Start(t, cb)
		for _, msg := range [][]byte{nil, {}} {
			if err := a.SendBestEffort(b.LocalNode(), msg); err != nil {
				t.Error(err)
			}
			if err := a.SendReliable(b.LocalNode(), msg); err != nil {
				t.Error(err)
			}
		}
		synctest.Wait()
		if calls := d.Take(); !slices.Equal(calls, []string{"NotifyMsg ", "NotifyMsg "}) {
			t.Errorf("delegate calls = %q, want two empty NotifyMsg, one for each packet", calls)
		}
	})
}

// silence pings m as Friend until the acks have used up the updates that wait for gossip, so
// that later packets carry only what the test is about.
func silence(t *testing.T, m *memberlist.Memberlist, tap *TapTransport) {
	t.Helper()
	for range 100 {
		Deliver(m, PingPacket(m.LocalNode().Name, 0))
		time.Sleep(time.Second) // for slow delegates
		if got := ReadBack(t, ConfigOf(m), tap.Take()); len(got) == 1 && len(got[0].Alive) == 0 {
			return
		}
	}
	t.Fatal("the updates do not end")
}

// packetBatch is how many messages one step handles.
const packetBatch = 32

// packetBurst is how many waiting packets share a step.
const packetBurst = 32

// scratchSize is the size of the buffer in which keys are tried.
const scratchSize = 64 << 10

// handoffBytes is how many bytes of user messages wait for the Delegate.
const handoffBytes = 16 << 20
