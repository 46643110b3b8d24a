package nodetest_test

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/stacktrace"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/test/plantfault"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
)

// leavesOnRequest records events, and leaves from within the callback for the member "last".
type leavesOnRequest struct {
	list   *memberlist.Memberlist
	events chan string
}

func (d *leavesOnRequest) NotifyUpdate(*memberlist.Node)  {}
func (d *leavesOnRequest) NotifyLeave(n *memberlist.Node) { d.events <- "leave " + n.Name }

func (d *leavesOnRequest) NotifyJoin(n *memberlist.Node) {
	d.events <- "join " + n.Name
	if n.Name == "last" {
		d.events <- fmt.Sprint("left: ", d.list.Leave(time.Minute))
	}
}

// The test runs itself again, in a build whose stack traces have another text.
func TestNodeWorksIfGoChangesItsStackTraces(t *testing.T) {
	testkit.Long(t)
	if os.Getenv(plantfault.Variable) != "" {
		synctest.Test(t, joinAndLeaveWithoutStackTraces)
		return
	}
	program := plantfault.Build(t, "../../..", []plantfault.Edit{{
		Fault: "capitals",
		File:  "internal/stacktrace/goroutine.go",
		Old:   "return buf[:runtime.Stack(buf, all)]",
		New:   "buf = buf[:runtime.Stack(buf, all)]; if isPlanted { buf = bytes.ToUpper(buf) }; return buf",
	}})
	cmd := exec.CommandContext(t.Context(), program, "-test.v", "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), plantfault.Variable+"=capitals")
	out, err := cmd.CombinedOutput()
	if err != nil || !bytes.Contains(out, []byte("--- PASS")) {
		t.Errorf("%v\n%s", err, out)
	}
}

func joinAndLeaveWithoutStackTraces(t *testing.T) {
	if stacktrace.Current() != 0 || stacktrace.OwnBubble() != "" {
		t.Fatal("the stack traces are still understood")
	}
	network := memberlisttest.New(memberlisttest.Options{})
	defer network.Close()
	start := func(name string, events memberlist.EventDelegate) *memberlist.Memberlist {
		conf := memberlist.DefaultLANConfig()
		conf.Name = name
		conf.Transport = network.Transport(name)
		conf.Events = events
		conf.LogOutput = io.Discard
		return nodetest.Start(t, conf)
	}
	d := &leavesOnRequest{events: make(chan string, 10)}
	d.list = start("a", d)
	b, last := start("b", nil), start("last", nil)
	if _, err := d.list.Join([]string{"b"}); err != nil || len(d.list.Members()) != 2 {
		t.Fatal(err, d.list.Members())
	}
	if err := b.Leave(time.Minute); err != nil {
		t.Fatal(err)
	}
	if _, err := last.Join([]string{"a"}); err != nil {
		t.Fatal(err)
	}
	time.Sleep(2 * time.Minute)
	var got []string
	for len(d.events) > 0 {
		got = append(got, <-d.events)
	}
	want := []string{"join a", "join b", "leave b", "join last", "left: <nil>", "leave a"}
	if !slices.Equal(got, want) || last.NumMembers() != 1 {
		t.Errorf("events %q, want %q; the last member lists %v", got, want, last.Members())
	}
}
