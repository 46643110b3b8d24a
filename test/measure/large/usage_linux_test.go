package large

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// usage is what the whole machine has used, as Linux counts it.
type usage struct {
	seconds     float64 // of the wall clock
	cpu         float64 // seconds
	packets     float64 // UDP packets sent
	connections float64 // TCP connections tried
}

const ticksPerSecond = 100

// busiestSeed returns the most seconds of CPU time that a seed has used.
func (c *cluster) busiestSeed() (most float64) {
	const user, system = 13, 14 // columns
	for _, m := range c.running()[:seeds] {
		stat := fieldsOfLines(c.t, fmt.Sprintf("/proc/%d/stat", m.process.Pid), "")[0]
		most = max(most, number(c.t, stat[user])+number(c.t, stat[system]))
	}
	return most / ticksPerSecond
}

func readUsage(t *testing.T) usage {
	ticks := fieldsOfLines(t, "/proc/stat", "cpu ")[0]
	busy := 0.0
	for _, column := range []int{1, 2, 3, 6, 7} { // user, nice, system, irq, softirq
		busy += number(t, ticks[column])
	}
	return usage{
		seconds:     float64(time.Now().UnixMicro()) / 1e6,
		cpu:         busy / ticksPerSecond,
		packets:     networkCounter(t, "Udp:", "OutDatagrams"),
		connections: networkCounter(t, "Tcp:", "ActiveOpens"),
	}
}

func (u usage) since(before usage) usage {
	return usage{u.seconds - before.seconds, u.cpu - before.cpu, u.packets - before.packets, u.connections - before.connections}
}

// beyond subtracts what a cluster at rest uses in the same time.
func (u usage) beyond(rest usage) usage {
	share := u.seconds / rest.seconds
	return usage{u.seconds, max(0, u.cpu-share*rest.cpu), max(0, u.packets-share*rest.packets), max(0, u.connections-share*rest.connections)}
}

func networkCounter(t *testing.T, protocol, name string) float64 {
	lines := fieldsOfLines(t, "/proc/net/snmp", protocol)
	names, values := lines[0], lines[1]
	return number(t, values[slices.Index(names, name)])
}

// fieldsOfLines splits the lines of a file that begin with prefix.
func fieldsOfLines(t *testing.T, path, prefix string) (lines [][]string) {
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, prefix) {
			lines = append(lines, strings.Fields(line))
		}
	}
	if len(lines) == 0 {
		t.Fatalf("no line of %s begins with %q", path, prefix)
	}
	return lines
}

func number(t *testing.T, text string) float64 {
	n, err := strconv.ParseFloat(text, 64)
	if err != nil {
		t.Fatal(err)
	}
	return n
}
