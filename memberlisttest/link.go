package memberlisttest

import (
	"bytes"
	"hash/fnv"
	"math/rand/v2"
	"net/netip"
	"time"
)

// linkKey names one direction between two nodes.
type linkKey struct{ from, to string }

// link is one direction between two node names, and survives a restart of either node. Each link
// has its own random generators. So its faults depend only on the seed and on its own packets, and
// not on the timing of goroutines that use other links. Network.mu guards it.
type link struct {
	linkKey
	packets rand.PCG
	streams rand.PCG
	seq     uint64    // number of packets sent so far, including duplicates
	free    time.Time // with Faults.Bandwidth: when all bytes queued so far will have left
	stats   Stats
}

// link returns the link between two names and makes it if necessary. n.mu is held.
func (n *Network) link(from, to string) *link {
	key := linkKey{from, to}
	l := n.links[key]
	if l == nil {
		l = &link{linkKey: key}
		l.packets.Seed(n.seed^hash(from, "packets"), hash(to, ""))
		l.streams.Seed(n.seed^hash(from, "streams"), hash(to, ""))
		n.links[key] = l
	}
	return l
}

func hash(name, salt string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(name))
	h.Write([]byte{0})
	h.Write([]byte(salt))
	return h.Sum64()
}

// draw holds the random numbers for one packet. Every packet draws all of them, whatever the faults
// are, so that changing a fault does not shift the numbers of later packets.
type draw struct {
	loss, duplicate float64
	delay, again    delayDraw // for the packet and for its duplicate
}

type delayDraw struct{ jitter, reorder, detour float64 }

func (l *link) draw() draw {
	r := rand.New(&l.packets)
	return draw{
		loss: r.Float64(), duplicate: r.Float64(),
		delay: delayDraw{r.Float64(), r.Float64(), r.Float64()},
		again: delayDraw{r.Float64(), r.Float64(), r.Float64()},
	}
}

func (f *Faults) delay(d delayDraw) time.Duration {
	sum := f.Latency + time.Duration(d.jitter*float64(f.Jitter))
	if d.reorder < f.Reorder {
		sum += 1 + time.Duration(d.detour*float64(f.ReorderBy))
	}
	return sum
}

// depart queues size bytes behind the earlier ones, and returns when they will have left the sender
// at the link's bandwidth.
func (l *link) depart(now time.Time, f *Faults, size int) time.Time {
	if f.Bandwidth == 0 {
		return now
	}
	if l.free.Before(now) {
		l.free = now
	}
	l.free = l.free.Add(time.Duration(float64(size) / float64(f.Bandwidth) * float64(time.Second)))
	return l.free
}

// full reports whether a packet would have to wait longer than maxBacklog.
func (l *link) full(now time.Time, f *Faults) bool {
	return f.Bandwidth > 0 && l.free.Sub(now) > maxBacklog
}

// arrival returns when a part of a stream that is written now arrives.
func (l *link) arrival(now time.Time, f *Faults, size int) time.Time {
	jitter := time.Duration(rand.New(&l.streams).Float64() * float64(f.Jitter))
	return l.depart(now, f, size).Add(f.Latency + jitter)
}

// parcel is a packet in flight. It owns buf.
type parcel struct {
	due  time.Time
	seq  uint64
	link *link
	from netip.AddrPort
	to   netip.AddrPort
	buf  []byte
}

// transmit drops a packet or schedules its arrival. n.mu is held.
func (n *Network) transmit(now time.Time, packet parcel) {
	out := packet.link
	random := out.draw()
	faults := n.topology.on(out.from, out.to)
	to := n.live[packet.to]
	switch {
	case n.topology.cut(out.from, out.to):
		out.stats.Dropped.Cut++
		return
	case to == nil:
		out.stats.Dropped.NoNode++
		return
	case random.loss < faults.Loss:
		out.stats.Dropped.Loss++
		return
	case out.full(now, &faults):
		out.stats.Dropped.Bandwidth++
		return
	}
	departure := out.depart(now, &faults, len(packet.buf))
	var again parcel
	double := random.duplicate < faults.Duplicate
	if double {
		// The copy needs its own bytes, because the receiver may decrypt in place.
		out.stats.Duplicated++
		again = packet
		again.buf = bytes.Clone(packet.buf)
	}
	to.launch(now, packet, departure.Add(faults.delay(random.delay)))
	if double {
		to.launch(now, again, departure.Add(faults.delay(random.again)))
	}
}

// flight is a heap of the packets in flight to one node, ordered by arrival time. Ties are broken
// by sender and then by seq, because the order in which goroutines took the lock differs from run
// to run.
type flight []parcel

func (f flight) Len() int      { return len(f) }
func (f flight) Swap(i, j int) { f[i], f[j] = f[j], f[i] }
func (f flight) Less(i, j int) bool {
	a := &f[i]
	b := &f[j]
	switch {
	case !a.due.Equal(b.due):
		return a.due.Before(b.due)
	case a.link.from != b.link.from:
		return a.link.from < b.link.from
	}
	return a.seq < b.seq
}
func (f *flight) Push(x any) { *f = append(*f, x.(parcel)) }
func (f *flight) Pop() any {
	last := len(*f) - 1
	p := (*f)[last]
	(*f)[last] = parcel{}
	*f = (*f)[:last]
	return p
}
