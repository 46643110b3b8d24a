package memberlist

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	metrics "github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist/internal/sketch"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/metertest"
	"github.com/swimguard/memberlist/internal/wire"
)

// crowded is two quiet nodes that know each other, and 200 members that do not exist.
type crowded struct {
	t     *testing.T
	a, b  *Memberlist
	users [2]userDelegate
	sink  *metertest.Sink
	bytes atomic.Int64 // on the streams that a opens, both ways
}

type countingTransport struct {
	*MockTransport
	bytes *atomic.Int64
}

// countingConn counts the bytes in both directions.
type countingConn struct {
	net.Conn
	bytes *atomic.Int64
}

func (t countingTransport) DialAddressTimeout(a Address, timeout time.Duration) (net.Conn, error) {
	conn, err := t.MockTransport.DialAddressTimeout(a, timeout)
	return countingConn{conn, t.bytes}, err
}

func (c countingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.bytes.Add(int64(n))
	return n, err
}

func (c countingConn) Write(b []byte) (int, error) {
	c.bytes.Add(int64(len(b)))
	return c.Conn.Write(b)
}

func crowdMember(i int, incarnation uint32) *swim.Message {
	return alive(wire.Alive{Node: fmt.Append(nil, "member-", i), Incarnation: incarnation, Addr: []byte{10, 0, byte(i >> 8), byte(i)}, Port: 1, Vsn: friend.Vsn})
}

func newCrowded(t *testing.T, change func(i int, c *Config)) *crowded {
	w := &crowded{t: t, sink: metertest.NewSink(t)}
	w.a, w.b = pair(t, func(i int, c *Config) {
		c.ProbeInterval, c.GossipInterval, c.PushPullInterval = 0, 0, 0
		c.MetricLabels = []metrics.Label{w.sink.Label}
		c.Transport = countingTransport{c.Transport.(*MockTransport), &w.bytes}
		w.users[i].state = []byte{byte(i)}
		c.Delegate, c.Merge = &w.users[i], &w.users[i]
		if change != nil {
			change(i, c)
		}
	})
	for i := range 200 {
		w.a.feed(crowdMember(i, 1))
		w.b.feed(crowdMember(i, 1))
	}
	w.forget()
	return w
}

func (w *crowded) forget() {
	synctest.Wait()
	w.users[0].take()
	w.users[1].take()
	w.sink.Forget()
	w.bytes.Store(0)
}

// compare lets a begin a round with b, and returns the calls of both delegates.
func (w *crowded) compare(extra bool) string {
	w.t.Helper()
	w.forget()
	notifyUser, err := w.a.dialComparison(swim.Dial{To: nodeEndpoint(w.b.LocalNode()), Compare: true, User: !extra})
	if err != nil {
		w.t.Fatal(err)
	}
	if notifyUser != nil {
		notifyUser()
	}
	synctest.Wait()
	return strings.Join(w.users[0].take(), ", ") + " | " + strings.Join(w.users[1].take(), ", ")
}

func (w *crowded) wantAgreement(metric string) {
	w.t.Helper()
	if w.a.ViewHash() != w.b.ViewHash() || w.a.NumMembers() != w.b.NumMembers() {
		w.t.Errorf("a has %d members with the hash %x, b %d with %x", w.a.NumMembers(), w.a.ViewHash(), w.b.NumMembers(), w.b.ViewHash())
	}
	if lines := strings.Join(w.sink.Lines(), "\n"); !strings.Contains(lines, metric) || len(w.sink.Reasons()) > 0 {
		w.t.Errorf("want %q and no drop in\n%s", metric, lines)
	}
}

const bothStates = "LocalState false, MergeRemoteState 01 | LocalState false, MergeRemoteState 00"

