package memberlist_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	metrics "github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/layer"
	"github.com/swimguard/memberlist/internal/test/metertest"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/test/script"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
)

// seed matches which seed was tried last, which differs from run to run.
var seed = regexp.MustCompile(`join 10\.0\.0\.[12]:`)

// Status names the fault in these situations.
func TestStatusNamesWhatIsWrong(t *testing.T) {
	for title, want := range map[string]string{
		"The node has another key":            "web-4 at 10.0.0.4:7946: alone; problem join-failed: failed to join 10.0.0.N: no installed keys could decrypt the message",
		"The node has another label":          "web-4 at 10.0.0.4:7946: alone; problem join-failed: failed to join 10.0.0.N: EOF: the other end closed",
		"The node advertises a wrong address": "web-4 at 192.0.2.1:7946: 4 members; problem unreachable: others may not reach it at this address",
		"The name is taken":                   "web-3 at 10.0.0.4:7946: 3 members; problem name-taken: its name belongs to the node at 10.0.0.3:7946",
		"A callback blocks":                   "web-4 at 10.0.0.4:7946: 4 members; problem slow-program: NotifyJoin about web-5 has been running for 2m",
	} {
		i := slices.IndexFunc(situations, func(s situation) bool { return s.title == title })
		synctest.Test(t, func(t *testing.T) {
			h := newHour(t)
			defer h.end()
			situations[i].run(h)
			time.Sleep(2 * time.Minute)
			got := h.members[3].Status()
			if text := seed.ReplaceAllString(got.String(), "join 10.0.0.N:"); !strings.HasPrefix(text, want) {
				t.Errorf("%s:\ngot  %s\nwant %s", title, got, want)
			}
			h.node.mu.Lock()
			if log := strings.Join(h.node.lines, "\n"); strings.Count(log, "[WARN] memberlist: Problem ") != 1 {
				t.Errorf("%s: want one cause:\n%s", title, log)
			}
			h.node.mu.Unlock()
			healthy := h.members[0].Status()
			if healthy.Alone || healthy.JoinError != "" {
				t.Errorf("%s: a healthy member has Alone = %v, JoinError = %q; want neither", title, healthy.Alone, healthy.JoinError)
			}
			if healthy.Blocked != "" {
				t.Errorf("%s: a healthy member has Blocked = %q, want none", title, healthy.Blocked)
			}
			if healthy.NameTakenBy != "" {
				t.Errorf("%s: a healthy member has NameTakenBy = %q, want none", title, healthy.NameTakenBy)
			}
			if healthy.Doubtful {
				t.Errorf("%s: a healthy member is Doubtful", title)
			}
		})
	}
}

// Join with the node's own address succeeds, as in the incumbent, but the status says that the node is alone.
func TestStatusOfNodeThatJoinedItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHour(t)
		defer h.end()
		h.network.Partition([]string{"web-4"})
		m := h.start("web-4", nil)
		if got := m.Status(); len(got.Problems()) != 1 {
			t.Errorf("without its seeds: %v", got)
		}
		if n, err := m.Join([]string{m.LocalNode().Address()}); n != 1 || err != nil {
			t.Fatal(n, err)
		}
		if got, want := m.Status().String(), "web-4 at 10.0.0.4:7946: alone; problem join-failed: joining has found no other member"; got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
		// Once another member has joined the node, the status no longer shows the earlier failure.
		h.network.Heal()
		if _, err := h.members[0].Join([]string{m.LocalNode().Address()}); err != nil {
			t.Fatal(err)
		}
		if got, want := m.Status().String(), "web-4 at 10.0.0.4:7946: 4 members, healthy"; got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	})
}

