package sharding

import (
	"fmt"
	"net"
	"os/exec"
	"regexp"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/swimguard/memberlist/test/internal/program"
	"github.com/swimguard/memberlist/test/internal/target"
)

func TestMain(m *testing.M) { program.Main(m) }

// TestServiceTable prints a table of docs/measurements.md, and fails if a run of this library misses its goal.
func TestServiceTable(t *testing.T) {
	if *runs == 0 {
		t.Skip("needs -runs, nft, and -exec 'unshare -rn'")
	}
	if lo, err := net.InterfaceByName("lo"); err != nil || lo.Flags&net.FlagUp != 0 {
		t.Fatal("the test adds firewall rules, so it needs a new network namespace: go test -exec 'unshare -rn'")
	}
	execute(t, "ip", "link", "set", "lo", "up")
	execute(t, "nft", "add table ip faults; add chain ip faults in { type filter hook input priority 0; }")
	ours := program.Build("github.com/swimguard/memberlist/examples/cache")
	theirs := program.Build("./testdata/original", "-overlay=testdata/original/overlay.json") // adds the example's cache.go

	rows := []struct {
		name, format string
		measure      func(*cluster) float64
		goal         float64
		flags        []string
	}{
		{"a rolling restart of all: failed requests", "%.0f", rollingRestart, 0, nil},
		{"`kill -9`: requests fail for", "%.2f s", failAfter(kill), 0.3, nil},
		{"the same with `HideRestarts`", "%.2f s", failAfter(kill), 0.3, []string{"-hide-restarts"}},
		{"a host falls silent: requests fail for", "%.2f s", failAfter(silence), 2, nil},
		{"a process freezes: requests fail for", "%.2f s", failAfter(freeze), 2, nil},
		{"a pause of 3 s: its keys are back after", "%.2f s", pause, 1, nil},
	}
	results := make([][2][]float64, len(rows))
	for range *runs {
		var all sync.WaitGroup
		for i, row := range rows {
			for j, command := range [][]string{append([]string{ours}, row.flags...), {theirs}} {
				all.Go(func() {
					t.Run([]string{"ours", "theirs"}[j], func(t *testing.T) {
						results[i][j] = append(results[i][j], row.measure(startCluster(t, command...)))
					})
				})
			}
		}
		all.Wait()
	}
	fmt.Printf("| 8 processes: median (worst) of %d runs | this library | `hashicorp/memberlist` |\n|---|--:|--:|\n", *runs)
	for i, row := range rows {
		line := "| " + row.name + " |"
		for j, values := range results[i] {
			slices.Sort(values)
			if len(values) < *runs {
				t.Fatalf("%s: %d runs have a result, want %d", row.name, len(values), *runs)
			}
			line += fmt.Sprintf(" "+row.format+" ("+row.format+") |", values[*runs/2], values[*runs-1])
			if j == 0 {
				target.AtMost(t, row.name+", worst run", row.goal, values[*runs-1])
			}
		}
		fmt.Println(line)
	}
}

func execute(t *testing.T, name string, args ...string) {
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %q: %v\n%s", name, args, err, out)
	}
}

func rollingRestart(c *cluster) (failed float64) {
	for _, r := range c.during(randomKey, func() {
		for i := range replicas {
			c.drained.Store(int32(i))
			time.Sleep(100 * time.Millisecond)
			c.processes[i].Signal(syscall.SIGTERM)
			must(c.T, c.processes[i].Wait())
			time.Sleep(500 * time.Millisecond) // as a container does, the next process takes a moment to start
			c.start(i)
			time.Sleep(time.Second)
		}
	}) {
		if r.owner == "" {
			failed++
		}
	}
	return failed
}

func kill(c *cluster)   { c.processes[0].Signal(syscall.SIGKILL) }
func freeze(c *cluster) { c.processes[0].Signal(syscall.SIGSTOP) }

func silence(c *cluster) {
	freeze(c) // the original's TCP connections do not come from its own address
	execute(c.T, "nft", fmt.Sprintf("add rule ip faults in ip daddr %s drop; add rule ip faults in ip saddr %[1]s drop", c.ips[0]))
}

// observe asks for the keys of replica 0 around a fault. It returns the seconds from its beginning to the last
// request that has no good answer.
func observe(c *cluster, fault func(*cluster), good func(owner string) bool) (last float64) {
	var at time.Time
	requests := c.during(c.keyOfFirst, func() {
		time.Sleep(time.Second)
		at = time.Now()
		fault(c)
		time.Sleep(13 * time.Second)
	})
	if first, final := requests[0].owner, requests[len(requests)-1].owner; first != c.ips[0] || !good(final) {
		c.Errorf("the first request was answered by %q, and the last by %q", first, final)
	}
	for _, r := range requests {
		if !good(r.owner) {
			last = max(last, r.began.Sub(at).Seconds())
		}
	}
	return last
}

func failAfter(fault func(*cluster)) func(*cluster) float64 {
	return func(c *cluster) float64 { return observe(c, fault, func(owner string) bool { return owner != "" }) }
}

var declaredDead = regexp.MustCompile(`Marking \S+ as failed`)

func pause(c *cluster) float64 {
	const length = 3 * time.Second
	back := observe(c, func(c *cluster) {
		freeze(c)
		time.Sleep(length)
		c.processes[0].Signal(syscall.SIGCONT)
	}, func(owner string) bool { return owner == c.ips[0] })
	for _, p := range c.processes {
		if log := p.Log(); declaredDead.MatchString(log) {
			c.Errorf("a pause has caused a leave event:\n%s", log)
		}
	}
	return max(0, back-length.Seconds())
}
