package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/agent"
	"github.com/swimguard/memberlist/internal/test/script"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
)

// testKeys have the ids that docs/operations.md shows.
var testKeys = []string{strings.Repeat("0a", 32), strings.Repeat("0b", 32)}

// A cluster runs agents on an in-memory network in virtual time. The subcommands reach the agent
// NAME at http://NAME.
type cluster struct {
	*memberlisttest.Network
	t          *testing.T
	listeners  map[string]*testkit.Pipes
	transcript strings.Builder
}

func newCluster(t *testing.T, latency time.Duration) *cluster {
	c := &cluster{t: t, listeners: map[string]*testkit.Pipes{}}
	c.Network = memberlisttest.New(memberlisttest.Options{Faults: memberlisttest.Faults{Latency: latency}})
	t.Cleanup(c.Close)
	return c
}

func (c *cluster) link(a, b string, latency time.Duration) {
	c.SetLink(a, b, memberlisttest.Faults{Latency: latency})
	c.SetLink(b, a, memberlisttest.Faults{Latency: latency})
}

// withCluster runs test when a1, a2, b1, b2, c1 and c2 have run for three minutes. A round trip takes
// 0.2 ms inside of a zone, and 2 ms between zones. Files are made in a temporary directory.
func withCluster(t *testing.T, test func(t *testing.T, c *cluster)) {
	t.Chdir(t.TempDir())
	t.Setenv("MEMBERLIST_AGENT", "http://a1")
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, time.Millisecond)
		for _, zone := range []string{"a", "b", "c"} {
			c.start(zone+"1", "-tag=zone="+zone, "-join=10.0.0.1")
			c.start(zone+"2", "-tag=zone="+zone, "-join=10.0.0.1")
			c.link(zone+"1", zone+"2", 100*time.Microsecond)
		}
		time.Sleep(3 * time.Minute)
		test(t, c)
	})
}

// withEmptyCluster is like withCluster, but starts no agent. The first one gets 10.0.0.1.
func withEmptyCluster(t *testing.T, test func(c *cluster)) {
	t.Chdir(t.TempDir())
	t.Setenv("MEMBERLIST_AGENT", "http://a")
	synctest.Test(t, func(t *testing.T) { test(newCluster(t, 20*time.Millisecond)) })
}

// start starts an agent with the key file NAME.keys. It writes that file only if the file is missing.
func (c *cluster) start(name string, flags ...string) {
	keys := name + ".keys"
	if _, err := os.Stat(keys); err != nil {
		os.WriteFile(keys, []byte(testKeys[0]), 0o600)
	}
	c.startWithoutKeys(name, append([]string{"-key-file", keys}, flags...)...)
}

func (c *cluster) startWithoutKeys(name string, flags ...string) {
	o, err := agent.Load(append([]string{"-name", name, "-socket=off"}, flags...), func(string) (string, bool) { return "", false })
	if err != nil {
		c.t.Fatal(err)
	}
	o.Config.Transport = c.Transport(name)
	o.Config.RetransmitMult *= 3 // so that no member misses a query by chance
	stop, listener := make(chan os.Signal, 1), testkit.NewPipes()
	a, err := agent.Start(o, agent.Process{Out: io.Discard, Err: io.Discard, Stop: stop})
	if err != nil {
		c.t.Fatal(err)
	}
	c.listeners[name] = listener
	server := &http.Server{Handler: a.Handler()}
	var running sync.WaitGroup
	running.Go(func() { server.Serve(listener) })
	running.Go(func() { a.Wait() })
	context.AfterFunc(c.t.Context(), func() { stop <- os.Interrupt })
	c.t.Cleanup(func() {
		server.Close()
		running.Wait()
	})
}

// exec runs a command line, which may end with "< FILE". An agent that was never started accepts and stays silent.
func (c *cluster) exec(line string) (output string, status int) {
	line, file, _ := strings.Cut(line, " < ")
	in, _ := os.ReadFile(file)
	var out strings.Builder
	transport := &http.Transport{DialContext: func(ctx context.Context, network, host string) (net.Conn, error) {
		if l := c.listeners[strings.TrimSuffix(host, ":80")]; l != nil {
			return l.Dial(ctx, network, host)
		}
		silent, _ := net.Pipe()
		return silent, nil
	}}
	status = run(strings.Fields(line), streams{in: bytes.NewReader(in), out: &out, err: &out, transport: transport})
	return out.String(), status
}

// check runs a command line, and compares its exit status and parts of its output.
func (c *cluster) check(line string, want int, parts ...string) string {
	c.t.Helper()
	out, status := c.exec(line)
	if status != want || slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(out, part) }) {
		c.t.Errorf("memberlist %s: status %d, want %d and %q in:\n%s", line, status, want, parts, out)
	}
	return out
}

// checkWhole runs a command line, and compares its whole output with these lines.
func (c *cluster) checkWhole(line string, want int, lines ...string) {
	c.t.Helper()
	if out := c.check(line, want); out != strings.Join(lines, "\n")+"\n" {
		c.t.Errorf("memberlist %s prints %q, want the lines %q", line, out, lines)
	}
}

// show calls check, and adds the command line and its output to the transcript.
func (c *cluster) show(line string, want int, parts ...string) {
	c.t.Helper()
	fmt.Fprintf(&c.transcript, "$ memberlist %s\n%s", line, c.check(line, want, parts...))
	if want != exitOK {
		fmt.Fprintf(&c.transcript, "$ echo $?\n%d\n", want)
	}
}

var manual, _ = filepath.Abs("../../docs")

var furtherTranscripts, _ = filepath.Abs("testdata/transcripts.md")

// pageOf returns the page that has the transcript with this name.
func pageOf(section string) string {
	switch section {
	case "help", "members", "rtt", "map with a fault", "watch", "info", "view", "event and query":
		return filepath.Join(manual, "command.md")
	case "explain":
		return filepath.Join(manual, "troubleshooting.md")
	case "configuration":
		return filepath.Join(manual, "agent.md")
	case "faster", "pause":
		return filepath.Join(manual, "tuning.md")
	}
	return furtherTranscripts
}

// section compares the transcript with a section of the manual, and then empties the transcript. It
// ignores the time of day and the width of columns. It also ignores the text that matches a pattern in "random",
// because that text depends on the random order of probes.
func (c *cluster) section(name string, random ...string) {
	c.t.Helper()
	ignored := regexp.MustCompile(strings.Join(append(random, `(\d+-\d+-\d+T)?\d\d:\d\d:[\d.:+Z-]+`), "|"))
	script.SectionLike(c.t, pageOf(name), name, "```console\n"+c.transcript.String()+"```\n", func(text string) string {
		return strings.Join(strings.Fields(ignored.ReplaceAllString(text, "")), " ")
	})
	c.transcript.Reset()
}

// isolate cuts a member off, as a pulled cable does.
func (c *cluster) isolate(name string) {
	for other := range c.listeners {
		c.Cut(name, other)
		c.Cut(other, name)
	}
}
