package loss

import (
	"strings"
	"testing"
	"time"
)

var start = time.Unix(1_800_000_000, 0)

// judged plays pings until the check has a result. A ping is answered (a), lost (.), lost before a
// refutation (r), or gets not even a nack (?). All streams fail.
func judged(k kind, pause time.Duration, pings string, edit func(*check)) checkResult {
	c := &check{kind: k, since: start, wait: 625 * time.Millisecond, streamsFailed: failedStreams}
	if edit != nil {
		edit(c)
	}
	now := start
	for _, p := range pings {
		via := "helper"
		if k != measurement && p != '?' {
			via = ""
		}
		c.pings = append(c.pings, ping{sent: now, via: via, acked: p == 'a', nacked: p != '?', refuted: p == 'r'})
		c.acks = countAcks(c.pings)
		now = now.Add(pause)
		if v := c.result(now, time.Second); v != undecided {
			return v
		}
	}
	return undecided
}

func TestResults(t *testing.T) {
	const quick, slow = time.Second / 32, time.Second / 4
	n := strings.Repeat
	sick := n("....a", 30)
	for _, tt := range []struct {
		name  string
		kind  kind
		pause time.Duration
		pings string
		edit  func(*check)
		want  checkResult
	}{
		{"80 % loss", measurement, quick, sick, nil, lossy},
		{"two acks", measurement, quick, "aa", nil, notLossy},
		{"50 % loss", measurement, quick, n(".a", 6), nil, notLossy},
		{"on the border", measurement, quick, n("..a", 86), nil, notLossy},
		{"for 2 s only", measurement, quick, n(".........a", 9), nil, undecided},
		{"a crash", measurement, quick, ".a" + n(".", 200), nil, undecided},
		{"one outage, and some loss", measurement, quick, n(".", 100) + n("a.", 30), nil, undecided},
		{"the end of an outage", measurement, quick, n(n(".", 30)+"r", 4) + n("a", 6), nil, notLossy},
		{"the same, with slow pings", measurement, slow, n(n(".", 12)+"r", 3) + n("a", 6), nil, notLossy},
		{"one ack, and refutations", measurement, quick, ".a" + n(n(".", 30)+"r", 5), nil, lossy},
		{"silent for 10 s", measurement, slow, n(".......r", 5) + "....", nil, undecided},
		{"silent for 12 s", measurement, slow, n(".......r", 6) + "....", nil, lossy},
		{"silent without a refutation", measurement, slow, n(".", 81), nil, notLossy},
		{"indirect-ping peers do not answer", measurement, quick, n("?", 30), nil, notLossy},
		{"a quarter of them does not", measurement, quick, n("?...?..a", 30), nil, undecided},
		{"streams work", measurement, quick, ".", func(c *check) { c.streamsFailed, c.streamsAnswered = 0, 5 }, notLossy},
		{"half of the streams work", measurement, quick, sick, func(c *check) { c.streamsAnswered = 4 }, undecided},

		{"a true report", confirmation, quick, sick[:50], nil, lossy},
		{"a false report", confirmation, quick, n("aaa.", 4), nil, notLossy},
		{"a pause of 2 s", confirmation, quick, "a" + n(".", 64), nil, undecided},
		{"a longer silence", confirmation, quick, n(".", 110), nil, lossy},
		{"this node loses the pings", confirmation, quick, n("?", 110), nil, undecided},
		{"no stream has failed", confirmation, quick, sick, func(c *check) { c.streamsFailed = 0 }, undecided},

		{"well", recovery, slow, n("a", 100), nil, notLossy},
		{"20 % loss", recovery, slow, n("aaaa.", 22), nil, notLossy},
		{"50 % loss is well", recovery, slow, n("aa..", 50), nil, notLossy},
		{"67 % loss is not", recovery, slow, n("aa....", 10), nil, lossy},
		{"this node has paused", recovery, 30 * time.Second, "aa", nil, undecided},
		{"on the border of well", recovery, slow, n("aaa....", 74), nil, lossy},
		{"still sick", recovery, slow, "...", nil, lossy},
		{"well for 20 s", recovery, slow, n("a", 80) + n(".", 20), nil, lossy},
		{"the same after a stray ack", recovery, 2 * slow, "a....." + n("a", 41) + n(".", 20), nil, lossy},
		{"the same over streams", streamRecovery, time.Second, n("a", 21) + n(".", 17), nil, lossy},
	} {
		if got := judged(tt.kind, tt.pause, tt.pings, tt.edit); got != tt.want {
			t.Errorf("%s: result %d, want %d", tt.name, got, tt.want)
		}
	}
}

// A direct ack after losses shows that the member was not paused. A later indirect ack does not undo that.
func TestConfirmationRemembersThatTheMemberRuns(t *testing.T) {
	c := &check{kind: confirmation, since: start, wait: time.Second / 2, streamsFailed: 1, acks: 2}
	c.pings = []ping{{sent: start}, {sent: start, acked: true}, {sent: start, via: "helper", acked: true}}
	for range 12 {
		c.pings = append(c.pings, ping{sent: start, via: "helper", nacked: true})
	}
	if got := c.result(start.Add(time.Second), time.Second); got != lossy {
		t.Errorf("result %d, want %d", got, lossy)
	}
}
