//go:build unix

package serfagent

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/test/internal/program"
)

// These tests run the examples of Serf's manual on the link. The scripts are ours. The command lines are the manual's,
// with a name and free addresses for each agent.

// machine is a host of an example: a folder, and an agent that runs in it.
type machine struct {
	caller
	folder, address string
	agent           *program.Process
}

// startMachine writes the scripts, and runs "serf agent" with these further arguments.
func startMachine(t *testing.T, name string, scripts map[string]string, args ...string) *machine {
	t.Helper()
	free := func() string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(testkit.FreePort(t))) }
	link, err := verbsLink()
	must(t, err)
	h := &machine{caller: caller{t: t, command: link, rpc: free()}, folder: t.TempDir(), address: free()}
	for file, text := range scripts {
		// A shell writes the script. If this process did, a child that another test starts could hold it open, and it would not run.
		write := exec.Command("sh", "-c", `cat >"$0" && chmod +x "$0"`, filepath.Join(h.folder, file))
		write.Stdin = strings.NewReader("#!/bin/sh\n" + text + "\n")
		must(t, write.Run())
	}
	cmd := h.process(append([]string{"agent", "-node=" + name, "-bind=" + h.address, "-rpc-addr=" + h.rpc}, args...)...)
	cmd.Env = append(cmd.Env, "XDG_RUNTIME_DIR="+h.folder)
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = h.folder, t.Output(), t.Output(), patience
	h.agent = program.Start(t, cmd)
	h.awaitOutput("members -name "+name, name+"  "+h.address+"  alive")
	return h
}

func (h *machine) awaitOutput(line, want string) {
	h.t.Helper()
	testkit.Await(h.t, "serf "+line+" to print "+want, 100*time.Millisecond, patience, func() (any, bool) {
		got := h.outcome(line)
		return got, strings.Contains(got, want)
	})
}

// awaitLines waits until a file of the host has exactly these lines, in any order.
func (h *machine) awaitLines(file string, want ...string) {
	h.t.Helper()
	testkit.Await(h.t, file+" to have "+strings.Join(want, ", "), 50*time.Millisecond, patience, func() (any, bool) {
		data, _ := os.ReadFile(filepath.Join(h.folder, file))
		return string(data), slices.Equal(slices.Sorted(strings.SplitSeq(strings.TrimSpace(string(data)), "\n")), slices.Sorted(slices.Values(want)))
	})
}

const joinedOne = "Successfully joined cluster by contacting 1 nodes.\n"

func TestManualLoadBalancer(t *testing.T) {
	t.Parallel()
	scripts := map[string]string{
		"serf_member_join.sh": `[ "$SERF_TAG_ROLE" = lb ] || exit 0
awk '$3 == "web" { print "server", $1, $2 }' >>balancer.cfg`,
		"serf_member_left.sh": `[ "$SERF_TAG_ROLE" = lb ] || exit 0
while read -r name rest; do grep -v "^server $name " balancer.cfg >new.cfg; mv new.cfg balancer.cfg; done`,
	}
	start := func(name, role string) *machine {
		return startMachine(t, name, scripts, "-event-handler", "member-join=./serf_member_join.sh",
			"-event-handler", "member-leave,member-failed=./serf_member_left.sh", "-event-handler", "query:load=uptime", "-tag", "role="+role)
	}
	lb, leaves, crashes := start("lb", "lb"), start("web1", "web"), start("web2", "web")
	leaves.expect("join "+lb.address, joinedOne)
	crashes.expect("join "+lb.address, joinedOne)
	lb.awaitLines("balancer.cfg", "server web1 127.0.0.1", "server web2 127.0.0.1")
	leaves.agent.Signal(os.Interrupt)
	lb.awaitLines("balancer.cfg", "server web2 127.0.0.1")
	crashes.agent.Signal(os.Kill)
	lb.awaitLines("balancer.cfg", "")
	lb.expect("members -status=failed -name=web2", "web2  "+crashes.address+"  failed  role=web\n")
}

// The handler calls the command itself, to announce what it has deployed.
func TestManualDeploymentByEvent(t *testing.T) {
	t.Parallel()
	scripts := map[string]string{"deploy.sh": `read -r commit
echo "$SERF_EVENT $SERF_USER_EVENT $commit on $SERF_SELF_NAME" >>deployed
serf tags -set "commit=$commit"`}
	one := startMachine(t, "agent-one", scripts, "-log-level=debug", "-event-handler=user:deploy=./deploy.sh")
	two := startMachine(t, "agent-two", scripts, "-event-handler", "user:deploy=./deploy.sh")
	one.expect("join "+two.address, joinedOne)
	one.expect("event hello-there", "Event 'hello-there' dispatched! Coalescing enabled: true\n")
	one.expect("event deploy 1234567890", "Event 'deploy' dispatched! Coalescing enabled: true\n")
	for name, h := range map[string]*machine{"agent-one": one, "agent-two": two} {
		h.awaitLines("deployed", "user deploy 1234567890 on "+name)
		one.awaitOutput("members -tag commit=1234567890", name)
	}
}

func TestManualQueryWithAHandler(t *testing.T) {
	t.Parallel()
	one := startMachine(t, "agent-one", nil)
	two := startMachine(t, "agent-two", map[string]string{"greet.sh": `echo "$SERF_QUERY_NAME: hello, $(cat)"`, "uptime": "echo up 3 days"},
		"-join="+one.address, "-event-handler", "query:load=./uptime", "-event-handler", "query:my-name-is=./greet.sh")
	one.awaitOutput("members", two.address)
	timeout := "-timeout=" + patience.String() // the default is too short for a busy machine
	one.watch("query", timeout, "load")("Response from 'agent-two': up 3 days")
	one.watch("query", timeout, "my-name-is", "Ada")("Response from 'agent-two': my-name-is: hello, Ada")
}

func TestManualInfoAndMonitor(t *testing.T) {
	t.Parallel()
	h := startMachine(t, "agent-one", nil, "-event-handler", "true", "-event-handler", "member-join,user:deploy=echo hi")
	h.awaitOutput("info", "event_handlers:\n\t*: = true\n\tmember-join: = echo hi\n\tuser:deploy = echo hi\nruntime:")
	until := h.watch("monitor")
	until("[INFO] serf: EventMemberJoin: agent-one") // from before the monitor
	h.expect("event -coalesce=false deploy", "Event 'deploy' dispatched! Coalescing enabled: false\n")
	until(`Name: "deploy"`)
}
