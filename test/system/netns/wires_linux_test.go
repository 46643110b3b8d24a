package netns

import (
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

const (
	// wireTime lets an agent open its two wires, one in each second.
	wireTime = 2500 * time.Millisecond

	// shortestSuspicion is the length of a suspicion among up to ten members. Only wires give a
	// verdict sooner.
	shortestSuspicion = 4 * time.Second

	// newStreams matches the first packet of a stream, for nft.
	newStreams = "tcp flags & (syn|ack) == syn"

	// What agents give as the cause of a failure.
	refused  = "its port refuses connections"
	vanished = "silent since its connections ended"
)

// wireScenarios are crashes that wires cannot easily see, and faults that look like crashes.
var wireScenarios = []scenario{
	{
		name: "idle", what: "no fault for 70 s", expected: "each of the four wires of an agent carries one keepalive and its answer",
		hosts: 6, have: onlyIPv4,
		run: func(t *testing.T, nw *network) string {
			nw.gather()
			h := nw.hosts[3]
			before := h.segments()
			nw.none(nw.watch(nw.log.mark(), 70*time.Second))
			var carried []int
			for stream, n := range h.segments() {
				if old, ok := before[stream]; ok {
					carried = append(carried, n-old)
				}
			}
			if !slices.Equal(carried, []int{2, 2, 2, 2}) {
				t.Error("want two segments on each of four wires")
			}
			return fmt.Sprint("TCP segments: ", carried)
		},
	},
	{
		name: "frozen", what: "SIGSTOP for 5 s, where a suspicion lasts 5.5 s", expected: "nobody fails",
		hosts: 24, have: onlyIPv4,
		run: func(t *testing.T, nw *network) string {
			nw.gather()
			return nw.freeze(nw.hosts[3], 5*time.Second, func() {})
		},
	},
	{
		name: "backlog", what: "SIGSTOP for 3 s with a full accept queue, and one wire is reset", expected: "nobody fails",
		hosts: 6, have: onlyIPv4,
		run: func(t *testing.T, nw *network) string {
			h := nw.hosts[3]
			h.do(func() error { return os.WriteFile("/proc/sys/net/core/somaxconn", []byte("4"), 0) })
			nw.gather()
			return nw.freeze(h, 3*time.Second, func() {
				h.fillAcceptQueue()
				h.reset("dst " + h.streams("")[0])
			})
		},
	},
	{
		name: "proxy", what: "SIGKILL behind a haproxy that still accepts streams", expected: "all know after 2.2 s", quick: true,
		hosts: 6, have: onlyIPv4,
		run: func(t *testing.T, nw *network) string {
			h := nw.hosts[3]
			sidecar(inbound)(newSite(h))
			nw.meet(func(h *host) []string { return h.addresses(nw.hosts[0]) })
			nw.awaitStreams([]*host{h}, 2, "dport 7946") // only the wires that it opens are direct
			return nw.crash(vanished, h)
		},
	},
	{
		name: "halt", what: "a host shuts down: its streams end, and it answers nothing more", expected: "all know after 2.2 s", quick: true,
		hosts: 6, have: onlyIPv4,
		run: func(t *testing.T, nw *network) string {
			nw.gather()
			h := nw.hosts[3]
			// The rules come first, because a command after the kill would be later than the first refusal.
			h.dropIn(newStreams)
			h.dropOut("meta l4proto icmp")
			return nw.crash(vanished, h)
		},
	},
	rejecting("reject", "its wires stay", func(*host) {}),
	rejecting("rejectone", "one of its wires is reset", func(h *host) { h.reset("dst " + h.streams("")[0]) }),
	rejecting("rejectall", "all its wires are reset", func(h *host) { h.reset("") }),
	{
		name: "cutwire", what: "agent 2 receives nothing from agent 1, and their wire is reset", expected: "nobody fails in 20 s",
		hosts: 5, have: onlyIPv4, // each pair of five has a wire
		run: func(t *testing.T, nw *network) string {
			nw.gather()
			mark := nw.log.mark()
			nw.hosts[1].dropIn("ip saddr " + ip4(1))
			nw.hosts[1].reset("dst " + ip4(1))
			return nw.none(nw.watch(mark, 20*time.Second))
		},
	},
	rolling("rolling", "0s", 1, "each other agent reports it once, and nobody else"),
	rolling("tolerant", "3s", 0, "nobody fails"),
}

// rejecting is a scenario in which a firewall rejects all packets and new streams to a running
// agent. The agent can still send.
func rejecting(name, what string, reset func(*host)) scenario {
	return scenario{
		name: name, what: "a host rejects packets and new streams for 3 s; " + what, expected: "nobody fails",
		hosts: 8, have: onlyIPv4,
		run: func(t *testing.T, nw *network) string {
			nw.gather()
			h, mark := nw.hosts[3], nw.log.mark()
			h.filterIn(newStreams + " reject with tcp reset")
			h.filterIn("meta l4proto udp reject")
			over := time.After(3 * time.Second)
			reset(h)
			<-over
			h.pass()
			return nw.none(nw.watch(mark, 10*time.Second))
		},
	}
}

// rolling restarts all agents. Each survivor must report each kill `reports` times.
func rolling(name, tolerance string, reports int, expected string) scenario {
	return scenario{
		name: name, what: "each in turn is killed and is back after 2 s, with `-restart-tolerance " + tolerance + "`", expected: expected,
		hosts: 6, have: onlyIPv4,
		run: func(t *testing.T, nw *network) string {
			flags := func(h, join *host) []string { return append(h.addresses(join), "-restart-tolerance", tolerance) }
			nw.gatherWith(func(h *host) []string { return flags(h, nw.hosts[0]) })
			for _, h := range nw.hosts {
				mark := nw.log.mark()
				next := time.After(6 * time.Second) // wires declare two members dead in 10 s at most
				h.kill()
				time.Sleep(2 * time.Second)
				h.start(flags(h, nw.except(h)[0])...)
				nw.know(joinTime, nw.hosts, nw.everybody())
				nw.awaitWires(nw.hosts)
				<-next
				nw.none(nw.log.since(mark, "failed", nw.others(h)))
				for _, other := range nw.except(h) {
					if got := nw.log.since(mark, "failed", []string{h.name()}, nw.except(other)...); len(got) != reports {
						t.Errorf("%s about %s: %v, want %d reports", other.name(), h.name(), got, reports)
					}
				}
			}
			return fmt.Sprintf("%d reports of %d kills", len(nw.log.since(0, "failed", nil)), len(nw.hosts))
		},
	}
}

// crash kills agents. Wires must find them and report this cause. No other member may fail.
func (nw *network) crash(cause string, gone ...*host) string {
	nw.t.Helper()
	mark, began := nw.log.mark(), time.Now()
	for _, h := range gone {
		h.kill()
	}
	nw.lose(gone...)
	took := time.Since(began)
	if *mode == modeFull && took >= shortestSuspicion { // the quick form runs on busy machines
		nw.t.Errorf("all know after %v, which is no sooner than without wires", took)
	}
	for _, h := range gone {
		reports := nw.log.since(mark, "failed", []string{h.name()})
		certain := *mode == modeFull || cause == refused // on a busy machine, silence may last as long as a suspicion
		if certain && !slices.ContainsFunc(reports, func(e event) bool { return strings.HasPrefix(e.Text, cause) }) {
			nw.t.Errorf("no agent says %q: %v", cause, reports)
		}
	}
	nw.none(nw.log.since(mark, "failed", nw.others(gone...)))
	return fmt.Sprintf("known to all after %s; no other verdict", round(took))
}

// freeze stops an agent for a time. Nobody may fail.
func (nw *network) freeze(h *host, lasts time.Duration, meanwhile func()) string {
	nw.t.Helper()
	mark, over := nw.log.mark(), time.After(lasts)
	h.signal(syscall.SIGSTOP)
	meanwhile()
	<-over
	h.signal(syscall.SIGCONT)
	return nw.none(nw.watch(mark, 12*time.Second))
}

// awaitWires waits until each of these hosts has its four wires.
func (nw *network) awaitWires(hosts []*host) {
	nw.t.Helper()
	nw.awaitStreams(hosts, 4, "")
}

// awaitStreams waits until each of these hosts has n streams that match a filter of ss.
func (nw *network) awaitStreams(hosts []*host, n int, filter string) {
	nw.t.Helper()
	time.Sleep(wireTime) // older wires may lead to former neighbours
	deadline := time.Now().Add(joinTime)
	for _, h := range hosts {
		for len(h.streams(filter)) < n {
			if time.Now().After(deadline) {
				nw.t.Fatalf("%s has wires only to %v", h.name(), h.streams(""))
			}
			time.Sleep(200 * time.Millisecond)
		}
	}
}

// streams returns the other ends of the host's streams to other hosts. args are for ss.
func (h *host) streams(args string) (ends []string) {
	h.net.t.Helper()
	out, err := h.ns.run("ss -Htn state established not dst " + ip4(h.number) + " " + args)
	if err != nil {
		h.net.t.Fatal(err)
	}
	for line := range strings.Lines(out) {
		if columns := strings.Fields(line); len(columns) == 4 {
			ends = append(ends, columns[3])
		}
	}
	return ends
}

// segments returns how many TCP segments each stream of the host has sent and received.
func (h *host) segments() map[string]int {
	h.net.t.Helper()
	out, err := h.ns.run("ss -Htni --oneline state established")
	if err != nil {
		h.net.t.Fatal(err)
	}
	counts := map[string]int{}
	for line := range strings.Lines(out) {
		var sent, received int
		_, rest, _ := strings.Cut(line, " segs_out:")
		fmt.Sscanf(rest, "%d segs_in:%d", &sent, &received)
		counts[fmt.Sprint(strings.Fields(line)[2:4])] = sent + received
	}
	return counts
}

// reset aborts the streams that match a filter of ss. Both ends get an error.
func (h *host) reset(filter string) {
	h.net.t.Helper()
	if len(h.streams(filter)) == 0 {
		h.net.t.Fatalf("%s has no stream with %q", h.name(), filter)
	}
	if len(h.streams(filter+" --kill")) == 0 {
		h.net.t.Skip("ss --kill does not work here: the kernel needs CONFIG_INET_DIAG_DESTROY")
	}
}

// do calls f in the host's namespace; f must succeed.
func (h *host) do(f func() error) {
	h.net.t.Helper()
	if err := h.ns.do(f); err != nil {
		h.net.t.Fatal(err)
	}
}

// dialAgent opens a stream from the host to its own agent.
func (h *host) dialAgent(timeout time.Duration) (conn net.Conn, err error) {
	err = h.ns.do(func() (err error) {
		conn, err = net.DialTimeout("tcp", ip4(h.number)+":7946", timeout)
		return err
	})
	return conn, err
}

// fillAcceptQueue opens streams to a stopped agent until the kernel no longer answers.
func (h *host) fillAcceptQueue() {
	h.net.t.Helper()
	for range 100 {
		conn, err := h.dialAgent(200 * time.Millisecond)
		if os.IsTimeout(err) {
			return
		} else if err != nil {
			h.net.t.Fatal(err)
		}
		h.net.t.Cleanup(func() { conn.Close() })
	}
	h.net.t.Fatal("the accept queue does not fill")
}
