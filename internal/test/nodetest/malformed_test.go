// What the node does with broken and unusual input, compared with what
// hashicorp/memberlist v0.7.0 (the incumbent) does.

package nodetest

import (
	"encoding/hex"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/shell/envelope"
	"github.com/swimguard/memberlist/internal/shell/pushpull"
	"github.com/swimguard/memberlist/internal/shell/stream"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/wire"
)

// vector is an entry of testdata/wire/malformed.json: an input, and its effect on the
// incumbent.
type vector struct {
	Name          string
	Channel       string
	Config        string
	Hex           string
	Outcome       string
	Effect        []string
	ReturnedError *string `json:"returned_error"`
	Contacted     *bool
}

// differs lists the inputs that have another effect here, with that effect and the
// reason.
var differs = map[string]struct {
	why    string
	effect []string
}{
	"mp_src_addr_3_bytes":          {"no address: the ack goes where the ping came from", []string{"packet sent to @127.0.0.1:9: 0282a75061796c6f6164c0a55365714e6f2a"}},
	"mp_bool_fix0":                 {"pings are relayed to members only", nil},
	"mp_bool_fix1":                 {"pings are relayed to members only", nil},
	"suspect_self_max_incarnation": {"there is no higher incarnation to refute with, and 0 would never be accepted", nil},
	"alive_conflict_16_byte_form": {"both forms are one address", []string{
		`node table: "node-b": [state=alive inc=5 addr=c0000207 port=7946 meta= vsn=1,5,2,0,0,0] -> ` +
			`[state=alive inc=6 addr=00000000000000000000ffffc0000207 port=7946 meta= vsn=1,5,2,0,0,0]`}},
	"alive_no_vsn":   {"a member without versions would stop every push/pull", nil},
	"alive_vsn_5":    {"a member without versions would stop every push/pull", nil},
	"alive_inc_0":    {"gossip would never mention the member", nil},
	"alive_addr_nil": {"no member could reach it", nil},
	"queue_full": {"a depth of zero means the default", []string{
		`node table: "node-b": [state=alive inc=5 addr=c0000207 port=7946 meta= vsn=1,5,2,0,0,0] -> ` +
			`[state=suspect inc=5 addr=c0000207 port=7946 meta= vsn=1,5,2,0,0,0]`}},
	"s_pp_negative_nodes":      {"the other end is told", []string{"stream reply: an error"}},
	"s_pp_too_many_nodes":      {"the other end is told", []string{"stream reply: an error"}},
	"s_pp_missing_states":      {"the other end is told", []string{"stream reply: an error"}},
	"s_pp_negative_userstate":  {"the other end is told", []string{"stream reply: an error"}},
	"s_type_2":                 {"the other end is told", []string{"stream reply: an error"}},
	"s_type_3":                 {"the other end is told", []string{"stream reply: an error"}},
	"s_type_5":                 {"the other end is told", []string{"stream reply: an error"}},
	"s_type_7":                 {"the other end is told", []string{"stream reply: an error"}},
	"s_type_11":                {"the other end is told", []string{"stream reply: an error"}},
	"s_type_12":                {"the other end is told", []string{"stream reply: an error"}},
	"s_type_14":                {"the other end is told", []string{"stream reply: an error"}},
	"s_type_99":                {"the other end is told", []string{"stream reply: an error"}},
	"s_enc_unknown_inner_type": {"the other end is told", []string{"stream reply: an error"}},
	"s_compress_nested":        {"the other end is told", []string{"stream reply: an error"}},
	"s_compress_enc":           {"the other end is told", []string{"stream reply: an error"}},
	"s_enc_bad_version":        {"version 2 exists, and its key is unknown", []string{"stream reply: in version 2"}},
	"s_compress_label":         {"the other end is told", []string{"stream reply: an error"}},
}

// alsoSends lists the inputs after which this node sends one packet more than the
// incumbent.
var alsoSends = map[string]string{
	// The node tells the member of the suspect message, so that the member can refute it.
	"s_pp_dead_known": "packet sent to node-b@192.0.2.7:7946: 0c7031d5d60383a446726f6da66e6f64652d61ab496e6361726e6174696f6e05a44e6f6465a66e6f64652d62",
}

// asksFirst lists the inputs that send a leave message in the name of a member. This node sends the
// leave message to that member, and accepts the leave message a moment later.
var asksFirst = []string{"dead_leave", "s_pp_left_known"}

