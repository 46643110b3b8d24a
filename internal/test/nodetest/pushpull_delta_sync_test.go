package nodetest_test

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

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/shell/stream"
	"github.com/swimguard/memberlist/internal/sketch"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/metertest"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/wire"
)

// This file tests the delta sync (the manual's anti-entropy sync) of whole nodes.

// compare lets w.A begin a round with w.B, and returns the calls of both delegates.
func compare(w *nodetest.Crowded, extra bool) string {
	w.T.Helper()
	w.Forget()
	notifyUser, err := exchangerOf(w.A).DialDeltaSync(swim.Dial{To: nodetest.EndpointOf(w.B), DeltaSync: true, User: !extra})
	if err != nil {
		w.T.Fatal(err)
	}
	if notifyUser != nil {
		notifyUser()
	}
	synctest.Wait()
	return strings.Join(w.Users[0].Take(), ", ") + " | " + strings.Join(w.Users[1].Take(), ", ")
}

func wantAgreement(w *nodetest.Crowded, metric string) {
	w.T.Helper()
	if w.A.ViewHash() != w.B.ViewHash() || w.A.NumMembers() != w.B.NumMembers() {
		w.T.Errorf("a has %d members with the hash %x, b %d with %x", w.A.NumMembers(), w.A.ViewHash(), w.B.NumMembers(), w.B.ViewHash())
	}
	if lines := strings.Join(w.Sink.Lines(), "\n"); !strings.Contains(lines, metric) || len(w.Sink.Reasons()) > 0 {
		w.T.Errorf("want %q and no drop in\n%s", metric, lines)
	}
}

const bothStates = "LocalState false, MergeRemoteState 01 | LocalState false, MergeRemoteState 00"

func TestDeltaSyncInEveryFraming(t *testing.T) {
	for name, change := range map[string]func(*memberlist.Config){
		"compressed":   func(*memberlist.Config) {},
		"uncompressed": func(c *memberlist.Config) { c.EnableCompression = false },
		"label":        func(c *memberlist.Config) { c.Label = "blue" },
		"encryption 0": func(c *memberlist.Config) { nodetest.Keyed(1)(c); c.ProtocolVersion = 1 },
		"encryption 1": nodetest.Keyed(1),
		"encryption 2": nodetest.Required,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := nodetest.NewCrowded(t, func(_ int, c *memberlist.Config) { change(c) })
				if calls := compare(w, false); calls != bothStates {
					t.Errorf("equal tables: %s", calls)
				}
				wantAgreement(w, "sync.differences 0")

				for i := range 12 { // more differences than the first symbols can reveal
					nodetest.Feed([]*memberlist.Memberlist{w.A, w.B}[i%2], nodetest.Alive(nodetest.CrowdMember(194+i, 2)))
				}
				if w.A.ViewHash() == w.B.ViewHash() {
					t.Error("different tables have one hash")
				}
				if calls := compare(w, false); calls != bothStates || w.Bytes.Load() > 4000 {
					t.Errorf("different tables: %d bytes, %s", w.Bytes.Load(), calls)
				}
				wantAgreement(w, "sync.differences 12")

				for i := range 150 {
					nodetest.Feed(w.B, nodetest.Alive(nodetest.CrowdMember(i, 3)))
				}
				if calls := compare(w, false); calls != "LocalState false, LocalState false, MergeRemoteState 01 | LocalState false, LocalState false, MergeRemoteState 00" {
					t.Errorf("very different tables: %s", calls)
				}
				wantAgreement(w, "sync.whole 1")
			})
		})
	}
}

func TestExtraRoundCostsLittleAndCallsNoDelegate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := nodetest.NewCrowded(t, nil)
		if calls := compare(w, true); calls != " | " || w.Bytes.Load() > 88+9+16 { // two cluster ids
			t.Errorf("%d bytes, %s", w.Bytes.Load(), calls)
		}
		nodetest.Feed(w.B, nodetest.Alive(nodetest.CrowdMember(200, 1)))
		if calls := compare(w, true); calls != " | " {
			t.Errorf("delegate calls of both sides = %q, want none in an extra round with a difference", calls)
		}
		wantAgreement(w, "sync.differences 1")
		for i := range 150 {
			nodetest.Feed(w.B, nodetest.Alive(nodetest.CrowdMember(i, 3)))
		}
		if calls := compare(w, true); calls != " | " {
			t.Errorf("very different tables: %s", calls)
		}
		wantAgreement(w, "sync.whole 1")
	})
}