// A seed may be another address of the node itself, such as 127.0.1.1 for its host name.
func TestStatusOfNodeThatJoinedItselfAtAnotherAddress(t *testing.T) {
	conf := memberlist.DefaultLANConfig()
	conf.Name, conf.BindAddr, conf.BindPort, conf.AdvertiseAddr = "a", "127.0.0.1", 0, "192.0.2.1"
	conf.LogOutput = io.Discard
	m, err := memberlist.Create(conf)
	if err != nil {
		t.Fatal(err)
	}
	defer m.Shutdown()
	if n, err := m.Join([]string{"127.0.0.1"}); n != 1 || err != nil {
		t.Fatal(n, err)
	}
	if got, want := m.Status().JoinError, "joining has found no other member"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// JoinError is empty for the first node of a cluster, which has no address to join. It is also empty for a node
// that is alone again, because its old failure is not the cause.
func TestStatusHasNoJoinErrorWithoutAPresentFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memberlisttest.New(memberlisttest.Options{})
		defer network.Close()
		start := func(name string) *memberlist.Memberlist {
			conf := memberlist.DefaultLANConfig()
			conf.Name, conf.Transport, conf.LogOutput = name, network.Transport(name), io.Discard
			m, err := memberlist.Create(conf)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { m.Shutdown() })
			return m
		}
		first, second := start("first"), start("second")
		if n, err := first.Join(nil); n != 0 || err != nil || first.Status().JoinError != "" {
			t.Errorf("Join without an address returned %d, %v: %v", n, err, first.Status())
		}
		addr := []string{first.LocalNode().Address()}
		first.Join(addr)
		if first.Status().JoinError == "" {
			t.Fatalf("after it has joined only itself: %v", first.Status())
		}
		if _, err := second.Join(addr); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		if err := second.Leave(time.Minute); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		if got := first.Status(); !got.Alone || got.JoinError != "" {
			t.Errorf("after another member has come and gone: %v", got)
		}
	})
}

func TestStatusSaysWhyJoinUntilGoesOn(t *testing.T) {
	for _, test := range []struct {
		err  error
		want string
	}{
		{errors.New("the cloud API is down"), "the cloud API is down"},
		{nil, "joining has found no other member"}, // there was no address
	} {
		synctest.Test(t, func(t *testing.T) {
			network := memberlisttest.New(memberlisttest.Options{})
			defer network.Close()
			var out hourLog
			conf := memberlist.DefaultLANConfig()
			conf.Transport, conf.LogOutput = network.Transport("a"), &out
			m, err := memberlist.Create(conf)
			if err != nil {
				t.Fatal(err)
			}
			defer m.Shutdown()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			err = m.JoinUntil(ctx, func(context.Context) ([]string, error) { return nil, test.err })
			if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), test.want) {
				t.Errorf("JoinUntil returned %v, want also %s", err, test.want)
			}
			if got := m.Status().JoinError; got != test.want {
				t.Errorf("Status has %q, want %q", got, test.want)
			}
			if test.err != nil && !strings.Contains(strings.Join(out.lines, "\n"), "The function given to JoinUntil failed: "+test.want) {
				t.Errorf("the log does not say why: %q", out.lines)
			}
		})
	}
}

func TestStatusOfNodeThatIsNotMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHour(t)
		defer h.end()
		refused := h.start("web-4", func(c *memberlist.Config) { c.CIDRsAllowed, _ = memberlist.ParseCIDRs([]string{"192.0.2.0/24"}) })
		if got, want := refused.Status().NotMember, "this node was refused as a member"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		m := h.members[0]
		if got := m.Status().NotMember; got != "" {
			t.Errorf("a member: %q", got)
		}
		m.Leave(time.Minute)
		if got, want := m.Status().NotMember, "this node has left the cluster"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

// situation is a mistake or a fault that an operator has to understand from the log.
type situation struct {
	title, explained string
	run              func(h *hour)
}

var seeds = []string{"10.0.0.1", "10.0.0.2"}