func TestComparisonInEveryFraming(t *testing.T) {
	for name, change := range map[string]func(*Config){
		"compressed":   func(*Config) {},
		"uncompressed": func(c *Config) { c.EnableCompression = false },
		"label":        func(c *Config) { c.Label = "blue" },
		"encryption 0": func(c *Config) { keyed(1)(c); c.ProtocolVersion = 1 },
		"encryption 1": keyed(1),
		"encryption 2": required,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newCrowded(t, func(_ int, c *Config) { change(c) })
				if calls := w.compare(false); calls != bothStates {
					t.Errorf("equal tables: %s", calls)
				}
				w.wantAgreement("sync.differences 0")

				for i := range 12 { // more differences than the first symbols can reveal
					[]*Memberlist{w.a, w.b}[i%2].feed(crowdMember(194+i, 2))
				}
				if w.a.ViewHash() == w.b.ViewHash() {
					t.Error("different tables have one hash")
				}
				if calls := w.compare(false); calls != bothStates || w.bytes.Load() > 4000 {
					t.Errorf("different tables: %d bytes, %s", w.bytes.Load(), calls)
				}
				w.wantAgreement("sync.differences 12")

				for i := range 150 {
					w.b.feed(crowdMember(i, 3))
				}
				if calls := w.compare(false); calls != "LocalState false, LocalState false, MergeRemoteState 01 | LocalState false, LocalState false, MergeRemoteState 00" {
					t.Errorf("very different tables: %s", calls)
				}
				w.wantAgreement("sync.whole 1")
			})
		})
	}
}

func TestExtraRoundCostsLittleAndCallsNoDelegate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newCrowded(t, nil)
		if calls := w.compare(true); calls != " | " || w.bytes.Load() > 88+9+16 { // two cluster ids
			t.Errorf("%d bytes, %s", w.bytes.Load(), calls)
		}
		w.b.feed(crowdMember(200, 1))
		if calls := w.compare(true); calls != " | " {
			t.Error(calls)
		}
		w.wantAgreement("sync.differences 1")
		for i := range 150 {
			w.b.feed(crowdMember(i, 3))
		}
		if calls := w.compare(true); calls != " | LocalState false" { // a listener cannot tell that its state is not wanted
			t.Errorf("very different tables: %s", calls)
		}
		w.wantAgreement("sync.whole 1")
	})
}

func TestComparisonAsksTheAliveDelegateEachTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var refuses atomic.Bool
		veto := &userDelegate{refuse: func(call string) error {
			if refuses.Load() && call == "NotifyAlive member-200" {
				return errors.New("no")
			}
			return nil
		}}
		w := newCrowded(t, func(i int, c *Config) {
			if i == 0 {
				c.Alive = veto
			}
		})
		w.b.feed(crowdMember(200, 1))
		for _, no := range []bool{true, true, false} {
			refuses.Store(no)
			veto.take()
			w.compare(true)
			if calls := veto.take(); !slices.Equal(calls, []string{"NotifyAlive member-200"}) || (find(w.a, "member-200") == nil) != no {
				t.Errorf("refuses %v: %q, listed as %v", no, calls, find(w.a, "member-200"))
			}
		}
	})
}

type digester struct {
	*userDelegate
	digest []byte
}

func (d *digester) StateDigest() []byte { return d.digest }

func TestEqualStateDigestsSpareTheCalls(t *testing.T) {
	long := bytes.Repeat([]byte("x"), 100)
	for _, c := range []struct {
		digests [2][]byte
		want    string
	}{
		{[2][]byte{{1}, {1}}, " | "},
		{[2][]byte{long, long}, " | "},
		{[2][]byte{long, append(long, 1)}, bothStates},
		{[2][]byte{{1}, {2}}, bothStates},
		{[2][]byte{{1}, nil}, bothStates},
		{[2][]byte{nil, {1}}, bothStates},
		{[2][]byte{nil, nil}, bothStates},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newCrowded(t, func(i int, conf *Config) { conf.Delegate = &digester{conf.Delegate.(*userDelegate), c.digests[i]} })
			for _, differences := range []string{"0", "1"} {
				if calls := w.compare(false); calls != c.want {
					t.Errorf("digests %x, %s differences: %s", c.digests, differences, calls)
				}
				w.wantAgreement("sync.differences " + differences)
				w.a.feed(crowdMember(200, 1))
			}
		})
	}
}

