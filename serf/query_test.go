package serf

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/serf/internal/core"
	"github.com/swimguard/memberlist/serf/internal/message"
)

func (c cluster) ask(n *node, name string, params *QueryParam) *QueryResponse {
	c.Helper()
	r, err := n.Query(name, nil, params)
	c.must(err)
	return r
}

// answers returns the sorted payloads.
func (c cluster) answers(r *QueryResponse) (all []string) {
	for a := range r.Answers(c.Context()) {
		all = append(all, string(a.Payload))
	}
	slices.Sort(all)
	return all
}

// D33, SR37
func TestAnswersEndEarlyAndChannelsAtTheDeadline(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(3)
		began, r := time.Now(), c.ask(nodes[0], "q", &QueryParam{Timeout: 50 * time.Second, RequestAck: true})
		c.equal("answers", c.answers(r), "[n0 n1 n2]")
		c.equal("took", time.Since(began).Truncate(20*time.Millisecond), "0s")
		c.equal("acks and answers", fmt.Sprint(len(drain(r.AckCh())), len(drain(r.ResponseCh())), r.Finished()), "3 3 false")
		<-r.ResponseCh()
		<-r.AckCh()
		c.equal("closed after", fmt.Sprint(time.Since(began), r.Finished()), "50s true")
	})
}

func TestFiltersChooseWhoIsAsked(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(3, func(conf *Config) { conf.Tags = map[string]string{"id": conf.NodeName} })
		for want, params := range map[string]*QueryParam{
			"[n1 n2]": {FilterTags: map[string]string{"id": "[12]"}},
			"[n1]":    {FilterTags: map[string]string{"id": "[12]", "missing": "^$"}, FilterNodes: []string{"n0", "n1"}},
			"[n2]":    {FilterTags: map[string]string{"id": strings.Repeat("r-東京|", 20) + "n2"}},
			"[]":      {FilterTags: map[string]string{"id": "("}},
		} {
			r := c.ask(nodes[0], "q", params)
			pass(time.Second)
			c.equal("answers and missing", fmt.Sprint(c.answers(r), r.Missing()), want+" []")
		}
		c.equal("dropped", nodes[0].Dropped(), "map[bad filter:1]")
		c.equal("too complex", errorOf(nodes[0].Query("q", nil, &QueryParam{FilterTags: map[string]string{"id": strings.Repeat(`\pL`, 20)}})), message.ErrComplex)
	})
}

// D32, SR35
func TestQueriesAtTheSameTimeAreAllAnswered(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(2)
		for range 200 {
			var askers sync.WaitGroup
			for _, n := range append(nodes, nodes...) {
				askers.Go(func() { c.equal("answers", c.answers(c.ask(n, "q", nil)), "[n0 n1]") })
			}
			askers.Wait()
		}
	})
}

// D33, SR36
func TestLostRepliesAreSentAgain(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(3)
		c.SetLink("n2", "n0", memberlisttest.Faults{Loss: 1})
		r := c.ask(nodes[0], "q", &QueryParam{RequestAck: true})
		pass(time.Second)
		c.equal("missing", r.Missing(), "[n2]")
		c.equal("through a relay", c.answers(c.ask(nodes[0], "relayed", &QueryParam{RelayFactor: 1})), "[n0 n1 n2]")
		c.ResetLink("n2", "n0")
		c.equal("answers and acks", fmt.Sprint(c.answers(r), len(drain(r.AckCh()))), "[n0 n1 n2] 3")
		c.equal("queries", nodes[2].told("query"), "[query q query relayed]")
	})
}

// D33, SR38
func TestRepliesOfNewMembersCountWithinABound(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(2)
		r := c.ask(nodes[0], "q", &QueryParam{RequestAck: true})
		for i := range 2 * (core.MaxUnexpected + 1) {
			nodes[0].below().NotifyMsg((&message.Response{LTime: r.id.LTime, ID: r.id.ID, From: fmt.Sprint(i / 2), Flags: uint32(i % 2)}).Encode())
		}
		pass(time.Second)
		c.equal("acks, answers, missing and dropped", fmt.Sprint(len(r.AckCh()), len(r.ResponseCh()), r.Missing(), nodes[0].Dropped()),
			"258 258 [] map[too many unknown names:2]")
	})
}

// D34, SR39
func TestRespondFailsOnlyIfNothingIsSent(t *testing.T) {
	run(t, func(c cluster) {
		queries := make(chan *Query, 3)
		nodes := c.form(3, func(conf *Config) { conf.OnQuery = func(q *Query) { queries <- q } })
		r := c.ask(nodes[0], "q", &QueryParam{RelayFactor: 1, FilterNodes: []string{"n1", "n2"}})
		q, size := <-queries, 1024
		for errors.As(q.Respond(make([]byte, size)), new(*SizeError)) {
			size--
		}
		c.equal("second answer", errors.Is(q.Respond(nil), ErrResponded), true)
		c.equal("size", len((<-r.ResponseCh()).Payload), size)
		pass(time.Minute)
		c.equal("late answer", errors.Is((<-queries).Respond(nil), ErrTooLate), true)
	})
}

// SR40
func TestSlowHandlerDelaysNoOtherQuery(t *testing.T) {
	run(t, func(c cluster) {
		n := c.start("a", func(conf *Config) {
			conf.OnQuery = func(q *Query) {
				if q.Name == "slow" {
					<-c.Context().Done()
				}
				q.Respond([]byte(q.Name))
			}
		})
		c.ask(n, "slow", nil)
		c.equal("answers", c.answers(c.ask(n, "quick", nil)), "[quick]")
	})
}