// The members web-1, web-2 and web-3 have been running for a minute, and web-4 is the node in
// question.
var situations = []situation{
	{
		title:     "The node has another key",
		explained: "`web-4` was started with another `SecretKey` than the members. Its own log and theirs name the other side.",
		run: func(h *hour) {
			h.start("web-4", func(c *memberlist.Config) { c.SecretKey = []byte("another key with") })
		},
	},
	{
		title:     "The node has another label",
		explained: "`web-4` was started with the `Label` `green`, and the members have none.",
		run:       func(h *hour) { h.start("web-4", func(c *memberlist.Config) { c.Label = "green" }) },
	},
	{
		title: "The node advertises a wrong address",
		explained: "The `AdvertiseAddr` of `web-4` is not its own. It reaches the others, but they do not reach it. So it joins and fails again and " +
			"again, until they hide it (`FlapHold`).",
		run: func(h *hour) {
			h.start("web-4", func(c *memberlist.Config) { c.Transport = misadvertised{c.Transport.(*memberlisttest.Transport)} })
		},
	},
	{
		title:     "The name is taken",
		explained: "A second `web-3` was started, at 10.0.0.4.",
		run:       func(h *hour) { h.start("web-3", nil) },
	},
	{
		title:     "Two clusters become one by mistake",
		explained: "`db-1` and `db-2` were a cluster of their own. Then `db-1` was told to join 10.0.0.1. Only the two nodes that exchange the first tables log this.",
		run: func(h *hour) {
			h.network.Partition([]string{"db-1", "db-2"})
			for _, name := range []string{"db-1", "db-2"} {
				m := h.start(name, nil)
				for _, seed := range seeds {
					m.Forget(seed)
				}
			}
			h.members[4].Join([]string{h.members[3].LocalNode().Address()})
			h.network.Heal()
			time.Sleep(time.Minute)
			h.members[3].Join(seeds[:1])
		},
	},
	{
		title:     "A callback blocks",
		explained: "`NotifyJoin` of `web-4` does not return when `web-5` joins.",
		run: func(h *hour) {
			blocks := &blockingEvents{release: make(chan struct{})}
			h.cleanup = func() { close(blocks.release) }
			h.start("web-4", func(c *memberlist.Config) { c.Events = blocks })
			h.start("web-5", nil)
		},
	},
	{
		title:     "A firewall drops UDP",
		explained: "Only TCP passes between `web-4` and the others. It stays a member, but its crash would be noticed late.",
		run: func(h *hour) {
			h.network.SetLink("web-4", memberlisttest.Any, memberlisttest.Faults{Loss: 1})
			h.network.SetLink(memberlisttest.Any, "web-4", memberlisttest.Faults{Loss: 1})
			h.start("web-4", nil)
		},
	},
	{
		title: "The process was stopped, or its clock has jumped",
		explained: "The process of `web-4` was stopped for five minutes. Only the monotonic clock of the system counts, so setting the time of day has no effect. " +
			"On Linux that clock stands still while the machine is suspended, so a suspended node does not log this line.",
		run: func(h *hour) {
			m := h.start("web-4", nil)
			time.Sleep(time.Minute)
			h.network.Pause("web-4")
			resume := memberlist.StopProcess(m)
			time.Sleep(5 * time.Minute)
			h.network.DropBacklog("web-4")
			h.network.Resume("web-4")
			resume()
		},
	},
}

// misadvertised is the transport of a node whose AdvertiseAddr is wrong.
type misadvertised struct{ *memberlisttest.Transport }

func (misadvertised) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return net.IPv4(192, 0, 2, 1), 7946, nil
}

type blockingEvents struct{ release chan struct{} }

func (*blockingEvents) NotifyLeave(*memberlist.Node)  {}
func (*blockingEvents) NotifyUpdate(*memberlist.Node) {}
func (b *blockingEvents) NotifyJoin(n *memberlist.Node) {
	if n.Name == "web-5" {
		<-b.release
	}
}

// hour is a cluster in a situation that lasts for an hour.
type hour struct {
	t       *testing.T
	network *memberlisttest.Network
	members []*memberlist.Memberlist
	cleanup func()
	node    hourLog // of the node in question
	others  hourLog // of the members
}

func newHour(t *testing.T) *hour {
	h := &hour{t: t, network: memberlisttest.New(memberlisttest.Options{Faults: memberlisttest.Faults{Latency: time.Millisecond}})}
	for i := range 3 {
		h.start(fmt.Sprint("web-", i+1), nil)
	}
	time.Sleep(time.Minute)
	return h
}

