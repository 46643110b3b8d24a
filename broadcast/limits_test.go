package broadcast

import (
	"math"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
)

func TestPacketsAreFilledUpToTheirRoom(t *testing.T) {
	var o outbox
	for _, size := range []int{60, 40, 1, 200} {
		o.push(make([]byte, size))
	}
	for _, want := range []int{100, 1, 200} { // another member may have more room
		if got := len(o.take(start, 100)) - len(magic); got != want {
			t.Errorf("%d bytes, want %d", got, want)
		}
	}
	if o.bytes != 0 {
		t.Errorf("a backlog of %d bytes remains", o.bytes)
	}
	for buffer, want := range map[int]int{0: 1166, 500: 396, 9000: 1166} {
		if got := roomFor(&memberlist.Config{UDPBufferSize: buffer}); got != want {
			t.Errorf("UDPBufferSize %d: room for %d bytes, want %d", buffer, got, want)
		}
	}
}

func TestOnlyFullPacketsStayQuickAfterABurst(t *testing.T) {
	for _, tt := range []struct {
		sent, waiting int
		pause         time.Duration
	}{{1, 99, fullPause}, {burst, 99, batchPause}, {burst, 100, fullPause}} {
		var o outbox
		for range tt.sent {
			o.push([]byte{0})
			o.take(start, 100)
		}
		o.push(make([]byte, tt.waiting))
		if due, _ := o.due(100); due.Sub(start) != tt.pause {
			t.Errorf("%+v: due after %v", tt, due.Sub(start))
		}
	}
}

func TestFlushWaitsOnlyForEarlierRecords(t *testing.T) {
	var o outbox
	o.push([]byte{0})
	o.take(start, 100)
	o.begin(write{"a", 0})
	o.begin(write{"a", 1})
	during := o.hasWritten(1)
	o.end(write{"a", 0})
	if during || !o.hasWritten(1) {
		t.Errorf("written: %v during the write, and %v after it", during, o.hasWritten(1))
	}
}

func TestUnfinishedWritesAreBounded(t *testing.T) {
	for members, want := range map[int]int{1: maxWrites, 100: 4 * copies * maxWrites} {
		var o outbox
		for i := range want + 1 {
			if o.begin(write{to: strconv.Itoa(i % members)}) != (i < want) {
				t.Fatalf("%d members: wrong answer for write %d", members, i)
			}
		}
	}
}

func TestWhichRecordsAreMalformed(t *testing.T) {
	from := sender{name: "a"}
	good := record{sender: from, number: 1, payload: []byte("x")}.encode()
	sized := func(n int) []byte { return record{sender: from, number: 1, payload: make([]byte, n-17)}.encode() }
	for name, tt := range map[string]struct {
		b  []byte
		ok bool
	}{
		"the largest":        {sized(maxPacket), true},
		"too large":          {sized(maxPacket + 1), false},
		"the highest number": {record{sender: from, number: math.MaxInt64}.encode(), true},
		"a higher number":    {record{sender: from, number: math.MaxInt64 + 1}.encode(), false},
		"points to itself":   {record{sender: from, number: 1, previous: 1}.encode(), false},
		"no sender":          {record{number: 1}.encode(), false},
		"a short payload":    {appendField(nil, good[1:len(good)-1]), false},
		"no payload length":  {appendField(nil, good[1:len(good)-2]), false},
	} {
		if _, _, ok := decode(tt.b); ok != tt.ok {
			t.Errorf("%s: ok = %v", name, ok)
		}
	}
}

func TestMarksFollowAMessageAndEnd(t *testing.T) {
	var n numbering
	if _, due := n.markDue(); due || n.message(start, nil).previousAge != 0 {
		t.Error("a record refers to the time before the first message")
	}
	n.greeting(start)
	for i, after := range markTimes {
		at, _ := n.markDue()
		if r := n.mark(at); r.previousAge != after || r.number != uint64(2+i) {
			t.Errorf("mark %d: %+v", i, r)
		}
	}
	if _, due := n.markDue(); due {
		t.Error("the marks do not end")
	}
}

func TestTooManyGapsAreReportedAtOnce(t *testing.T) {
	h := newHistory(start)
	for i := range uint64(maxAwaited + 1) {
		h.note(start, record{sender: sender{name: "a"}, number: 2*i + 2, previous: 2*i + 1})
		h.note(start, record{sender: sender{name: "b", session: i}, number: 1})
	}
	for _, tt := range []struct {
		after  time.Duration
		missed int
		more   bool
	}{{0, 1, true}, {0, 0, true}, {patience, 1, false}} {
		if names, more := h.expire(start.Add(tt.after)); len(names) != tt.missed || more != tt.more {
			t.Errorf("%+v: %q, %v", tt, names, more)
		}
	}
}

func TestNumberAWindowAheadIsNew(t *testing.T) {
	h := newHistory(start)
	h.note(start, record{number: 1})
	if isNew, _ := h.note(start, record{number: 1 + windowSize}); !isNew {
		t.Error("dropped as a copy")
	}
}

func TestFailedCreateRestoresTheDelegate(t *testing.T) {
	conf := memberlist.DefaultLANConfig()
	conf.BindAddr, conf.BindPort, conf.SecretKey = "127.0.0.1", 0, []byte("short")
	if _, err := Create(conf, Options{}); err == nil || conf.Delegate != nil {
		t.Errorf("%v, delegate %T", err, conf.Delegate)
	}
}

func TestGapIsCountedWithoutACallback(t *testing.T) {
	inCluster(t, 2, func(c *cluster) {
		c.members[0].options.Missed = nil
		c.must(c.members[1].list.Shutdown())
		for _, m := range c.members {
			m.handle(record{sender: sender{name: "a"}, number: 2, previous: 1}.encode())
			time.Sleep(2 * patience)
			m.reportMissed()
			c.expect(m, "", "")
			if got := m.Stats(); got.Missed != 1 {
				c.t.Errorf("%+v", got)
			}
		}
	})
}

func TestOnlyAJoinAfterAMessageCostsExtraPackets(t *testing.T) {
	inCluster(t, 2, func(c *cluster) {
		m, other := c.members[0], c.members[1].list.LocalNode()
		if n := c.packets.Load(); n != 0 {
			c.t.Errorf("%d packets before the first message", n)
		}
		c.must(m.Send(nil))
		time.Sleep(3 * time.Minute)
		c.packets.Store(0)
		c.must(c.members[1].list.Leave(time.Second))
		time.Sleep(time.Second)
		if n := c.packets.Load(); n != 0 {
			c.t.Errorf("%d packets after a leave", n)
		}
		c.must(m.list.Shutdown())
		m.greet(m.list.LocalNode())
		m.greet(other)
		synctest.Wait()
		if got := m.Stats(); got.NotWritten != 4 {
			c.t.Errorf("after four refused packets: %+v", got)
		}
	})
}
