package idle

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/test/internal/program"
)

type process struct{ *program.Process }

// start runs a program until the end of the test.
func start(t *testing.T, path string, args ...string) process {
	cmd := exec.Command(path, args...)
	cmd.Env = []string{"XDG_RUNTIME_DIR=" + t.TempDir()} // for the agent's socket; no GOGC and no other setting of the caller
	return process{program.Start(t, cmd)}
}

func (p process) printed() string { return p.Output() + p.Log() }

// await waits until the process has printed all these words.
func (p process) await(t *testing.T, words ...string) {
	testkit.Await(t, fmt.Sprint(words), 10*time.Millisecond, 3*time.Minute, func() (any, bool) {
		text := p.printed()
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

// usage adds up the threads. None is missing, because Go ends a thread only if a goroutine has locked it.
func (p process) usage(t *testing.T) (u usage) {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", p.Cmd.Process.Pid))
	for _, path := range threads {
		var ran, waited, turns float64
		if _, err := fmt.Sscan(read(t, path), &ran, &waited, &turns); err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		u.micros += ran / 1e3
		u.wakeups += turns
	}
	u.megabytes = p.Megabytes()
	return u
}

func read(t *testing.T, path string) string {
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}
