package bench

import (
	"fmt"
	"runtime"
	"testing"
	"time"
)

// batch is the number of messages in one iteration of a benchmark. The command vs runs one
// iteration, so that both libraries prepare once and do the same work.
const batch = 2000

// window is how many packets a benchmark delivers before it waits. A large window hides the cost of
// switching between the benchmark and the library.
const window = 1000

// BenchmarkPacket measures a packet from the transport to its effect, in a node with 1,000 members.
func BenchmarkPacket(b *testing.B) {
	works := []struct {
		name string
		run  func(*testing.B, *testNode)
	}{
		{"ping", benchPing}, // first, while the acks carry no gossip
		{"ping-by-each", benchPingByEach},
		{"send-to-each", benchSendToEach},
		{"send-to-address", benchSendToAddress},
		{"stale", benchStale},
		{"newer", benchNewer},
		{"suspect+refute", benchSuspectRefute},
		{"compound20", benchCompound},
		{"user", benchUser},
		{"join", benchJoin}, // last, because the table grows
	}
	for _, f := range []framing{plain, encrypted, byDefault} {
		b.Run(f.name, func(b *testing.B) {
			const size = 1_000
			onOneProcessor(b)
			n := newTestNode(b, f)
			n.fill(size, nil)
			n.drain(size)
			for _, w := range works {
				b.Run(w.name, func(b *testing.B) { w.run(b, n) })
			}
		})
	}
}

// drain empties the gossip queue with pings, whose acks carry the gossip. The pings come from all
// members in turn, because the node limits how often one member gets gossip with an ack.
func (n *testNode) drain(size int) {
	n.b.Helper()
	n.t.keep.Store(true)
	for i := range 1 + size {
		n.expectSent(1)
		n.inject(n.f.seal(ping(1, 1+i%(size-1))))
		n.awaitSent()
		if len(*n.t.last.Load()) < 100 {
			n.t.keep.Store(false)
			return
		}
	}
	n.b.Fatal("the gossip queue does not drain")
}

// windows runs f for b.N batches of packets, a window at a time, and reports
// what one packet cost.
func windows(b *testing.B, batch, window int, f func(w *stopwatch)) {
	w := newStopwatch(b)
	for left := b.N * batch; left > 0; left -= window {
		f(w)
	}
	w.report(b.N * batch)
}

// benchPing: one operation is a ping and its ack.
func benchPing(b *testing.B, n *testNode) { pings(b, n, batch, func() int { return 1 }) }

// benchPingByEach: the same, with each ping from another member, as in a real cluster. Each
// of 1,000 members sends 20.
func benchPingByEach(b *testing.B, n *testNode) { pings(b, n, 10*batch, n.nextMember) }

func pings(b *testing.B, n *testNode, batch int, from func() int) {
	ps := make([]*Packet, window)
	windows(b, batch, window, func(w *stopwatch) {
		for i := range ps {
			n.seq++
			ps[i] = n.packet(ping(n.seq, from()))
		}
		n.expectSent(window)
		w.start()
		for _, p := range ps {
			n.give(p)
		}
		n.awaitSent()
		w.stop()
	})
}

// many is the batch of work that takes less than a microsecond. It is large enough for the garbage collector to run.
const many = 250 * batch

// benchSendToEach: one operation sends a message of the program to another member.
func benchSendToEach(b *testing.B, n *testNode) {
	members, msg := n.m.Members(), []byte("a message of some forty bytes for the user")
	sends(b, n, func(i int) error { return n.m.SendBestEffort(members[i%len(members)], msg) })
}

// benchSendToAddress: the same with 100 bytes and SendToAddress, as Serf answers a query.
func benchSendToAddress(b *testing.B, n *testNode) {
	var to []Address
	for _, m := range n.m.Members() {
		to = append(to, m.FullAddress())
	}
	msg := make([]byte, 100)
	sends(b, n, func(i int) error { return n.m.SendToAddress(to[i%len(to)], msg) })
}

func sends(b *testing.B, n *testNode, send func(i int) error) {
	windows(b, many, many, func(w *stopwatch) {
		n.expectSent(many)
		w.start()
		for i := range many {
			if err := send(i); err != nil {
				b.Fatal(err)
			}
		}
		n.awaitSent()
		w.stop()
	})
}

// packets measures how the node handles the messages that msg makes.
func packets(b *testing.B, n *testNode, msg func() []byte) {
	ps := make([]*Packet, window)
	windows(b, batch, window, func(w *stopwatch) {
		for i := range ps {
			ps[i] = n.packet(msg())
		}
		w.start()
		for _, p := range ps {
			n.give(p)
		}
		n.settle()
		w.stop()
	})
}

// benchStale: an alive that says nothing new, as most gossip does.
func benchStale(b *testing.B, n *testNode) {
	packets(b, n, func() []byte { return alive(n.nextMember(), 1, nil) })
	n.check(0)
}

// benchNewer: an alive with a higher incarnation, which is passed on.
func benchNewer(b *testing.B, n *testNode) {
	packets(b, n, func() []byte {
		i := n.nextMember()
		n.incarnations[i]++
		return alive(i, n.incarnations[i], nil)
	})
	n.check(0)
}

