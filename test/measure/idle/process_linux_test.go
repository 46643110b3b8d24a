package idle

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

// process writes to a file, so that nothing has to wake up for its output.
type process struct {
	pid    int
	output string
}

// start runs a program until the end of the test.
func start(t *testing.T, program string, args ...string) process {
	dir := t.TempDir()
	out, err := os.Create(filepath.Join(dir, "output"))
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	cmd := exec.Command(program, args...)
	cmd.Stdout, cmd.Stderr = out, out
	cmd.Env = []string{"XDG_RUNTIME_DIR=" + dir}                       // for the agent's socket; no GOGC and no other setting of the caller
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} // a test that times out runs no Cleanup
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
	})
	return process{cmd.Process.Pid, out.Name()}
}

// await waits until the process has printed all these words.
func (p process) await(t *testing.T, words ...string) {
	testkit.Await(t, fmt.Sprint(words), 10*time.Millisecond, 3*time.Minute, func() (any, bool) {
		text := read(t, p.output)
		for _, word := range words {
			if !strings.Contains(text, word) {
				return text, false
			}
		}
		return nil, true
	})
}

// usage is what a process has used since its start, and the memory that it shares with no other.
type usage struct{ micros, wakeups, megabytes float64 }

var ownMemory = regexp.MustCompile(`RssAnon:\s*(\d+) kB`)

// usage adds up the threads. None is missing, because Go ends a thread only if a goroutine has locked it.
func (p process) usage(t *testing.T) (u usage) {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", p.pid))
	for _, path := range threads {
		var ran, waited, turns float64
		if _, err := fmt.Sscan(read(t, path), &ran, &waited, &turns); err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		u.micros += ran / 1e3
		u.wakeups += turns
	}
	found := ownMemory.FindStringSubmatch(read(t, fmt.Sprintf("/proc/%d/status", p.pid)))
	if found == nil {
		t.Fatalf("a process has ended:\n%s", read(t, p.output))
	}
	kibibytes, _ := strconv.Atoi(found[1])
	u.megabytes = float64(kibibytes) * 1024 / 1e6
	return u
}

func read(t *testing.T, path string) string {
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}
