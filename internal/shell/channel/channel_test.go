package channel_test

import (
	"bytes"
	"errors"
	"io"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/metertest"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
	"github.com/swimguard/memberlist/memberlisttest"
)

type config = memberlist.Config

type node struct {
	*memberlist.Memberlist
	*memberlist.Channel
	t       *testing.T
	got     chan []byte
	network *memberlisttest.Network
}

func (n *node) open() *node {
	n.got = make(chan []byte, 4096)
	return n.openWith(func(msg []byte) { n.got <- msg })
}

func (n *node) openWith(receive func([]byte)) *node {
	n.t.Helper()
	var err error
	n.Channel, err = n.OpenChannel(receive)
	if err != nil {
		n.t.Fatal(err)
	}
	return n
}

func (n *node) join(seed *node) *node {
	nodetest.Join(n.t, n.Memberlist, seed.Memberlist)
	return n
}

func (n *node) send(name string, msg []byte, want error) {
	n.t.Helper()
	if err := n.Send(&memberlist.Node{Name: name}, msg); !errors.Is(err, want) {
		n.t.Fatalf("Send to %s: %v, want %v", name, err, want)
	}
}

// delivers checks that messages of these sizes arrive at once, although their memory is used again.
func (n *node) delivers(to *node, sizes ...int) {
	n.t.Helper()
	for _, size := range sizes {
		msg := bytes.Repeat([]byte{7}, size)
		n.send(to.LocalNode().Name, msg, nil)
		clear(msg)
		select {
		case got := <-to.got:
			if !bytes.Equal(got, bytes.Repeat([]byte{7}, size)) {
				n.t.Fatalf("%d bytes have arrived as %d other ones", size, len(got))
			}
		case <-time.After(50 * time.Millisecond):
			n.t.Fatalf("%d bytes have not arrived", size)
		}
	}
}

// starter returns a function that starts nodes on one network.
func starter(t *testing.T, opts memberlisttest.Options, change func(*config)) func(name string) *node {
	network := memberlisttest.New(opts)
	t.Cleanup(network.Close)
	return func(name string) *node {
		c := memberlist.DefaultLANConfig()
		c.Name, c.Transport, c.LogOutput = name, network.Transport(name), io.Discard
		change(c)
		return &node{Memberlist: nodetest.Start(t, c), t: t, network: network}
	}
}

func eachMode(t *testing.T, test func(t *testing.T, mode func(*config))) {
	key := nodetest.FilledKey(1, 32)
	for name, mode := range map[string]func(*config){
		"plain":     func(*config) {},
		"wires":     func(c *config) { c.Wires = 2 },
		"label":     func(c *config) { c.SecretKey, c.Label = key, "blue" },
		"padded":    func(c *config) { c.SecretKey, c.ProtocolVersion = key, 1 },
		"preferred": func(c *config) { c.SecretKey, c.SealPolicy = key, memberlist.SealPreferred },
		"required":  func(c *config) { c.SecretKey, c.SealPolicy = key, memberlist.SealRequired },
		"identity":  func(c *config) { c.Identity = &memberlist.Identity{Key: nodetest.OwnKey(c.Name[0])} },
		"certified": func(c *config) { c.Identity = nodetest.CertifiedIdentity(t, c.Name, nodetest.OwnKey(c.Name[0])) },
	} {
		t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { test(t, mode) }) })
	}
}

func TestOpenSendClose(t *testing.T) {
	eachMode(t, func(t *testing.T, mode func(*config)) {
		events := new(memberlisttest.Events)
		start := starter(t, memberlisttest.Options{}, func(c *config) {
			mode(c)
			c.Events, c.Delegate = events, nodetest.MsgFunc(func([]byte) { t.Error("the Delegate has got a message") })
		})
		a := start("a").open()
		b := start("b").join(a)
		time.Sleep(5 * time.Second)
		events.Reset()
		if _, err := a.OpenChannel(func([]byte) {}); !errors.Is(err, memberlist.ErrChannelOpen) {
			t.Errorf("a second channel: %v", err)
		}
		a.send("nobody", nil, memberlist.ErrUnknownMember)
		former := a.Channel
		a.Close()
		a.open()
		former.Close() // must leave the new channel alone
		for range 2 {
			a.send("b", nil, memberlist.ErrNoChannel)
			b.open()
			time.Sleep(time.Second)
			if !a.Reaches("a") || !a.Reaches("b") || a.Reaches("nobody") {
				t.Error("Reaches is wrong")
			}
			a.delivers(b, 0, 40, 60_000)
			b.delivers(a, 60_000, 40)
			a.delivers(a, 40, 60_000)
			b.Close()
			b.send("a", nil, memberlist.ErrChannelClosed)
			a.send("b", nil, nil)
			time.Sleep(time.Second)
			if len(b.got) > 0 || a.Reaches("b") {
				t.Error("the closed channel is in use")
			}
		}
		if got := events.All(); len(got) > 0 || b.GetHealthScore() != 0 {
			t.Errorf("events %v, health %d", got, b.GetHealthScore())
		}
		a.Shutdown()
		a.send("a", nil, memberlist.ErrShutdown)
	})
}

