//go:build unix

package main

import (
	"encoding/hex"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/script"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

var operationsPage, _ = filepath.Abs("../../docs/operations.md")

// shell runs lines in sh, and keeps a transcript for docs/operations.md.
type shell struct {
	t          *testing.T
	transcript strings.Builder
}

func (s *shell) do(line string) {
	s.t.Helper()
	out, err := exec.Command("sh", "-ec", line).CombinedOutput()
	if err != nil {
		s.t.Fatalf("%s: %v\n%s", line, err, out)
	}
	fmt.Fprintf(&s.transcript, "$ %s\n%s", line, out)
}

// await repeats line until its output contains want exactly n times, because signals and gossip take time.
func (s *shell) await(line string, n int, want string) (out []byte) {
	s.t.Helper()
	testkit.Await(s.t, line, 50*time.Millisecond, 2*patience, func() (any, bool) {
		var err error
		out, err = exec.Command("sh", "-ec", line).CombinedOutput()
		return string(out), err == nil && strings.Count(string(out), want) == n
	})
	return out
}

// show calls await, and adds the line and its last output to the transcript.
func (s *shell) show(line string, n int, want string) {
	s.t.Helper()
	fmt.Fprintf(&s.transcript, "$ %s\n%s", line, s.await(line, n, want))
}

func (s *shell) section(name string) {
	s.t.Helper()
	script.Section(s.t, operationsPage, name, "```console\n"+s.transcript.String()+"```\n")
	s.transcript.Reset()
}

func TestRotationAndMigrationOfProcesses(t *testing.T) {
	testkit.Heavy(t)
	t.Chdir(t.TempDir())
	t.Setenv("PATH", filepath.Dir(command)+":"+os.Getenv("PATH"))
	chosen := captures(t, `export MEMBERLIST_AGENT=(\w+)`, shipped(t, "docs/operations.md"))[0]
	t.Setenv("MEMBERLIST_AGENT", chosen)
	os.WriteFile("old.key", []byte(testKeys[0]+"\n"), 0o600)
	os.WriteFile("new.key", []byte(testKeys[1]+"\n"), 0o600)
	os.WriteFile("agent.json", []byte("{}"), 0o600)
	var agents []*process
	for _, name := range []string{"a", "b", "c"} {
		os.WriteFile(name+".keys", []byte(testKeys[0]+"\n"), 0o600)
		flags := []string{"-profile=lan", "-key-file", name + ".keys", "-config=agent.json"}
		for _, other := range agents {
			flags = append(flags, "-join", other.addr)
		}
		agents = append(agents, launchMember(t, name, flags...))
		t.Setenv(name, strconv.Itoa(agents[len(agents)-1].cmd.Process.Pid))
	}
	const next, each = "memberlist keys | grep next:", "for m in a b c; do memberlist keys -agent $m; done"
	s := &shell{t: t}
	s.await(each, 3, "8659c6c6  3 of 3     3 of 3")

	s.do("cat new.key >> a.keys; kill -HUP $a")
	s.show(next, 1, "install 83eea98a on b, c:")
	s.do("cat new.key >> b.keys; cat new.key >> c.keys; kill -HUP $b $c")
	s.show(next, 1, "use 83eea98a on a, b, c:")
	s.do("for m in a b c; do cat new.key old.key > $m.keys; done; kill -HUP $a $b $c")
	s.await(each, 3, "83eea98a  3 of 3     3 of 3")
	s.show(next, 1, "remove 8659c6c6 everywhere")
	s.do("for m in a b c; do cat new.key > $m.keys; done; kill -HUP $a $b $c")
	s.await(each, 0, "8659c6c6")
	s.show(next, 1, "no rotation is under way")
	s.section("rotation by file")

	const seal, eachSeal = "memberlist keys | grep seal:", each + " | grep seal:"
	s.do(`echo '{"seal": "preferred"}' > agent.json; kill -HUP $a $b`)
	s.await(seal, 1, "seal: preferred here. Before -seal required, set -seal preferred on c. hashicorp/memberlist cannot do that.\n")
	s.do("kill -HUP $c")
	s.await(eachSeal, 3, "seal: preferred here. All members are ready for -seal required.\n")
	s.do(`echo '{"seal": "required"}' > agent.json; kill -HUP $a $b $c`)
	s.await(eachSeal, 3, "seal: required here. This agent refuses replayed packets. Each other member needs -seal required too.\n")
	s.await(each, 3, "83eea98a  3 of 3     3 of 3")

	s.do(`echo '{"seal": "preferred"}' > agent.json; kill -HUP $a $b $c`)
	s.await(eachSeal, 3, "preferred here. All members")
	s.do(`echo '{"seal": "compatible"}' > agent.json; kill -HUP $a $b $c`)
	s.await(eachSeal, 3, "compatible here. Replay protection is off")

	for _, p := range agents {
		p.signal(syscall.SIGTERM)
		if status, kinds := p.exit(); status != exitOK || strings.Contains(strings.Join(kinds, " "), "failed") {
			t.Errorf("%s exited with status %d after %q", p.name, status, kinds)
		}
		for _, key := range testKeys {
			secret, _ := hex.DecodeString(key)
			testkit.HidesKeys(t, p.stderr.String(), secret)
		}
	}
}
