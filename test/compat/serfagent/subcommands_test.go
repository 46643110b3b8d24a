package serfagent

import (
	"bufio"
	"context"
	"encoding/base64"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/swimguard/memberlist/test/internal/program"
)

// verbsLink is a link with the name serf to our command, beside it.
var verbsLink = sync.OnceValues(func() (string, error) {
	command := program.Agent()
	link := filepath.Join(filepath.Dir(command), "serf"+filepath.Ext(command))
	return link, os.Link(command, link)
})

// caller runs subcommands with one command, whose variables name one agent.
type caller struct {
	t            *testing.T
	command, rpc string
	key          string // for RPC
}

// bothCallers returns Serf's command and our link.
func bothCallers(t *testing.T, rpc string) (theirs, ours caller) {
	link, err := verbsLink()
	must(t, err)
	return caller{t, program.Build(program.Serf), rpc, rpcKey}, caller{t, link, rpc, rpcKey}
}

func (c caller) process(words ...string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(context.Background(), 2*patience)
	c.t.Cleanup(cancel)
	p := exec.CommandContext(ctx, c.command, words...)
	p.Env = append(os.Environ(), "SERF_RPC_ADDR="+c.rpc, "SERF_RPC_AUTH="+c.key, "PATH="+filepath.Dir(c.command)+string(os.PathListSeparator)+os.Getenv("PATH"))
	return p
}

var (
	helpText = regexp.MustCompile(`(?ms)^(Usage: [^\n]*).*`) // only its first line is Serf's
	changing = regexp.MustCompile(`0\.1\d\.\d(-dev)?|\d+\.\d+ ms|(goroutines|_queue|_time|_score|_backlog)"?( =|:) "?\d+`)
)

// outcome runs a command line, and describes what a script sees.
func (c caller) outcome(line string) string {
	var out, errOut strings.Builder
	p := c.process(strings.Fields(line)...)
	p.Stdout, p.Stderr = &out, &errOut
	if err := p.Run(); p.ProcessState == nil {
		c.t.Fatal(err)
	}
	steady := func(text string) string {
		return changing.ReplaceAllString(helpText.ReplaceAllString(text, "$1"), "#")
	}
	return fmt.Sprintf("status %d\nout:\n%s\nerr:\n%s", p.ProcessState.ExitCode(), steady(out.String()), steady(errOut.String()))
}

// expect runs a command line that must succeed and print want.
func (c caller) expect(line, want string) {
	c.t.Helper()
	if got := c.outcome(line); got != "status 0\nout:\n"+want+"\nerr:\n" {
		c.t.Errorf("serf %s: want %q, got %s", line, want, got)
	}
}

// watch starts a subcommand that runs for long. The returned function reads its output up to a line
// that contains a text.
func (c caller) watch(words ...string) (until func(text string)) {
	p := c.process(words...)
	out, err := p.StdoutPipe()
	must(c.t, err)
	program.Start(c.t, p)
	lines := bufio.NewScanner(out)
	return func(text string) {
		c.t.Helper()
		for lines.Scan() {
			if strings.Contains(lines.Text(), text) {
				return
			}
		}
		c.t.Fatalf("serf %q has ended without %q", words, text)
	}
}

// sameOutcome gives each line to both commands.
func sameOutcome(t *testing.T, rpc string, lines ...string) {
	t.Helper()
	theirs, ours := bothCallers(t, rpc)
	for _, line := range lines {
		if got, want := ours.outcome(line), theirs.outcome(line); got != want {
			t.Errorf("serf %s\nours: %s\nSerf: %s", line, got, want)
		}
	}
}

func TestSubcommandsWithoutAnAgent(t *testing.T) {
	t.Parallel()
	const nowhere = "no-port" // fails before anything is dialed
	sameOutcome(t, nowhere, "", "-h", "--help", "help", "-x", "-version", "-- members", "nonsense -h", "-h members", "event a -help", "members --h",
		"version", "version x", "-v", "members --version", "event -- -h", "keygen -h",
		"event", "event a b c", "event -coalesce=maybe a", "query", "query a b c", "query -timeout 5 a", "query -relay-factor 256 a", "query -tag x a",
		"force-leave", "force-leave a b", "join", "keys", "keys -install=", "keys -list -use x", "keys -install x -remove y", "tags",
		"members -name", "members -tag =x", "members -role web", "members -rpc-addr=")
	for _, line := range []string{"event a", "force-leave a", "info", "join a", "keys -list", "leave", "members", "monitor", "query a", "reachability", "rtt a", "tags -set a=b"} {
		verb, _, _ := strings.Cut(line, " ")
		sameOutcome(t, nowhere, line, verb+" -h", verb+" -unknown")
	}
	theirs, ours := bothCallers(t, nowhere)
	listed := func(c caller, pattern string, words ...string) (names []string) {
		out, _ := c.process(words...).CombinedOutput()
		for _, match := range regexp.MustCompile(pattern).FindAllSubmatch(out, -1) {
			names = append(names, string(match[1]))
		}
		return slices.Sorted(slices.Values(names))
	}
	const aVerb, aFlag = `(?m)^    ([a-z-]+) `, `(?m)^  (-[a-z-]+)`
	verbs := listed(theirs, aVerb)
	if got := listed(ours, aVerb); len(verbs) == 0 || !slices.Equal(got, verbs) {
		t.Errorf("our verbs are %q, Serf's %q", got, verbs)
	}
	for _, verb := range verbs {
		if got, want := listed(ours, aFlag, verb, "-h"), listed(theirs, aFlag, verb, "-h"); verb != "agent" && !slices.Equal(got, want) {
			t.Errorf("%s: our flags are %q, Serf's %q", verb, got, want)
		}
	}
	out, err := ours.process("keygen").Output()
	if key, _ := base64.StdEncoding.DecodeString(string(out)); err != nil || len(key) != 32 {
		t.Errorf("keygen: %q, %v", out, err)
	}
}

