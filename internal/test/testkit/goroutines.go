package testkit

import (
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"
)

// RunWithoutLeaks is a TestMain that fails the run if goroutines of package memberlist
// are left two seconds after the last test.
func RunWithoutLeaks(m *testing.M) {
	code := m.Run()
	if code == 0 {
		if leaked := waitForGoroutines(2 * time.Second); leaked != "" {
			fmt.Fprintf(os.Stderr, "goroutines outlive the tests:\n\n%s\n", leaked)
			code = 1
		}
	}
	os.Exit(code)
}

// waitForGoroutines calls Goroutines until the result is empty or timeout has passed. It
// returns the last result.
func waitForGoroutines(timeout time.Duration) string {
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for end := time.Now().Add(timeout); ; <-tick.C {
		leaked := Goroutines()
		if leaked == "" || time.Now().After(end) {
			return leaked
		}
	}
}

// Goroutines returns the stacks of all goroutines that run code of package memberlist or of
// its parts in internal/shell, without the caller and those that run a test. It is empty if there are none.
//
// A goroutine that has reported its end may still have to return. So Goroutines yields the CPU and
// looks again, up to a thousand times.
func Goroutines() (stacks string) {
	buf := make([]byte, 1<<20)
	for range 1000 {
		stacks = memberlistStacks(buf)
		if stacks == "" {
			return ""
		}
		runtime.Gosched()
	}
	return stacks
}

func memberlistStacks(buf []byte) string {
	const module = "github.com/swimguard/memberlist"
	buf = buf[:runtime.Stack(buf, true)]
	var found []string
	for i, g := range strings.Split(string(buf), "\n\n") {
		ours := strings.Contains(g, module+".") || strings.Contains(g, module+"/internal/shell/")
		if i > 0 && ours && !strings.Contains(g, "testing.tRunner(") {
			found = append(found, g)
		}
	}
	return strings.Join(found, "\n\n")
}
