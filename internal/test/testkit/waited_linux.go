package testkit

import (
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// WaitedForCPU returns how long the threads of this process have waited for a free CPU, all
// together. It is zero if the kernel does not count this.
func WaitedForCPU() (sum time.Duration) {
	threads, _ := filepath.Glob("/proc/self/task/*/schedstat")
	for _, name := range threads {
		b, _ := os.ReadFile(name) // fails if the thread has ended
		var ran, waited time.Duration
		fmt.Sscan(string(b), &ran, &waited)
		sum += waited
	}
	return sum
}