func TestForeignBytesHaveTheEffectOfTheReference(t *testing.T) {
	for _, v := range ReadVectors[vector](t, "malformed.json") {
		t.Run(v.Name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { runVector(t, v) })
		})
	}
}

func runVector(t *testing.T, v vector) {
	c, tap := TapConfig("node-a")
	d := &UserDelegate{State: []byte("local")}
	c.Delegate = d
	configure(t, c, v.Config)
	lines := RecordLog(c)
	m := Start(t, c)
	protocol := PartOf[driver.Driver](m)
	protocol.Read(func(s *core.Core) { s.CountPings() })
	known := wire.Alive{Incarnation: 5, Node: []byte("node-b"), Addr: []byte{192, 0, 2, 7}, Port: 7946, Vsn: []byte{1, 5, 2, 0, 0, 0}}
	if c.IPAllowed(known.Addr) == nil {
		Feed(m, Alive(known))
	}
	protocol.Read((*core.Core).ForgetUpdates) // so that packets carry only what the vector causes
	before := entriesOf(m)
	b := Unhex(t, v.Hex)

	var effect []string
	failed, contacted := false, false
	switch {
	case v.Channel == "packet":
		tap.Packets <- &memberlist.Packet{Buf: b, From: &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 9}, Timestamp: time.Now()}
	case strings.HasPrefix(v.Channel, "stream (listener"):
		near, far := net.Pipe()
		tap.Streams <- &InputConn{Conn: far, In: b}
		reply, _ := io.ReadAll(near)
		near.Close()
		if len(reply) > 0 {
			effect = append(effect, "stream reply: "+plain(m, reply))
		}
	case strings.HasSuffix(v.Channel, "pushpull)"):
		tap.Dialed = AnswerWith(b)
		if tell := PartOf[pushpull.Exchanger](m).Dial(swim.Dial{Kind: swim.DialPushPull, To: swim.Endpoint{Host: "x"}, User: true}); tell != nil {
			tell()
		}
		failed = strings.Contains(lines.Text(), "Push/Pull with ")
	default:
		dialed := false // once the stream is open, every failure is logged
		tap.Dialed = func(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
			dialed = true
			return AnswerWith(b)(a, timeout)
		}
		PartOf[stream.Streams](m).Ping(swim.Dial{Kind: swim.DialPing, To: swim.Endpoint{Host: "x", Name: "node-b"}, Seq: 42, Deadline: time.Now().Add(time.Second)})
		contacted = dialed && !strings.Contains(lines.Text(), "Failed fallback TCP ping")
	}
	synctest.Wait()
	if slices.Contains(asksFirst, v.Name) {
		time.Sleep(time.Second) // the longest wait for a leave message
		synctest.Wait()
		if asked := tap.Take(); len(asked) == 0 || asked[0].To.Name != "node-b" {
			t.Errorf("the member was not asked: %v", asked)
		}
	}
	for _, p := range tap.Take() {
		effect = append(effect, fmt.Sprintf("packet sent to %s@%s: %s", p.To.Name, p.To.Addr, plain(m, p.Buf)))
	}
	for _, call := range d.Take() {
		if !strings.HasPrefix(call, "LocalState") {
			effect = append(effect, call)
		}
	}
	after := entriesOf(m)
	for name, state := range after {
		if before[name] != state {
			effect = append(effect, fmt.Sprintf("node table: %q: [%s] -> [%s]", name, before[name], state))
		}
	}

	want := v.Effect
	if other, ok := differs[v.Name]; ok {
		want = other.effect
	}
	if more, ok := alsoSends[v.Name]; ok {
		want = append(want, more)
	}
	want = slices.Clone(want)
	for i := range want {
		want[i] = normal(m, want[i])
	}
	for i := range effect {
		effect[i] = normal(m, effect[i])
	}
	slices.Sort(effect)
	slices.Sort(want)
	if !slices.Equal(effect, want) {
		t.Errorf("effect\n%s\nwant\n%s", strings.Join(effect, "\n"), strings.Join(want, "\n"))
	}
	if v.ReturnedError != nil && *v.ReturnedError != "" && v.Contacted == nil && !failed {
		t.Errorf("no error, want one like %q", *v.ReturnedError)
	}
	if v.Contacted != nil && contacted != *v.Contacted {
		t.Errorf("contacted = %v", contacted)
	}
}

