package serf

import (
	"crypto/aes"
	"crypto/cipher"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/serf/internal/message"
	"github.com/swimguard/memberlist/serf/internal/snapshot"
	"github.com/swimguard/memberlist/serf/internal/vectors"
)

// observed is the node on which the tests replay the vectors. It has no peers, and its packets go to a channel.
type observed struct {
	*node
	events  chan Event
	packets chan sentPacket
}

type sentPacket struct {
	To, Name string
	Hex      vectors.Hex
}

type tappedTransport struct {
	memberlist.NodeAwareTransport
	conf    *memberlist.Config
	packets chan<- sentPacket
}

func (t tappedTransport) WriteToAddress(b []byte, to memberlist.Address) (time.Time, error) {
	if t.conf.EncryptionEnabled() && t.conf.GossipVerifyOutgoing { // a byte for the version, the nonce, the ciphertext
		block, _ := aes.NewCipher(t.conf.Keyring.GetPrimaryKey())
		gcm, _ := cipher.NewGCM(block)
		b, _ = gcm.Open(nil, b[1:13], b[13:], nil)
	}
	t.packets <- sentPacket{to.Addr, to.Name, b[1:]}
	return time.Now(), nil
}

func (c cluster) observe(changes ...func(*Config)) *observed {
	o := &observed{events: make(chan Event, 64), packets: make(chan sentPacket, 2048)}
	o.node = c.start("self", append(changes, func(conf *Config) {
		conf.ProtocolVersion, conf.Tags, conf.EventCh, conf.OnQuery = 5, map[string]string{"role": "web-1"}, o.events, nil
		conf.EventBuffer, conf.QueryBuffer = 8, 8
		conf.BroadcastTimeout, conf.LeavePropagateDelay = 60*time.Millisecond, 20*time.Millisecond
		below := conf.MemberlistConfig
		below.Transport = tappedTransport{below.Transport.(memberlist.NodeAwareTransport), below, o.packets}
	})...)
	return o
}

func drain[T any](ch <-chan T) (all []T) {
	pass(0)
	for range len(ch) {
		all = append(all, <-ch)
	}
	return all
}

// sight is the state and the output of the node after a step of a trace.
type sight struct {
	Members map[string]string
	Left    []string `json:"left_list"`
	Clocks  []string
	Events  []sightedEvent
	Queued  []vectors.Hex `json:"queued_broadcasts"`
	Sent    []sentPacket
}

type sightedEvent struct {
	Event, Member, Status, Name, Source string
	LTime                               LamportTime `json:",string"`
	Coalesce                            bool
	Payload                             vectors.Hex `json:"payload_hex"`
}

type traceStep struct {
	sight
	Do struct {
		Call, Node, Meaning string
		Hex                 vectors.Hex
		Join                bool
		Wait                time.Duration `json:"wait_ms"`
	}
}

func (o *observed) play(step traceStep) sight {
	switch do, d := step.Do, o.below(); do.Call {
	case "NotifyJoin":
		d.NotifyJoin(absentNode(do.Node, 2))
	case "NotifyUpdate":
		d.NotifyUpdate(absentNode(do.Node, 3))
	case "NotifyLeave":
		d.NotifyLeave(absentNode(do.Node, 2))
	case "NotifyMsg":
		d.NotifyMsg(do.Hex)
	case "MergeRemoteState":
		d.MergeRemoteState(do.Hex, do.Join)
	}
	pass(step.Do.Wait * time.Millisecond)
	return o.look()
}