func queryOf(asker *memberlist.Node, id uint32, relays uint8) []byte {
	return (&message.Query{
		LTime: 1, ID: id, SourceNode: asker.Name, Addr: asker.Addr, Port: asker.Port, Flags: message.FlagAck, RelayFactor: relays, Timeout: time.Second,
	}).Encode()
}

// D6, SR62
func TestRepliesGoOnlyToMembers(t *testing.T) {
	run(t, func(c cluster) {
		o := c.observe()
		o.below().NotifyJoin(absentNode("member", 2))
		for i, asker := range []*memberlist.Node{absentNode("member", 66), absentNode("stranger", 66), absentNode("", 66), absentNode("newcomer", 3)} {
			o.below().NotifyMsg(queryOf(asker, uint32(i), 0))
		}
		c.equal("packets", len(drain(o.packets)), 0)
		o.below().NotifyJoin(absentNode("newcomer", 3))
		c.equal("after the join", (<-o.packets).To, "10.0.0.3:7946")
		pass(time.Minute)
		c.equal("packets and dropped", fmt.Sprint(len(o.packets), o.Dropped()["not a member"]), "0 3")
	})
}

// D35
func TestRelaysAreFewAndCanRelay(t *testing.T) {
	run(t, func(c cluster) {
		o := c.observe()
		for i := range 60 {
			n := absentNode(fmt.Sprint("unfit", i), 2)
			n.DMax = uint8(4 + i%2)
			o.below().NotifyJoin(n)
			if n.DMax == 5 {
				o.below().NotifyLeave(n)
			}
			o.below().NotifyJoin(absentNode(fmt.Sprint("fit", i), 3))
		}
		o.below().NotifyMsg(queryOf(absentNode("fit0", 3), 1, 255))
		for range 100 {
			o.below().NotifyMsg(message.EncodeReminder(1, 1|1<<31, true))
		}
		sent := map[string]int{}
		for _, p := range drain(o.packets) {
			sent[p.To]++
		}
		c.equal("an ack and its 8 copies, and again for 8 reminders", sent, "map[10.0.0.3:7946:81]")
	})
}

// The address of a former member may belong to a third party by now.
func TestFormerMemberGetsNoRelayedCopies(t *testing.T) {
	run(t, func(c cluster) {
		o := c.observe()
		for i := range 10 {
			o.below().NotifyJoin(absentNode(fmt.Sprint("relay", i), 3))
		}
		o.below().NotifyJoin(absentNode("former", 2))
		o.below().NotifyLeave(absentNode("former", 2))
		o.below().NotifyMsg(queryOf(absentNode("former", 2), 1, 255))
		c.equal("packets", len(drain(o.packets)), 1)
	})
}

// D7, SR63
func TestOnlyRepliesToMembersAreRelayed(t *testing.T) {
	run(t, func(c cluster) {
		o, member, reply := c.observe(), absentNode("member", 2), new(message.Response).Encode()
		relay := func(to *memberlist.Node, msg []byte) {
			o.below().NotifyMsg((&message.Relay{IP: to.Addr, Port: to.Port, DestName: to.Name, Response: msg}).Encode())
		}
		o.below().NotifyJoin(member)
		relay(member, nil)
		relay(member, queryOf(member, 1, 0))
		relay(absentNode("member", 66), reply)
		for range 1100 {
			relay(member, reply)
		}
		c.equal("packets and dropped", fmt.Sprint(len(drain(o.packets)), o.Dropped()), "1023 map[malformed:2 not a member:1 too many relays:77]")
	})
}

func TestQueryOfALoneNodeDoesNotRunLater(t *testing.T) {
	run(t, func(c cluster) {
		a, b := c.start("a"), c.start("b")
		c.ask(a, "reboot", nil)
		pass(15 * time.Second)
		c.join(a, b)
		pass(time.Minute)
		c.equal("queries and drops", fmt.Sprint(b.told("query"), a.Dropped()), "[] map[]")
	})
}

func TestMemberThatHasLeftStillGetsAnswers(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(2)
		c.must(nodes[0].Leave())
		c.equal("answers", c.answers(c.ask(nodes[0], "q", nil)), "[n0 n1]")
	})
}

func TestRemindersOfManyQueriesAreBounded(t *testing.T) {
	run(t, func(c cluster) {
		o := c.observe()
		for i := range 300 {
			o.below().NotifyJoin(absentNode(fmt.Sprint(i), 2))
		}
		for range 6 {
			c.ask(o.node, "q", nil)
		}
		pass(time.Second)
		c.equal("packets", len(drain(o.packets)), 1024)
	})
}

// The effects of Respond can hold other packets before the answer.
func TestAnswerIsSentBeforeOtherPacketsOfItsStep(t *testing.T) {
	run(t, func(c cluster) {
		o, asker := c.observe(), absentNode("asker", 2)
		o.below().NotifyJoin(asker)
		drain(o.events)
		o.below().NotifyMsg((&message.Query{SourceNode: asker.Name, Addr: asker.Addr, Port: asker.Port, Timeout: time.Second}).Encode())
		q := drain(o.events)[0].(*Query)
		o.mu.Lock()
		o.core.Leave(time.Now())
		o.mu.Unlock()
		c.must(q.Respond([]byte("answer")))
		if sent := drain(o.packets); len(sent) != 2 || sent[0].Hex[0] != message.TypeResponse {
			t.Errorf("packets: %q", sent)
		}
	})
}
