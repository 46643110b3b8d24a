package serf

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist/serf/internal/message"
)

// keyObserver returns a node with the keys a, b and c, of which a is the primary one.
func (c cluster) keyObserver() *observed {
	o := c.observe(withKeys(strings.Repeat("a", 16), strings.Repeat("b", 16), strings.Repeat("c", 16)))
	o.below().NotifyJoin(invented("asker", 2))
	return o
}

// requestKeys hands over requests such as "3 use b, 2 remove c", each with its Lamport time.
func (o *observed) requestKeys(requests string) {
	asker := invented("asker", 2)
	for request := range strings.SplitSeq(requests, ",") {
		q := message.Query{ID: rand.Uint32N(1 << 31), SourceNode: asker.Name, Addr: asker.Addr, Port: asker.Port, Timeout: time.Second}
		var verb, key string
		fmt.Sscan(request, &q.LTime, &verb, &key)
		q.Name = InternalQueryPrefix + verb + "-key"
		q.Payload = (&message.KeyRequest{Key: bytes.Repeat([]byte(key), 16)}).Encode()
		o.below().NotifyMsg(q.Encode())
		pass(0)
	}
}

func (o *observed) keyLetters() (letters string) {
	for _, key := range o.conf.MemberlistConfig.Keyring.GetKeys() {
		letters += string(key[:1])
	}
	return letters
}

func TestLateKeyRequestUndoesNoNewerOne(t *testing.T) {
	for requests, want := range map[string]string{
		"2 use b, 3 use c":         "keys cba, refused 0, gossiped 1",
		"3 use c, 2 use b":         "keys cab, refused 1, gossiped 1",
		"3 use c, 3 use b":         "keys cab, refused 1, gossiped 2",
		"3 use c, 2 use c":         "keys cab, refused 0, gossiped 2",
		"2 use c, 3 use c":         "keys cab, refused 0, gossiped 2",
		"3 use d, 2 use b":         "keys bac, refused 0, gossiped 2",
		"2 install d, 3 remove d":  "keys abc, refused 0, gossiped 1",
		"3 remove d, 2 install d":  "keys abc, refused 1, gossiped 1",
		"3 install c, 2 remove c":  "keys abc, refused 1, gossiped 1",
		"3 install d, 2 install e": "keys abcde, refused 0, gossiped 2",
		"2 install d, 3 use d":     "keys dabc, refused 0, gossiped 2",
		"3 remove c, 2 use b":      "keys ba, refused 0, gossiped 2",
	} {
		run(t, func(c cluster) {
			o := c.keyObserver()
			o.requestKeys(requests)
			refused := 0
			for _, answer := range drain(o.packets) {
				refused += bytes.Count(answer.Hex, []byte(errOvertaken.Error()))
			}
			c.equal(requests, fmt.Sprintf("keys %s, refused %d, gossiped %s", o.keyLetters(), refused, o.Stats()["query_queue"]), want)
		})
	}
}

func TestLateKeyRequestUndoesNoChangeByHand(t *testing.T) {
	run(t, func(c cluster) {
		o := c.keyObserver()
		o.requestKeys("3 use b")
		c.must(o.conf.MemberlistConfig.Keyring.UseKey(bytes.Repeat([]byte("c"), 16)))
		o.requestKeys("2 use b")
		c.equal("keys", o.keyLetters(), "cba")
	})
}

func TestRefusalOfAnAskerWhoseClockIsBehindEnds(t *testing.T) {
	run(t, func(c cluster) {
		o := c.keyObserver()
		o.requestKeys("5 use b")
		pass(2 * time.Minute)
		o.requestKeys("1 use c")
		c.equal("keys after two minutes", o.keyLetters(), "bac")
		pass(time.Minute)
		o.requestKeys("2 use c")
		c.equal("keys after three", o.keyLetters(), "cba")
	})
}