func (o *observed) look() sight {
	var state message.State
	state.Decode(o.below().LocalState(false))
	stats := o.Stats()
	s := sight{
		Members: map[string]string{}, Left: state.LeftMembers, Sent: drain(o.packets),
		Clocks: []string{stats["member_time"], stats["event_time"], stats["query_time"]},
	}
	for _, m := range o.Members() {
		s.Members[m.Name] = fmt.Sprint(m.Status, "@", state.StatusLTimes[m.Name])
	}
	for _, e := range drain(o.events) {
		switch e := e.(type) {
		case MemberEvent:
			s.Events = append(s.Events, sightedEvent{Event: e.String(), Member: e.Members[0].Name, Status: e.Members[0].Status.String()})
		case UserEvent:
			s.Events = append(s.Events, sightedEvent{Event: "user", Name: e.Name, LTime: e.LTime, Coalesce: e.Coalesce, Payload: e.Payload})
		case *Query:
			s.Events = append(s.Events, sightedEvent{Event: "query", Name: e.Name, LTime: e.LTime, Source: e.SourceNode(), Payload: e.Payload})
		}
	}
	for _, msg := range o.below().GetBroadcasts(0, 1400) {
		s.Queued = append(s.Queued, msg)
	}
	for o.below().GetBroadcasts(0, 1400) != nil {
	}
	return s
}

// SR2, SR4, SR15, SR34, SR62, SR63, D6, D7
func TestTraces(t *testing.T) {
	for _, v := range vectors.Of(t, "trace") {
		if strings.Contains(v.Name, "_defect_") {
			continue
		}
		run(t, func(c cluster) {
			o := c.observe()
			for i, step := range vectors.Parse[[]traceStep](t, v.Result) {
				// In these two recordings Serf sends to a node that is no member. That is a defect (D6, D7), so
				// they are not replayed as they are. TestRepliesGoOnlyToMembers covers the non-member.
				if v.Name == "trace_query_window" && i > 0 {
					o.below().NotifyJoin(absentNode("asker", 9))
					drain(o.events)
					step.Members["asker"] = "alive@0"
				}
				if v.Name == "trace_malformed" {
					step.Sent = nil
				}
				c.equal(fmt.Sprint(v.Name, ", step ", i, ", ", step.Do.Meaning), o.play(step), step.sight)
			}
		})
	}
}

// D1, D14, D19, D20, SR1, SR9, SR27, SR60
func TestTracesOfDefectsEndWell(t *testing.T) {
	for name, want := range map[string]string{
		"trace_defect_prune_of_live_member": "alive@9 [10 1 1] [] map[]",
		"trace_defect_stuck_leaving":        "alive@11 [12 1 1] [] map[]",
		"trace_defect_event_order":          " [1 10 1] [user old-1 user old-2 user new-1 user new-2] map[]",
		"trace_defect_clock_overflow":       "alive@0 [61 1 1] [] map[time too high:3]",
	} {
		run(t, func(c cluster) {
			o, last := c.observe(), sight{}
			for _, step := range vectors.Parse[[]traceStep](t, vectors.Of(t, name)[0].Result) {
				last = o.play(step)
			}
			c.equal(name, fmt.Sprint(last.Members["x"], " ", last.Clocks, o.told("user"), o.Dropped()), want)
		})
	}
}

// checkAnswer gives o a query, and checks that the answer has the bytes of the vector.
func (c cluster) checkAnswer(o *observed, vector, query string, payload []byte) {
	c.Helper()
	var want message.Response
	recorded := vectors.Of(c, vector)[0].Hex
	c.must(want.Decode(recorded))
	asker := absentNode("asker", 9)
	o.below().NotifyJoin(asker)
	o.below().NotifyMsg((&message.Query{
		LTime: want.LTime, ID: want.ID, SourceNode: asker.Name, Addr: asker.Addr, Port: asker.Port, Timeout: time.Second, Name: query, Payload: payload,
	}).Encode())
	c.equal(vector, fmt.Sprintf("%q", drain(o.packets)), fmt.Sprintf("%q", []sentPacket{{asker.Address(), asker.Name, recorded}}))
}

func TestConflictVectors(t *testing.T) {
	run(t, func(c cluster) {
		o := c.observe()
		for _, v := range vectors.Of(t, "conflict_twin", "conflict_plain", "conflict_badtags") {
			m := vectors.Parse[struct {
				M struct {
					Member
					Addr vectors.Hex
				} `json:"Payload_decoded"`
			}](t, v.Fields).M
			n := absentNode(m.Name, 0)
			n.Addr, n.Port, n.DCur, n.Meta = net.IP(m.Addr), m.Port, m.DelegateCur, message.EncodeTags(m.Tags, 5)
			if m.Tags == nil {
				n.Meta = []byte{0xff, 0xc0}
			}
			o.below().NotifyJoin(n)
			c.checkAnswer(o, v.Name, queryConflict, []byte(m.Name))
		}
	})
}