// A node of another cluster may have got the address of a member.
func TestComparisonMergesNothingOfAnotherCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := new(MockNetwork)
		var users [4]userDelegate
		var nodes []*Memberlist
		for i := range users {
			c := testConfig(network, fmt.Sprint("node-", i))
			quiet(c)
			users[i].state, c.Delegate = []byte{1}, &users[i]
			nodes = append(nodes, start(t, c))
			join(t, nodes[i], nodes[i&^1])
			synctest.Wait()
			users[i].take()
			users[i&^1].take()
		}
		_, err := nodes[0].dialComparison(swim.Dial{To: nodeEndpoint(nodes[2].LocalNode()), Compare: true, User: true})
		synctest.Wait()
		if calls := strings.Join(append(users[0].take(), users[2].take()...), " "); !errors.Is(err, errOtherCluster) || strings.Contains(calls, "Merge") {
			t.Errorf("%v, %s", err, calls)
		}
		if nodes[0].NumMembers() != 2 || nodes[2].NumMembers() != 2 {
			t.Errorf("%v and %v", nodes[0].Members(), nodes[2].Members())
		}
	})
}

func TestComparisonCarriesSignedRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := pair(t, func(i int, c *Config) {
			quiet(c)
			c.Identity = certifiedIdentity(t, c.Name, ownKey(byte(1+i)))
		})
		for i, m := range []*Memberlist{a, b} {
			name := fmt.Sprint("friend-", i)
			m.feed(alive(signedRecord(name, 1, certifiedIdentity(t, name, ownKey(byte(3+i))))))
		}
		forged := signedRecord("forged", 1, certifiedIdentity(t, "forged", ownKey(5)))
		forged.Meta = nil
		b.feed(alive(forged)) // feed skips the checks of b
		if _, err := a.dialComparison(swim.Dial{To: nodeEndpoint(b.LocalNode()), Compare: true, User: true}); err != nil {
			t.Fatal(err)
		}
		if synctest.Wait(); find(a, "friend-1") == nil || find(b, "friend-0") == nil || find(a, "forged") != nil {
			t.Errorf("a has %v, b has %v", a.Members(), b.Members())
		}
	})
}

func syncFrame(s wire.Sync) []byte { return wire.PushPullHeader{Sync: s.Append(nil)}.Append(nil) }

func TestListenerEndsABrokenComparison(t *testing.T) {
	hello := syncFrame(wire.Sync{Kind: wire.SyncHello, Members: 202, Ask: 16})
	for name, c := range map[string]struct {
		frames [][]byte
		reason string
	}{
		"too many symbols":  {[][]byte{hello, syncFrame(wire.Sync{Kind: wire.SyncMore, Ask: 4096})}, "comparison"},
		"too many states":   {[][]byte{hello, syncFrame(wire.Sync{Kind: wire.SyncGive, Ranks: []uint32{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17}})}, "comparison"},
		"no hello":          {[][]byte{syncFrame(wire.Sync{Kind: wire.SyncGive})}, "comparison"},
		"a short hello":     {[][]byte{wire.PushPullHeader{Sync: []byte{1, 1, 0}}.Append(nil)}, "comparison"},
		"a whole table":     {[][]byte{hello, wire.PushPullHeader{}.Append(nil)}, "comparison"},
		"states in a hello": {[][]byte{stateOf(friend).Append(wire.PushPullHeader{Nodes: 1, Sync: (&wire.Sync{Kind: wire.SyncHello}).Append(nil)}.Append(nil))}, "comparison"},
		"a ping":            {[][]byte{hello, wire.Ping{}.Append(nil)}, "comparison"},
		"silence":           {[][]byte{hello}, "stream"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newCrowded(t, func(_ int, c *Config) { c.EnableCompression = false })
				conn, err := w.a.dial(t.Context(), nodeEndpoint(w.b.LocalNode()), wire.TypePushPull, time.Minute)
				if err != nil {
					t.Fatal(err)
				}
				go io.Copy(io.Discard, conn)
				for _, frame := range c.frames {
					conn.Write(frame)
					synctest.Wait()
				}
				time.Sleep(w.b.config.TCPTimeout + time.Second)
				wantReasons(t, w.sink, c.reason)
				if open := w.b.streams.inbound.Load(); open != 0 || w.bytes.Load() > 600 {
					t.Errorf("%d streams are open, after %d bytes", open, w.bytes.Load())
				}
			})
		})
	}
}