func (h *hour) end() {
	if h.cleanup != nil {
		h.cleanup()
	}
	for _, m := range h.members {
		m.Shutdown()
	}
	h.network.Close()
}

func (h *hour) start(name string, change func(c *memberlist.Config)) *memberlist.Memberlist {
	c := memberlist.DefaultLANConfig()
	c.Name, c.Transport, c.SecretKey = name, h.network.Transport(name), []byte("0123456789abcdef")
	out := &h.others
	if len(h.members) == 3 {
		out = &h.node
	}
	c.Logger = log.New(out, "", 0)
	if change != nil {
		change(c)
	}
	m, err := memberlist.Create(c)
	if err != nil {
		h.t.Fatal(err)
	}
	h.members = append(h.members, m)
	m.Join(seeds) // some situations make it fail
	return m
}

// hourLog keeps the lines from INFO on, each with the time.
type hourLog struct {
	mu    sync.Mutex
	lines []string
}

func (l *hourLog) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !bytes.HasPrefix(b, []byte("[DEBUG]")) {
		l.lines = append(l.lines, time.Now().Format("15:04:05 ")+strings.TrimSpace(string(b)))
	}
	return len(b), nil
}

// passing matches what differs from run to run: times, ports and numbers of members.
var passing = regexp.MustCompile(`\b\d+(\.\d+)?(ms|[smh])(\d+[sm])?\b|:\d{5}\b|\(\d peer`)

func kind(line string) string { return passing.ReplaceAllString(line[len("15:04:05 "):], "#") }

// transcript returns the first line of each kind from WARN on. It leaves out push/pulls that
// failed, because a member chooses the peer of a push/pull at random. The list of problems has its
// own tests.
func (l *hourLog) transcript() (lines []string) {
	seen := map[string]bool{}
	for _, line := range l.lines {
		if k := kind(line); !seen[k] && !strings.Contains(k, "[INFO]") && !strings.Contains(k, "Push/Pull with") && !strings.Contains(k, ": Problem ") {
			seen[k] = true
			lines = append(lines, line)
		}
	}
	return lines
}

// checkRate fails the test if a node logs one kind of line more than 3 times in a minute, or more
// than 20 times in all. writers is the number of nodes that share the log.
func (l *hourLog) checkRate(t *testing.T, writers int) {
	minute, all := map[string]int{}, map[string]int{}
	for _, line := range l.lines {
		minute[line[:len("15:04")]+kind(line)]++
		all[kind(line)]++
	}
	for k, n := range minute {
		if n > 3*writers {
			t.Errorf("%d times in a minute: %s", n, k)
		}
	}
	for k, n := range all {
		if n > 20*writers {
			t.Errorf("%d times in an hour: %s", n, k)
		}
	}
}

// testdata/hour_of_logs.txt shows what is logged. Times and the order of lines may differ.
func TestAnHourOfLogs(t *testing.T) {
	testkit.Long(t)
	testkit.Heavy(t)
	var page strings.Builder
	for _, s := range situations {
		t.Run(s.title, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newHour(t)
				s.run(h)
				time.Sleep(testkit.Size(time.Hour, 10*time.Minute))
				h.end()
				h.node.checkRate(t, 1)
				h.others.checkRate(t, 3)
				fmt.Fprintf(&page, "\n### %s\n\n%s\n", s.title, s.explained)
				for _, side := range []struct {
					name string
					log  *hourLog
				}{{"The node", &h.node}, {"The others", &h.others}} {
					if lines := side.log.transcript(); len(lines) > 0 {
						fmt.Fprintf(&page, "\n%s:\n\n    %s\n", side.name, strings.Join(lines, "\n    "))
					}
				}
			})
		})
	}
	page.WriteString("\n")
	script.SectionLike(t, "testdata/hour_of_logs.txt", "hour", page.String(), func(text string) string {
		lines := strings.Split(text, "\n")
		for i, line := range lines {
			if rest, ok := strings.CutPrefix(line, "    "); ok {
				lines[i] = kind(rest)
			}
		}
		slices.Sort(lines)
		return strings.Join(lines, "\n")
	})
}