// Each process raises its incarnation once, so the two records have the same one.
func TestQuickRestart(t *testing.T) {
	eachMode(t, func(t *testing.T, mode func(*config)) {
		for _, opens := range [][2]bool{{true, false}, {false, true}, {true, true}} {
			start := starter(t, memberlisttest.Options{}, mode)
			a := start("a").open()
			for _, open := range opens {
				b := start("b")
				if open {
					b.open()
				} else if err := b.UpdateNode(0); err != nil {
					t.Fatal(err)
				}
				synctest.Wait()
				b.join(a)
				time.Sleep(500 * time.Millisecond)
				if a.Reaches("b") != open {
					t.Errorf("%v: Reaches is not %v", opens, open)
				}
				b.Shutdown()
			}
		}
	})
}

func TestMessageBringsTheFlag(t *testing.T) {
	eachMode(t, func(t *testing.T, mode func(*config)) {
		start := starter(t, memberlisttest.Options{}, func(c *config) { mode(c); nodetest.Quiet(c) })
		a := start("a").open()
		synctest.Wait()
		b := start("b").join(a).open()
		synctest.Wait()
		a.send("b", nil, memberlist.ErrNoChannel)
		b.delivers(a, 40)
		a.delivers(b, 40)
	})
}

func TestPacketsFit(t *testing.T) {
	eachMode(t, func(t *testing.T, mode func(*config)) {
		for buffer, most := range map[int]int{900: 900, 1400: 1232, 4000: 4000} {
			sizes := make(chan int, 100)
			start := starter(t, memberlisttest.Options{Tap: func(_, _ string, p []byte) { sizes <- len(p) }},
				func(c *config) { mode(c); nodetest.Quiet(c); c.UDPBufferSize = buffer })
			a, longest := start("a").open(), 0
			synctest.Wait()
			b := start("b").open().join(a)
			for size := most - 90; size <= most; size += 3 {
				b.delivers(a, size)
			}
			for len(sizes) > 0 {
				longest = max(longest, <-sizes)
			}
			if longest > most || longest < most-32 {
				t.Errorf("UDPBufferSize %d: the longest packet has %d bytes", buffer, longest)
			}
		}
	})
}

func TestDeathAndBlockedDelegateDelayNothing(t *testing.T) {
	testkit.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		start := starter(t, memberlisttest.Options{}, func(c *config) {
			nodetest.Quiet(c)
			c.Delegate = nodetest.MsgFunc(func([]byte) { <-t.Context().Done() })
		})
		a := start("a").open()
		b := start("b").open().join(a)
		if err := errors.Join(a.SendBestEffort(b.LocalNode(), []byte{1}), a.SendReliable(b.LocalNode(), []byte{1})); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		a.network.Cut("a", "b")
		nodetest.Feed(a.Memberlist, &swim.Message{Type: wire.TypeDead, Dead: wire.Dead{Incarnation: 2, Node: []byte("b"), From: []byte("c")}})
		time.Sleep(28 * time.Second)
		if a.NumMembers() != 1 {
			t.Fatal("b is not dead")
		}
		a.network.Heal()
		a.delivers(b, 40, 8<<20)
		a.send("b", make([]byte, 8<<20+1), memberlist.ErrMessageTooLarge)
	})
}

func TestSlowReceiverThatCloses(t *testing.T) {
	testkit.Slow(t)
	sink := metertest.NewSink(t)
	synctest.Test(t, func(t *testing.T) {
		c, _ := nodetest.TapConfig("a")
		c.MetricLabels = append(c.MetricLabels, sink.Label)
		a, calls := &node{Memberlist: nodetest.Start(t, c), t: t}, 0
		a.openWith(func([]byte) {
			time.Sleep(time.Millisecond)
			if calls == 2000 {
				a.Close()
			}
			calls++
		})
		for range 2010 {
			nodetest.Deliver(a.Memberlist, nodetest.PacketOf([]byte{18, 0, 1}))
		}
		nodetest.Deliver(a.Memberlist, nodetest.PacketOf([]byte{18, 1, 1}))
		nodetest.WantReasons(t, sink, "no channel")
		large := make([]byte, 8<<20)
		for range 7 {
			a.send("a", large, nil)
		}
		a.send("a", large, memberlist.ErrChannelFull)
		nodetest.WantReasons(t, sink, "channel")
		time.Sleep(time.Minute)
		synctest.Wait()
		if calls != 2001 || strings.Contains(stacks(), "channel.(*Channel)") {
			t.Errorf("%d calls, and these goroutines:\n%s", calls, stacks())
		}
	})
}

func TestEncrypted(t *testing.T) {
	for _, key := range [][]byte{nil, nodetest.FilledKey(1, 16)} {
		for _, verify := range []bool{false, true} {
			a := starter(t, memberlisttest.Options{}, func(c *config) { c.SecretKey, c.GossipVerifyIncoming = key, verify })("a").open()
			if got := a.Encrypted(); got != (key != nil && verify) {
				t.Errorf("a key of %d bytes, GossipVerifyIncoming %v: %v", len(key), verify, got)
			}
		}
	}
}

func stacks() string {
	buf := make([]byte, 4<<20)
	return string(buf[:runtime.Stack(buf, true)])
}

func TestTwoLargestMessagesCanWaitForAMember(t *testing.T) {
	testkit.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		start := starter(t, memberlisttest.Options{Faults: memberlisttest.Faults{Latency: time.Millisecond}}, nodetest.Quiet)
		a := start("a").open()
		b := start("b").open().join(a)
		for _, want := range []error{nil, nil, memberlist.ErrChannelFull} {
			a.send("b", make([]byte, 8<<20), want)
		}
		time.Sleep(time.Minute)
		if len(b.got) != 2 {
			t.Errorf("%d of 3 messages have arrived, want 2", len(b.got))
		}
	})
}