func TestDeltaSyncAsksTheAliveDelegateEachTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var refuses atomic.Bool
		veto := &nodetest.UserDelegate{Refuse: func(call string) error {
			if refuses.Load() && call == "NotifyAlive member-200" {
				return errors.New("no")
			}
			return nil
		}}
		w := nodetest.NewCrowded(t, func(i int, c *memberlist.Config) {
			if i == 0 {
				c.Alive = veto
			}
		})
		nodetest.Feed(w.B, nodetest.Alive(nodetest.CrowdMember(200, 1)))
		for _, no := range []bool{true, true, false} {
			refuses.Store(no)
			veto.Take()
			compare(w, true)
			if calls := veto.Take(); !slices.Equal(calls, []string{"NotifyAlive member-200"}) || (nodetest.Find(w.A, "member-200") == nil) != no {
				t.Errorf("refuses %v: %q, listed as %v", no, calls, nodetest.Find(w.A, "member-200"))
			}
		}
	})
}

type digester struct {
	*nodetest.UserDelegate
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
			w := nodetest.NewCrowded(t, func(i int, conf *memberlist.Config) {
				conf.Delegate = &digester{conf.Delegate.(*nodetest.UserDelegate), c.digests[i]}
			})
			for _, differences := range []string{"0", "1"} {
				if calls := compare(w, false); calls != c.want {
					t.Errorf("digests %x, %s differences: %s", c.digests, differences, calls)
				}
				wantAgreement(w, "sync.differences "+differences)
				nodetest.Feed(w.A, nodetest.Alive(nodetest.CrowdMember(200, 1)))
			}
		})
	}
}

// A node of another cluster may have got the address of a member.
func TestDeltaSyncMergesNothingOfAnotherCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := new(memberlist.MockNetwork)
		var users [4]nodetest.UserDelegate
		var nodes []*memberlist.Memberlist
		for i := range users {
			c := nodetest.MockConfig(network, fmt.Sprint("node-", i))
			nodetest.Quiet(c)
			users[i].State, c.Delegate = []byte{1}, &users[i]
			nodes = append(nodes, nodetest.Start(t, c))
			nodetest.Join(t, nodes[i], nodes[i&^1])
			synctest.Wait()
			users[i].Take()
			users[i&^1].Take()
		}
		_, err := exchangerOf(nodes[0]).DialDeltaSync(swim.Dial{To: nodetest.EndpointOf(nodes[2]), DeltaSync: true, User: true})
		synctest.Wait()
		if calls := strings.Join(append(users[0].Take(), users[2].Take()...), " "); !errors.Is(err, reason.ErrOtherCluster) || strings.Contains(calls, "Merge") {
			t.Errorf("%v, %s", err, calls)
		}
		if nodes[0].NumMembers() != 2 || nodes[2].NumMembers() != 2 {
			t.Errorf("%v and %v", nodes[0].Members(), nodes[2].Members())
		}
	})
}

func TestDeltaSyncCarriesSignedRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := nodetest.Pair(t, func(i int, c *memberlist.Config) {
			nodetest.Quiet(c)
			c.Identity = nodetest.CertifiedIdentity(t, c.Name, nodetest.OwnKey(byte(1+i)))
		})
		for i, m := range []*memberlist.Memberlist{a, b} {
			name := fmt.Sprint("friend-", i)
			nodetest.Feed(m, nodetest.Alive(nodetest.SignedRecord(name, 1, nodetest.CertifiedIdentity(t, name, nodetest.OwnKey(byte(3+i))))))
		}
		forged := nodetest.SignedRecord("forged", 1, nodetest.CertifiedIdentity(t, "forged", nodetest.OwnKey(5)))
		forged.Meta = nil
		nodetest.Feed(b, nodetest.Alive(forged)) // Feed skips the checks of b
		if _, err := exchangerOf(a).DialDeltaSync(swim.Dial{To: nodetest.EndpointOf(b), DeltaSync: true, User: true}); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if nodetest.Find(a, "friend-1") == nil || nodetest.Find(b, "friend-0") == nil || nodetest.Find(a, "forged") != nil {
			t.Errorf("a has %v, b has %v", a.Members(), b.Members())
		}
	})
}