func TestStatusAndMetricShowZones(t *testing.T) {
	byMeta := func(n *memberlist.Node) string { return strings.TrimSpace(string(n.Meta)) }
	for name, tt := range map[string]struct {
		zone   func(*memberlist.Node) string
		others string // the zone of each other member; this node is in zone a
		status string
		gauge  string
	}{
		"not set":        {nil, "aaaabb", "7 members, healthy", ""},
		"in force":       {byMeta, "aaaabb", "7 members, 5 in its zone, healthy", "5"},
		"small zone":     {byMeta, "aaabbb", "7 members, healthy; its zone is too small to be preferred: it has 4 of the 5 members needed", "0"},
		"some have none": {byMeta, "aaaa  ", "7 members, 5 in its zone, healthy; Zone returns no zone for 2 of the members", "5"},
		"none has one":   {func(*memberlist.Node) string { return "" }, "aaaabb", "7 members, healthy; Zone has no effect: it returns no zone for this node", "0"},
	} {
		t.Run(name, func(t *testing.T) {
			sink := metertest.NewSink(t)
			synctest.Test(t, func(t *testing.T) {
				conf, _ := nodetest.TapConfig("self")
				conf.Delegate, conf.Zone = &nodetest.UserDelegate{Meta: []byte("a")}, tt.zone
				conf.MetricLabels = []metrics.Label{sink.Label}
				conf.GossipInterval, conf.QueueCheckInterval = 200*time.Millisecond, time.Second
				m := nodetest.Start(t, conf)
				for i, zone := range []byte(tt.others) {
					a := nodetest.CrowdMember(i, 1)
					a.Meta = []byte{zone}
					nodetest.Tell(m, a)
				}
				time.Sleep(5 * time.Second)
				if _, got, _ := strings.Cut(m.Status().String(), ": "); got != tt.status {
					t.Errorf("the status is %q, want %q", got, tt.status)
				}
			})
			gauge := ""
			for _, line := range sink.Lines() {
				if value, ok := strings.CutPrefix(line, "gauge memberlist.zone.members "); ok {
					gauge = strings.TrimSpace(value)
				}
			}
			if gauge != tt.gauge {
				t.Errorf("the gauge is %q, want %q", gauge, tt.gauge)
			}
		})
	}
}

func TestSlowZoneIsLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conf, _ := nodetest.TapConfig("self")
		lines := new(nodetest.LogLines)
		conf.Logger, conf.LogOutput, conf.ProbeInterval = nil, lines, time.Second
		conf.Zone = func(*memberlist.Node) string { time.Sleep(2 * blockedAfter); return "" }
		nodetest.Start(t, conf)
		time.Sleep(time.Minute)
		for _, want := range []string{"Zone has been running for", fmt.Sprint("Zone took ", 2*blockedAfter)} {
			if !strings.Contains(lines.Text(), want) {
				t.Errorf("no %q in\n%s", want, lines.Text())
			}
		}
	})
}

// blockedAfter is from when a callback counts as blocked.
const blockedAfter = 10 * time.Second

func TestPausedNodeExplainsItsOwnDeath(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHour(t)
		defer h.end()
		m := h.start("web-4", nil)
		time.Sleep(time.Minute)
		h.network.Pause("web-4")
		resume := memberlist.StopProcess(m)
		time.Sleep(12 * time.Second)
		h.network.Resume("web-4")
		resume()
		time.Sleep(5 * time.Second)
		why, _ := m.Explain("web-4")
		text := why.String()
		if strings.Count(text, "reported as failed by web-") != 1 || !strings.Contains(text, "did not run") {
			t.Errorf(`Explain = %q, want one report of the failure, and that the node "did not run"`, text)
		}
		if time.Since(why.Since) > 5*time.Second {
			t.Errorf("Since is %v ago, want at most 5s", time.Since(why.Since))
		}
	})
}

