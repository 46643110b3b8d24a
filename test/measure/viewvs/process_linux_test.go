package viewvs

import (
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/test/internal/program"
)

const (
	candidates = 8
	lease      = 3 * time.Second
)

// The test binary is also the program of the candidates.
func TestMain(m *testing.M) {
	flag.Parse()
	switch flag.Arg(0) {
	case "view":
		log.Fatal(runViewCandidate(flag.Arg(1), flag.Arg(2), flag.Arg(3), flag.Args()[4:]))
	case "etcd":
		log.Fatal(runEtcdCandidate(flag.Arg(1)))
	}
	m.Run()
}

// now reads the monotonic clock that all processes share.
func now() time.Duration {
	var ts unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &ts); err != nil {
		panic(err)
	}
	return time.Duration(ts.Nano())
}

// event is a line that a candidate has printed with say.
type event struct {
	at   time.Duration
	text string
}

func say(kind string, text any) { fmt.Printf("%s %d %v\n", kind, now(), text) }

type process struct {
	*program.Process
	t *testing.T
}

// start runs a program until Kill or the end of the test.
func start(t *testing.T, args ...string) *process {
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Env = []string{} // no GOGC, no proxy, no setting of etcd
	p := program.Start(t, cmd)
	t.Cleanup(func() {
		if t.Failed() && cmd.ProcessState == nil {
			text := p.Output() + p.Log()
			t.Logf("%v said:\n%s", args[1:], text[max(0, len(text)-1500):])
		}
	})
	return &process{p, t}
}

func (p *process) restart() {
	p.Kill()
	*p = *start(p.t, p.Cmd.Args...)
}

func (p *process) events(kind string) (all []event) {
	for line := range strings.Lines(p.Output()) {
		if rest, ok := strings.CutPrefix(line, kind+" "); ok {
			stamp, text, _ := strings.Cut(strings.TrimSpace(rest), " ")
			at, err := strconv.ParseInt(stamp, 10, 64)
			must(p.t, err)
			all = append(all, event{time.Duration(at), text})
		}
	}
	return all
}

// last returns the zero event if there is none of this kind.
func (p *process) last(kind string) event {
	if all := p.events(kind); len(all) > 0 {
		return all[len(all)-1]
	}
	return event{}
}

func (p *process) await(kind string) string {
	await(p.t, kind, func() bool { return p.last(kind).at > 0 })
	return p.last(kind).text
}

// leaderAfter waits until a candidate has begun to lead after since. It returns the newest leader.
func leaderAfter(t *testing.T, among []*process, since time.Duration) (leader *process, began time.Duration) {
	await(t, "a leader", func() bool {
		for _, p := range among {
			if at := p.last("leads").at; at > max(since, began) {
				leader, began = p, at
			}
		}
		return leader != nil
	})
	return leader, began
}

// isolate gives the test's goroutine, and the processes that it starts, a network of their own.
func isolate(t *testing.T) {
	runtime.LockOSThread() // and never unlocked: the thread ends with the test
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		t.Fatalf(`a network namespace needs root or "unshare -r": %v`, err)
	}
	must(t, exec.Command("ip", "link", "set", "lo", "up").Run())
}

// traffic returns what has passed the loopback interface since isolate, with headers.
func traffic(t *testing.T) (bytes, packets float64) {
	devices, err := os.ReadFile("/proc/thread-self/net/dev")
	must(t, err)
	_, counters, _ := strings.Cut(string(devices), " lo:")
	_, err = fmt.Sscan(counters, &bytes, &packets)
	must(t, err)
	return bytes, packets
}

// await may look seldom, because events carry their own times.
func await(t *testing.T, what string, done func() bool) {
	t.Helper()
	testkit.Await(t, what, 100*time.Millisecond, 90*time.Second, func() (any, bool) { return nil, done() })
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
