// These tests record and replay the packets of package broadcast. They are compiled into the release and into
// today's code, so they use only what both offer.
package packets

import (
	"bytes"
	"encoding/json"
	"flag"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/broadcast"
	"github.com/swimguard/memberlist/memberlisttest"
)

var file = flag.String("file", "", "the recording")

// recording has the packets of the member "sender". Fields may be added, but none may change.
type recording struct {
	Payloads  []string
	Messages  [][]byte // from the sender itself
	Forwarded [][]byte // the same messages, from another member
	Marks     [][]byte // from the minute after the messages
	Greetings [][]byte // for a member that joins after that minute
}

// peer is a member without package broadcast, so its Delegate gets the packets.
type peer struct {
	memberlist.NopDelegate
	list    *memberlist.Memberlist
	mu      sync.Mutex
	packets [][]byte
}

func (p *peer) NotifyMsg(packet []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	isCopy := slices.ContainsFunc(p.packets, func(other []byte) bool { return bytes.Equal(other, packet) })
	if !isCopy {
		p.packets = append(p.packets, bytes.Clone(packet))
	}
}

func (p *peer) takeAfter(d time.Duration) [][]byte {
	time.Sleep(d)
	p.mu.Lock()
	defer p.mu.Unlock()
	packets := p.packets
	p.packets = nil
	return packets
}

// member is a Bus in a network of its own.
type member struct {
	*broadcast.Bus
	network *memberlisttest.Network
}

func (m *member) config(name string) *memberlist.Config {
	c := memberlist.DefaultLANConfig()
	c.Name, c.Transport, c.LogOutput = name, m.network.Transport(name), io.Discard
	return c
}

func start(t *testing.T, name string, o broadcast.Options) *member {
	m := &member{network: memberlisttest.New(memberlisttest.Options{})}
	t.Cleanup(m.network.Close)
	var err error
	m.Bus, err = broadcast.Create(m.config(name), o)
	must(t, err)
	t.Cleanup(func() { m.Memberlist().Shutdown() })
	return m
}

func (m *member) addPeer(t *testing.T, name string) *peer {
	p, c := new(peer), m.config(name)
	c.Delegate = p
	var err error
	p.list, err = memberlist.Create(c)
	must(t, err)
	t.Cleanup(func() { p.list.Shutdown() })
	_, err = p.list.Join([]string{m.Memberlist().LocalNode().Address()})
	must(t, err)
	synctest.Wait()
	return p
}

// outcome is what a member has done with some packets.
type outcome struct {
	received  []string
	missed    bool
	forwarded [][]byte
}

// replay gives the packets to a member that has been running for the time age.
func replay(t *testing.T, age time.Duration, packets [][]byte) (o outcome) {
	if len(packets) == 0 {
		t.Fatal("no packets were recorded")
	}
	synctest.Test(t, func(t *testing.T) {
		checkName := func(from string) {
			if from != "sender" {
				t.Errorf("the sender has the name %q", from)
			}
		}
		m := start(t, "receiver", broadcast.Options{
			Receive: func(from string, msg []byte) {
				checkName(from)
				o.received = append(o.received, string(msg))
			},
			Missed: func(from string) {
				checkName(from)
				o.missed = true
			},
		})
		source, next := m.addPeer(t, "sender"), m.addPeer(t, "next")
		time.Sleep(age)
		for _, packet := range packets {
			must(t, source.list.SendBestEffort(m.Memberlist().LocalNode(), packet))
		}
		o.forwarded = next.takeAfter(time.Minute)
		if n := m.Stats().Malformed; n > 0 {
			t.Errorf("%d packets are malformed", n)
		}
	})
	return o
}

func TestRecord(t *testing.T) {
	var r recording
	synctest.Test(t, func(t *testing.T) {
		m := start(t, "sender", broadcast.Options{})
		p := m.addPeer(t, "early")
		r.Payloads = []string{"", "\x00äpfel", strings.Repeat("x", m.MaxSize())}
		r.Payloads = append(r.Payloads, slices.Repeat([]string{"equal"}, 130)...) // numbers of two bytes
		for _, payload := range r.Payloads {
			must(t, m.Send([]byte(payload)))
		}
		must(t, m.Flush(t.Context()))
		r.Messages = p.takeAfter(time.Millisecond)
		for _, packet := range r.Messages { // as a member with the package does, or the sender would repeat them
			must(t, p.list.SendBestEffort(m.Memberlist().LocalNode(), packet))
		}
		r.Marks = p.takeAfter(time.Minute)
		r.Greetings = m.addPeer(t, "late").takeAfter(5 * time.Second)
	})
	r.Forwarded = replay(t, time.Second, r.Messages).forwarded
	text, err := json.Marshal(r)
	must(t, err)
	must(t, os.WriteFile(*file, append(text, '\n'), 0o600))
}

func TestReplay(t *testing.T) {
	text, err := os.ReadFile(*file)
	must(t, err)
	var r recording
	must(t, json.Unmarshal(text, &r))
	slices.Sort(r.Payloads)
	const older, younger = 70 * time.Second, 50 * time.Second // than the last message, at the time of the greeting
	for _, c := range []struct {
		name    string
		age     time.Duration
		packets [][]byte
		want    []string
		missed  bool
	}{
		{"messages", older, r.Messages, r.Payloads, false},
		{"forwarded by the writer", older, r.Forwarded, r.Payloads, false},
		{"forwarded by the reader", older, replay(t, older, r.Messages).forwarded, r.Payloads, false},
		{"all packets", older, slices.Concat(r.Messages, r.Forwarded, r.Marks, r.Greetings), r.Payloads, false},
		{"only marks", older, r.Marks, nil, true},
		{"only greetings", older, r.Greetings, nil, true},
		{"greetings for a new process", younger, r.Greetings, nil, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := replay(t, c.age, c.packets)
			slices.Sort(got.received)
			if !slices.Equal(got.received, c.want) {
				t.Errorf("the %d received messages differ from the %d sent ones", len(got.received), len(c.want))
			}
			if got.missed != c.missed {
				t.Errorf("Missed was called: %v, want %v", got.missed, c.missed)
			}
		})
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