func TestDialerSurvivesAnyAnswerToItsHello(t *testing.T) {
	table := stateOf(friend).Append(wire.PushPullHeader{Nodes: 1}.Append(nil))
	noise := syncFrame(wire.Sync{Kind: wire.SyncSymbols, Members: 1 << 31, Symbols: sketch.Sketch{{Sum: 1, Count: 30000}, {Count: -30000}}})
	for name, c := range map[string]struct {
		answer  []byte
		members int
		err     error
		metric  string
	}{
		"a table, as v0.7.0 sends it": {table, 2, nil, "sync.whole 1"},
		"symbols of no set":           {noise, 1, nil, "sync.whole 1"},
		"the last message":            {syncFrame(wire.Sync{Kind: wire.SyncLast}), 1, wire.ErrSync, "comparison"},
		"half a symbol":               {wire.PushPullHeader{Sync: []byte{1, 3, 0, 0, 0, 1, 5}}.Append(nil), 1, wire.ErrSync, "comparison"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				sink := metertest.NewSink(t)
				conf, tap := tapConfig("self")
				conf.MetricLabels, tap.dialed = []metrics.Label{sink.Label}, answerWith(c.answer)
				m := start(t, conf)
				_, err := m.dialComparison(swim.Dial{To: swim.Endpoint{Host: "other"}, Compare: true, User: true})
				synctest.Wait()
				if lines := strings.Join(sink.Lines(), "\n"); !errors.Is(err, c.err) || m.NumMembers() != c.members || !strings.Contains(lines, c.metric) {
					t.Errorf("%v, %d members\n%s", err, m.NumMembers(), lines)
				}
			})
		})
	}
}

// Only the answer to a join may bring any number of members.
func TestAnswerToAHelloCannotPassForAJoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const invented = 5000
		table := wire.PushPullHeader{Nodes: invented, Join: true}.Append(nil)
		for i := range invented {
			table = stateOf(crowdMember(i, 1).Alive).Append(table)
		}
		conf, tap := tapConfig("self")
		tap.dialed = answerWith(table)
		m := start(t, conf)
		_, err := m.dialComparison(swim.Dial{To: swim.Endpoint{Host: "other"}, Compare: true, User: true})
		if synctest.Wait(); err != nil || m.NumMembers() != 1+4096 {
			t.Errorf("%v, %d members", err, m.NumMembers())
		}
	})
}

// v0.7.0 reads no digest, so it must get the state itself.
func TestMemberThatDoesNotCompareGetsTheStateOfADigester(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		answer := append(stateOf(friend).Append(wire.PushPullHeader{Nodes: 1, UserStateLen: 1}.Append(nil)), 7)
		user, received := &userDelegate{state: []byte("my state")}, make(chan []byte, 2)
		conf, tap := tapConfig("self")
		conf.Delegate = &digester{user, []byte{1}}
		tap.dialed = func(Address, time.Duration) (net.Conn, error) {
			near, far := net.Pipe()
			go func() {
				defer far.Close()
				request := make([]byte, 1024)
				n, _ := far.Read(request)
				received <- request[:n]
				far.Write(answer)
			}()
			return near, nil
		}
		notifyUser, err := start(t, conf).dialComparison(swim.Dial{To: swim.Endpoint{Host: "other"}, Compare: true, User: true})
		if err != nil {
			t.Fatal(err)
		}
		notifyUser()
		states := 0
		for len(received) > 0 {
			states += bytes.Count(<-received, user.state)
		}
		if calls := strings.Join(user.take(), ", "); states != 1 || !strings.HasSuffix(calls, "LocalState false, MergeRemoteState 07") {
			t.Errorf("the state was sent %d times: %s", states, calls)
		}
	})
}