func TestHealthGaugeReturnsToZeroAtShutdown(t *testing.T) {
	sink := metertest.NewSink(t)
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.Group(t, new(memberlist.MockNetwork), 3, func(i int, c *memberlist.Config) {
			c.Wires = 0
			if i == 0 {
				c.MetricLabels = []metrics.Label{sink.Label}
			}
		})
		gauge := func() (last string) {
			synctest.Wait()
			for _, line := range sink.Lines() {
				if value, ok := strings.CutPrefix(line, "gauge memberlist.health.score "); ok {
					last = value
				}
			}
			return last
		}
		time.Sleep(time.Minute)
		nodes[1].Shutdown()
		nodes[2].Shutdown()
		time.Sleep(5 * time.Second)
		if got, score := gauge(), nodes[0].GetHealthScore(); score == 0 || got != fmt.Sprint(score) {
			t.Errorf("the gauge is %q, and the score %d", got, score)
		}
		nodes[0].Shutdown()
		if got := gauge(); got != "0" {
			t.Errorf("the gauge is %q after Shutdown", got)
		}
	})
}

func TestStatusLineMentionsWhatIsNoProblemYet(t *testing.T) {
	for want, s := range map[string]memberlist.Status{
		"; health score 2":   {Health: 2},
		"0 members; refused": {NotMember: "refused"},
		"10.0.0.9:7946":      {NameTakenBy: "10.0.0.9:7946"},
		"NotifyJoin":         {Blocked: "NotifyJoin"},
		"3 events wait":      {EventBacklog: 3},
		"; expired":          {SecurityWarning: "expired"},
		"; timeout":          {NoSeed: true, JoinError: "timeout"},
		"reach":              {Unreachable: true},
		"healthy; ":          {Doubtful: true},
	} {
		if got := s.String(); !strings.Contains(got, want) || strings.Contains(got, "seed") {
			t.Errorf("got %q, want %q in it", got, want)
		}
	}
}

func TestExplanationNamesLossOnlyForAHiddenMember(t *testing.T) {
	e := memberlist.Explanation{LossPercent: 80, LossMeasuredBy: "b"}
	if other := new(memberlist.Explanation).Cause(); other != "" || !strings.Contains(e.String(), "hidden because it loses 80 %") {
		t.Errorf("%q, and without loss %q", e, other)
	}
}

func TestWeakProtectionIsLoggedAtTheStartAndEndsWithAKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.MockConfig(new(memberlist.MockNetwork), "a")
		c.Identity, c.Keyring = &memberlist.Identity{Key: nodetest.OwnKey(1), Require: true}, nodetest.NewRing(t)
		lines := nodetest.RecordLog(c)
		m := nodetest.Start(t, c)
		if got := lines.Text(); !strings.Contains(got, "identities required") || !strings.Contains(got, "weak-protection") {
			t.Errorf("after Create:\n%s", got)
		}
		if err := c.Keyring.AddKey(nodetest.FilledKey(1, 16)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		got := lines.Text()
		if len(m.Status().Problems()) > 0 {
			t.Errorf("with a key: problems = %v, want none", m.Status().Problems())
		}
		if len(layer.Of(m).Problems.Expiries()) > 0 {
			t.Errorf("with a key: expiries of problems = %v, want none", layer.Of(m).Problems.Expiries())
		}
		if strings.Count(got, "weak-protection") != 2 {
			t.Errorf("with a key: the log must name weak-protection twice, at its start and its end:\n%s", got)
		}
	})
}

func TestForgettingASeedEndsItsJoinError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := nodetest.Start(t, nodetest.MockConfig(new(memberlist.MockNetwork), "a"))
		m.Join([]string{"127.0.0.1:99"})
		for _, seed := range []string{"other", "127.0.0.1:99"} {
			m.Forget(seed)
			if got := m.Status().JoinError; (got != "") != (seed == "other") {
				t.Errorf("after Forget(%q): %q", seed, got)
			}
		}
	})
}