// SR34, SR44, SR46
func TestKeyVectors(t *testing.T) {
	const first = "0123456789abcdef"
	request := func(key string) []byte { return (&message.KeyRequest{Key: []byte(key)}).Encode() }
	run(t, func(c cluster) {
		file := filepath.Join(t.TempDir(), "keys")
		o := c.observe(withKeys(first), func(conf *Config) { conf.KeyringFile = file })
		if _, err := os.Stat(file); err == nil {
			t.Error("the file is written before any key has changed")
		}
		c.checkAnswer(o, "key_response_install", queryInstallKey, request(first+first))
		text, _ := os.ReadFile(file)
		c.equal("file", string(text), vectors.Of(t, "keyring_file")[0].Text)
		ring, err := ReadKeyringFile(file)
		c.must(err)
		c.equal("keys in the file", ring.GetKeys(), o.conf.MemberlistConfig.Keyring.GetKeys())
		c.must(o.conf.MemberlistConfig.Keyring.UseKey([]byte(first + first)))
		c.checkAnswer(o, "key_response_remove", queryRemoveKey, request(first))
		c.checkAnswer(o, "key_response_list", queryListKeys, request(""))
		c.checkAnswer(o, "key_response_err_0", queryInstallKey, request("short"))
		c.checkAnswer(o, "key_response_err_2", queryRemoveKey, request(first+first))
		c.checkAnswer(o, "key_response_err_3", queryInstallKey, nil)
		c.checkAnswer(o, "key_response_err_4", queryInstallKey, []byte{7, 0xc1})
	})
	run(t, func(c cluster) {
		c.checkAnswer(c.observe(withKeys(numberedKeys(60)...)), "key_response_truncated", queryListKeys, request(""))
	})
}

func TestWrittenSnapshotVectors(t *testing.T) {
	about := func(kind EventType, name, ip string, port uint16) Event {
		return MemberEvent{kind, []Member{{Name: name, Addr: net.ParseIP(ip), Port: port}}}
	}
	for name, test := range map[string]struct {
		clock  LamportTime
		events []Event
	}{
		"snapshot_basic": {41, []Event{
			about(EventMemberJoin, "node-a", "10.0.0.1", 7946), about(EventMemberJoin, "node b", "2001:db8::1", 7946),
			UserEvent{LTime: 5}, UserEvent{LTime: 4}, &Query{LTime: 9}, about(EventMemberUpdate, "node-a", "10.0.0.1", 7946),
			about(EventMemberFailed, "node b", "", 0), about(EventMemberReap, "node b", "", 0),
		}},
		"snapshot_compacted": {0, append(slices.Repeat([]Event{about(EventMemberJoin, "z", "10.0.0.2", 1), about(EventMemberLeave, "z", "", 0)}, 50),
			about(EventMemberJoin, "n0", "10.0.0.1", 0), about(EventMemberJoin, "n1", "10.0.0.1", 1), about(EventMemberJoin, "n2", "10.0.0.1", 2), UserEvent{LTime: 5},
		)},
	} {
		run(t, func(c cluster) {
			ours, theirs := filepath.Join(t.TempDir(), "ours"), filepath.Join(t.TempDir(), "theirs")
			clock, stop := new(LamportClock), make(chan struct{})
			clock.Witness(test.clock)
			in, s, err := NewSnapshotter(ours, 1, false, nil, clock, nil, stop)
			c.must(err)
			for _, e := range test.events {
				in <- e
			}
			close(stop)
			s.Wait()
			c.must(os.WriteFile(theirs, []byte(vectors.Of(t, name)[0].Text), 0o600))
			replay := func(path string) string {
				f, bad, err := snapshot.Open(path, 1, false)
				c.must(err)
				return fmt.Sprint(f.State().Alive, f.State().Clocks, bad)
			}
			c.equal(name, replay(ours), replay(theirs))
		})
	}
}