// benchJoin: an alive of an unknown member.
func benchJoin(b *testing.B, n *testNode) {
	size := n.m.NumMembers()
	w := newStopwatch(b)
	for i := range b.N {
		if i > 0 {
			// The number of newcomers is limited.
			n = newTestNode(b, n.f)
			n.fill(size, nil)
		}
		for range joins / window {
			ps := make([]*Packet, window)
			for j := range ps {
				ps[j] = n.packet(alive(len(n.incarnations), 1, nil))
				n.incarnations = append(n.incarnations, 1)
			}
			w.start()
			for _, p := range ps {
				n.give(p)
			}
			n.settle()
			w.stop()
		}
		if got := n.m.NumMembers(); got != size+joins {
			b.Fatalf("%d members, expected %d", got, size+joins)
		}
	}
	w.report(b.N * joins)
}

// joins is the batch of benchJoin. This library accepts 4,096 newcomers a minute, or as many as
// there are members.
const joins = 3000

// benchSuspectRefute: an accusation and the refutation.
func benchSuspectRefute(b *testing.B, n *testNode) {
	size := n.m.NumMembers()
	most := min(size-1, window)
	suspects, alives := make([]*Packet, most), make([]*Packet, most)
	counters := listen(b, "memberlist.msg.suspect", "memberlist.msg.alive")
	w := newStopwatch(b)
	goroutines := runtime.NumGoroutine()
	total := 0
	for ; total < b.N*batch; total += most {
		for i := range most {
			old := n.incarnations[1+i]
			suspects[i] = n.packet(suspect(1+i, old, "accuser"))
			alives[i] = n.packet(alive(1+i, old+1, nil))
		}
		counters[0].expect(most)
		counters[1].expect(most)
		w.start()
		for _, p := range suspects {
			n.give(p)
		}
		counters[0].await(b)
		w.stop()
		if total == 0 {
			n.check(most)
		}
		w.start()
		for _, p := range alives {
			n.give(p)
		}
		counters[1].await(b)
		w.stop()
		for i := range most {
			n.incarnations[1+i]++
		}
	}
	w.report(total)
	n.settle()
	n.check(0)
	for began := time.Now(); runtime.NumGoroutine() > goroutines; runtime.Gosched() {
		if time.Since(began) > 10*time.Second {
			b.Fatalf("%d goroutines, %d before", runtime.NumGoroutine(), goroutines)
		}
	}
}

// benchCompound: a gossip packet with 20 messages, of which two are new. The incumbent handles
// messages that are not urgent in reverse order. So it handles the user message at the front last.
func benchCompound(b *testing.B, n *testNode) {
	ps := make([]*Packet, window/4)
	windows(b, batch/4, len(ps), func(w *stopwatch) {
		for i := range ps {
			msgs := make([][]byte, 20)
			for j := range msgs {
				switch {
				case j == 0:
					msgs[j] = user("a message of some forty bytes for the user")
				case j <= 2:
					n.incarnations[j]++
					msgs[j] = alive(j, n.incarnations[j], nil)
				case j%3 == 0:
					msgs[j] = suspect(n.nextMember(), 0, "accuser")
				default:
					msgs[j] = alive(n.nextMember(), 1, nil)
				}
			}
			ps[i] = n.packet(compound(msgs))
		}
		n.expectUsers(len(ps))
		w.start()
		for _, p := range ps {
			n.give(p)
		}
		n.awaitUsers()
		w.stop()
	})
	n.settle()
	n.check(0)
}

// benchUser: a message for the program, in a packet of its own. No two messages of a window are equal. Each
// window uses the memory of the one before, so that all garbage is the library's.
func benchUser(b *testing.B, n *testNode) {
	sealed, ps := make([][]byte, window), make([]Packet, window)
	for i := range sealed {
		sealed[i] = n.f.seal(user(fmt.Sprintf("message %04d of some forty bytes for the user", i)))
	}
	w := newStopwatch(b)
	w.start()
	for range b.N * many / window {
		w.aside(func() {
			now := time.Now()
			for i := range ps {
				ps[i] = Packet{Buf: append(ps[i].Buf[:0], sealed[i]...), From: peerAddr, Timestamp: now}
			}
		})
		n.expectUsers(window)
		for i := range ps {
			n.give(&ps[i])
		}
		n.awaitUsers()
	}
	w.stop()
	w.report(b.N * many)
}

// BenchmarkFloor measures what the transport and the Delegate cost without a library. Both libraries pay that.
func BenchmarkFloor(b *testing.B) {
	onOneProcessor(b)
	n := &testNode{b: b, t: newMemTransport(), f: plain, delegate: newDelegate()}
	defer close(n.t.packets)
	go func() {
		for p := range n.t.packets {
			n.delegate.NotifyMsg(p.Buf[1:])
		}
	}()
	b.Run("user", func(b *testing.B) { benchUser(b, n) })
	b.Run("send-to-address", func(b *testing.B) {
		buf := make([]byte, 101)
		sends(b, n, func(int) error {
			_, err := n.t.WriteToAddress(buf, Address{})
			return err
		})
	})
}