// configure applies the Config field of a vector.
func configure(t *testing.T, c *memberlist.Config, text string) {
	if text == "no label, no encryption" {
		return
	}
	for _, part := range strings.Split(text, ", ") {
		key, value, _ := strings.Cut(part, "=")
		switch key {
		case "Label":
			c.Label = value
		case "SecretKey":
			c.SecretKey, _ = hex.DecodeString(value)
		case "GossipVerifyIncoming":
			c.GossipVerifyIncoming = value == "true"
		case "CIDRsAllowed":
			nets, err := memberlist.ParseCIDRs([]string{strings.Trim(value, "[]")})
			if err != nil {
				t.Fatal(err)
			}
			c.CIDRsAllowed = nets
		case "HandoffQueueDepth":
			c.HandoffQueueDepth = 0
		default:
			t.Fatalf("unknown config %q", text)
		}
	}
}

// entriesOf describes every entry of the member table, by name.
func entriesOf(m *memberlist.Memberlist) map[string]string {
	states := []string{"alive", "suspect", "dead", "left"}
	table := make(map[string]string)
	for _, r := range Table(m) {
		s := r.Wire(new(swim.Versions))
		vsn := strings.Trim(strings.ReplaceAll(fmt.Sprint(s.Vsn), " ", ","), "[]")
		table[string(s.Name)] = fmt.Sprintf("state=%s inc=%d addr=%x port=%d meta=%x vsn=%s", states[s.State], s.Incarnation, s.Addr, s.Port, s.Meta, vsn)
	}
	return table
}

// plain returns a packet or frame in hexadecimal digits, decrypted because nonces are
// random.
func plain(m *memberlist.Memberlist, b []byte) string {
	ring, label := PartOf[envelope.Codec](m).Incoming().Keys, []byte(ConfigOf(m).Label)
	if !ring.Enabled() {
		return hex.EncodeToString(b)
	}
	b = slices.Clone(b)
	aad, sealed := label, b
	if wire.Type(b[0]) == wire.TypeEncrypt {
		aad, sealed = append(slices.Clone(b[:5]), label...), b[5:]
	}
	if seal.IsVersion2(sealed) {
		return "in version 2"
	}
	opened, _, err := ring.Open(sealed, aad)
	if err != nil {
		return "cannot open: " + err.Error()
	}
	return hex.EncodeToString(opened)
}

// normal removes from an effect what differs between two runs: the port and address of
// this node, the texts of errors and the order of node states.
func normal(m *memberlist.Memberlist, effect string) string {
	kind, data, ok := strings.Cut(effect, ": ")
	if !ok || kind != "stream reply" && !strings.HasPrefix(kind, "packet sent") {
		return strings.ReplaceAll(effect, "port=7000", "port=<port>")
	}
	b, err := hex.DecodeString(data)
	if err != nil || len(b) == 0 {
		return effect
	}
	if wire.Type(b[0]) == wire.TypeEncrypt || b[0] == 1 && ConfigOf(m).EncryptionEnabled() {
		data = plain(m, b)
		b, _ = hex.DecodeString(data)
	}
	switch wire.Type(b[0]) {
	case wire.TypeError:
		return kind + ": an error"
	case wire.TypePing:
		var p wire.Ping
		if _, err := p.Decode(b[1:]); err == nil {
			p.SourcePort = 0
			return fmt.Sprintf("%s: %x", kind, p.Append(nil))
		}
	case wire.TypePushPull:
		return kind + ": " + describeState(b)
	}
	return kind + ": " + data
}

// describeState describes a push/pull message with its node states in order.
func describeState(b []byte) string {
	var h wire.PushPullHeader
	rest, err := h.Decode(b[1:])
	if err != nil {
		return err.Error()
	}
	h.Cluster = nil // v0.7.0 has no ids of clusters
	var nodes []string
	for range h.Nodes {
		var n wire.NodeState
		rest, err = n.Decode(rest)
		if err != nil {
			return err.Error()
		}
		if string(n.Name) == "node-a" {
			n.Port = 0
		}
		nodes = append(nodes, fmt.Sprintf("%x", n.Append(nil)))
	}
	slices.Sort(nodes)
	return fmt.Sprint(h, nodes, hex.EncodeToString(rest))
}