// TestSubcommandsWithEitherAgent gives each line to both commands, so a line must have the same
// outcome when it is repeated. Serf's command orders members, tags, keys and answers by chance, so
// no line prints more than one.
func TestSubcommandsWithEitherAgent(t *testing.T) {
	t.Parallel()
	const oldKey, newKey = "AAAAAAAAAAAAAAAAAAAAAA==", "BBBBBBBBBBBBBBBBBBBBBA=="
	for name, ourAgent := range map[string]bool{"serf": false, "ours": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			keys := filepath.Join(t.TempDir(), "keys")
			must(t, os.WriteFile(keys, []byte(`["`+oldKey+`"]`), 0o600))
			// With the profile wan, the commands for keys wait longest for the agent's answer.
			a := startEither(t, ourAgent, "a", map[string]any{"keyring_file": keys, "profile": "wan", "broadcast_timeout": "1m", "role": "web", "event_handlers": []string{"query:echo=cat"}})
			for _, line := range []string{"event a", "force-leave a", "info", "join a", "keys -list", "keys -use x", "leave", "members", "monitor", "query a", "reachability", "rtt a", "tags -set a=b"} {
				sameOutcome(t, a.rpc, strings.Replace(line+" ", " ", " -rpc-auth= ", 1))
			}
			sameOutcome(t, a.rpc,
				"members", "members -detailed", "members -format=json", "members -format=xml", "members -name=x", "members -name=x -format json",
				"members -status=alive|left -tag role=web|db", "members -status=ali", "members -role=web -tag role=db", "members -tag zone=",
				"info", "info -format=json", "info -format=xml", "rtt", "rtt a", "rtt a a", "rtt a x", "rtt a b c",
				"event deploy", "event -coalesce=false deploy v1", "event deploy -coalesce=false", "event big "+strings.Repeat("x", 600),
				"query -timeout=500ms -node=x load", "query -timeout=500ms -tag role=db -no-ack load", "query -timeout=500ms -node=x -format=json -relay-factor=1 load",
				"query -format=xml load", "query _serf_x", "query big "+strings.Repeat("x", 2000), "monitor -log-level=loud",
				"tags -set zone=a=b -delete role", "tags -set x", "tags -set big="+strings.Repeat("x", 600), "members -tag zone=a=b",
				"keys -list", "keys -install x", "keys -install AAAA", "keys -use "+newKey, "keys -install "+newKey, "keys -use "+newKey, "keys -remove "+newKey,
				"keys -remove "+oldKey, "keys -list", "force-leave x", "force-leave -prune x")

			_, ours := bothCallers(t, a.rpc)
			if got := ours.outcome("members -rpc-auth=wrong"); !strings.HasPrefix(got, "status 1\nout:\nError connecting to Serf agent: Invalid authentication token\n") {
				t.Errorf("with a wrong key: %s", got)
			}
			ours.watch("query", "-timeout", patience.String(), "-node", "a", "echo", "hello")("Response from 'a': hello")
			b := startEither(t, false, "b", map[string]any{"encrypt_key": newKey, "profile": "lan"})
			ours.expect("join "+b.address, "Successfully joined cluster by contacting 1 nodes.\n")
			ours.expect("members -name b", "b  "+b.address+"  alive\n")
			sameOutcome(t, a.rpc, "join -replay "+b.address, "join 127.0.0.1:x")
			ours.expect("leave", "Graceful leave complete\n")
			receive(t, a.ended)
		})
	}
}

// Serf's agent would change the keys, and be locked out after a restart.
func TestKeysRefusesAChangeThatIsNotSaved(t *testing.T) {
	t.Parallel()
	a := startEither(t, true, "a", map[string]any{"encrypt_key": "AAAAAAAAAAAAAAAAAAAAAA==", "profile": "wan"})
	theirs, ours := bothCallers(t, a.rpc)
	for _, c := range []caller{theirs, ours} {
		got := c.outcome("keys -install BBBBBBBBBBBBBBBBBBBBBA==")
		if !strings.HasPrefix(got, "status 1\n") || !strings.Contains(got, "no -key-file") {
			t.Errorf("%s: got %s, want status 1 and the missing -key-file", c.command, got)
		}
	}
}