func TestListenerEndsABrokenDeltaSync(t *testing.T) {
	hello := nodetest.SyncFrame(wire.Sync{Kind: wire.SyncHello, Members: 202, Ask: 16})
	for name, c := range map[string]struct {
		frames [][]byte
		reason string
	}{
		"too many symbols":  {[][]byte{hello, nodetest.SyncFrame(wire.Sync{Kind: wire.SyncMore, Ask: 4096})}, "comparison"},
		"too many states":   {[][]byte{hello, nodetest.SyncFrame(wire.Sync{Kind: wire.SyncGive, Ranks: []uint32{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17}})}, "comparison"},
		"no hello":          {[][]byte{nodetest.SyncFrame(wire.Sync{Kind: wire.SyncGive})}, "comparison"},
		"a short hello":     {[][]byte{wire.PushPullHeader{Sync: []byte{1, 1, 0}}.Append(nil)}, "comparison"},
		"a whole table":     {[][]byte{hello, wire.PushPullHeader{}.Append(nil)}, "comparison"},
		"states in a hello": {[][]byte{nodetest.StateOf(nodetest.Friend).Append(wire.PushPullHeader{Nodes: 1, Sync: (&wire.Sync{Kind: wire.SyncHello}).Append(nil)}.Append(nil))}, "comparison"},
		"a ping":            {[][]byte{hello, wire.Ping{}.Append(nil)}, "comparison"},
		"silence":           {[][]byte{hello}, "stream"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := nodetest.NewCrowded(t, func(_ int, c *memberlist.Config) { c.EnableCompression = false })
				dialed, err := nodetest.PartOf[stream.Streams](w.A).Connect(t.Context(), nodetest.EndpointOf(w.B), swim.SealOld, wire.TypePushPull, time.Minute)
				if err != nil {
					t.Fatal(err)
				}
				conn := dialed.Stream()
				go io.Copy(io.Discard, conn)
				for _, frame := range c.frames {
					conn.Write(frame)
					synctest.Wait()
				}
				time.Sleep(nodetest.ConfigOf(w.B).TCPTimeout + time.Second)
				nodetest.WantReasons(t, w.Sink, c.reason)
				inbound := nodetest.FieldOf[atomic.Int32](nodetest.PartOf[stream.Streams](w.B), "limits", "inbound")
				if open := inbound.Load(); open != 0 || w.Bytes.Load() > 600 {
					t.Errorf("%d streams are open, after %d bytes", open, w.Bytes.Load())
				}
			})
		})
	}
}

func TestDialerSurvivesAnyAnswerToItsHello(t *testing.T) {
	table := nodetest.StateOf(nodetest.Friend).Append(wire.PushPullHeader{Nodes: 1}.Append(nil))
	noise := nodetest.SyncFrame(wire.Sync{Kind: wire.SyncSymbols, Members: 1 << 31, Symbols: sketch.Sketch{{Sum: 1, Count: 30000}, {Count: -30000}}})
	for name, c := range map[string]struct {
		answer  []byte
		members int
		err     error
		metric  string
	}{
		"a table, as v0.7.0 sends it": {table, 2, nil, "sync.whole 1"},
		"symbols of no set":           {noise, 1, nil, "sync.whole 1"},
		"the last message":            {nodetest.SyncFrame(wire.Sync{Kind: wire.SyncLast}), 1, wire.ErrSync, "comparison"},
		"half a symbol":               {wire.PushPullHeader{Sync: []byte{1, 3, 0, 0, 0, 1, 5}}.Append(nil), 1, wire.ErrSync, "comparison"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				sink := metertest.NewSink(t)
				conf, tap := nodetest.TapConfig("self")
				conf.MetricLabels, tap.Dialed = []metrics.Label{sink.Label}, nodetest.AnswerWith(c.answer)
				m := nodetest.Start(t, conf)
				_, err := exchangerOf(m).DialDeltaSync(swim.Dial{To: swim.Endpoint{Host: "other"}, DeltaSync: true, User: true})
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
		const forgedMember = 5000
		table := wire.PushPullHeader{Nodes: forgedMember, Join: true}.Append(nil)
		for i := range forgedMember {
			table = nodetest.StateOf(nodetest.CrowdMember(i, 1)).Append(table)
		}
		conf, tap := nodetest.TapConfig("self")
		tap.Dialed = nodetest.AnswerWith(table)
		m := nodetest.Start(t, conf)
		_, err := exchangerOf(m).DialDeltaSync(swim.Dial{To: swim.Endpoint{Host: "other"}, DeltaSync: true, User: true})
		synctest.Wait()
		if err != nil || m.NumMembers() != 1+4096 {
			t.Errorf("%v, %d members", err, m.NumMembers())
		}
	})
}

