package viewvs

import (
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swimguard/memberlist/internal/test/testkit"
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

// process writes to a file, so it never waits for the test.
type process struct {
	t      *testing.T
	cmd    *exec.Cmd
	output string
}

// start runs a program until kill or the end of the test.
func start(t *testing.T, args ...string) *process {
	out, err := os.Create(filepath.Join(t.TempDir(), "output"))
	must(t, err)
	defer out.Close()
	p := &process{t, exec.Command(args[0], args[1:]...), out.Name()}
	p.cmd.Stdout, p.cmd.Stderr = out, out
	p.cmd.Env = []string{}                                               // no GOGC, no proxy, no setting of etcd
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} // a test that times out runs no Cleanup
	must(t, p.cmd.Start())
	t.Cleanup(func() {
		if t.Failed() && p.cmd.ProcessState == nil {
			text := read(t, p.output)
			t.Logf("%v said:\n%s", args[1:], text[max(0, len(text)-1500):])
		}
		p.kill()
	})
	return p
}

func (p *process) signal(s syscall.Signal) { must(p.t, p.cmd.Process.Signal(s)) }

func (p *process) kill() {
	p.cmd.Process.Kill()
	p.cmd.Wait()
}

func (p *process) restart() {
	p.kill()
	*p = *start(p.t, p.cmd.Args...)
}

func (p *process) events(kind string) (all []event) {
	for line := range strings.Lines(read(p.t, p.output)) {
		if rest, ok := strings.CutPrefix(line, kind+" "); ok && strings.HasSuffix(line, "\n") {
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

var ownMemory = regexp.MustCompile(`RssAnon:\s*(\d+) kB`)

// megabytes returns the memory that the process shares with no other. It fails if the process has ended.
func (p *process) megabytes() float64 {
	found := ownMemory.FindStringSubmatch(read(p.t, fmt.Sprintf("/proc/%d/status", p.cmd.Process.Pid)))
	if found == nil {
		p.t.Fatalf("%v has ended", p.cmd.Args)
	}
	kibibytes, _ := strconv.Atoi(found[1])
	return float64(kibibytes) * 1024 / 1e6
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
	_, counters, _ := strings.Cut(read(t, "/proc/thread-self/net/dev"), " lo:")
	_, err := fmt.Sscan(counters, &bytes, &packets)
	must(t, err)
	return bytes, packets
}

// await may look seldom, because events carry their own times.
func await(t *testing.T, what string, done func() bool) {
	t.Helper()
	testkit.Await(t, what, 100*time.Millisecond, 90*time.Second, func() (any, bool) { return nil, done() })
}

func read(t *testing.T, path string) string {
	b, err := os.ReadFile(path)
	must(t, err)
	return string(b)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