// v0.7.0 reads no digest, so it must get the state itself.
func TestMemberWithoutDeltaSyncGetsTheStateOfADigester(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		answer := append(nodetest.StateOf(nodetest.Friend).Append(wire.PushPullHeader{Nodes: 1, UserStateLen: 1}.Append(nil)), 7)
		user, received := &nodetest.UserDelegate{State: []byte("my state")}, make(chan []byte, 2)
		conf, tap := nodetest.TapConfig("self")
		conf.Delegate = &digester{user, []byte{1}}
		tap.Dialed = func(memberlist.Address, time.Duration) (net.Conn, error) {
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
		notifyUser, err := exchangerOf(nodetest.Start(t, conf)).DialDeltaSync(swim.Dial{To: swim.Endpoint{Host: "other"}, DeltaSync: true, User: true})
		if err != nil {
			t.Fatal(err)
		}
		notifyUser()
		states := 0
		for len(received) > 0 {
			states += bytes.Count(<-received, user.State)
		}
		if calls := strings.Join(user.Take(), ", "); states != 1 || !strings.HasSuffix(calls, "LocalState false, MergeRemoteState 07") {
			t.Errorf("the state was sent %d times: %s", states, calls)
		}
	})
}

// oneAnswerTransport dials streams that end when the dialer writes again after an answer.
type oneAnswerTransport struct{ memberlist.NodeAwareTransport }

func (t oneAnswerTransport) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	conn, err := t.NodeAwareTransport.DialAddressTimeout(a, timeout)
	return &oneAnswerConn{Conn: conn}, err
}

type oneAnswerConn struct {
	net.Conn
	answered, ended bool
}

func (c *oneAnswerConn) Read(b []byte) (int, error) {
	if c.ended {
		return 0, io.EOF
	}
	c.answered = true
	return c.Conn.Read(b)
}

func (c *oneAnswerConn) Write(b []byte) (int, error) {
	if c.answered {
		c.ended = true
		return len(b), nil
	}
	return c.Conn.Write(b)
}

func TestOnlyACustomTransportSendsWholeTablesAfterAnEarlyEnd(t *testing.T) {
	for _, isNetTransport := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			w := nodetest.NewCrowded(t, func(_ int, c *memberlist.Config) {
				c.Transport = oneAnswerTransport{c.Transport.(memberlist.NodeAwareTransport)}
			})
			*nodetest.FieldOf[bool](nodetest.PartOf[stream.Streams](w.A), "transport", "Sockets") = isNetTransport
			nodetest.Feed(w.B, nodetest.Alive(nodetest.CrowdMember(200, 1)))

			_, err := exchangerOf(w.A).DialDeltaSync(swim.Dial{To: nodetest.EndpointOf(w.B), DeltaSync: true, User: true})
			synctest.Wait()
			hasFailed := err != nil
			isRepaired := w.A.ViewHash() == w.B.ViewHash()
			if hasFailed != isNetTransport || isRepaired == isNetTransport {
				t.Errorf("NetTransport %v: error %v, repaired %v", isNetTransport, err, isRepaired)
			}
		})
	}
}
