package idle

import (
	"flag"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/swimguard/memberlist/serf"
	"github.com/swimguard/memberlist/test/internal/program"
)

var pods = flag.Int("pods", 0, "`number` of short-lived members, such as 1000")

const (
	collector = "our agent, `-map always`"

	podsAtOnce = 20
	podLife    = 500 * time.Millisecond
)

// TestChurn prints a table, and fails if a figure misses its target.
func TestChurn(t *testing.T) {
	if *pods == 0 {
		t.Skip("needs -pods, and two minutes")
	}
	ours, serfs := program.Agent(), program.Build(program.Serf)
	commands := map[string][]string{
		ourAgent:  {ours, "agent", "-name", name(0)},
		collector: {ours, "agent", "-name", name(0), "-map", "always"},
		serfAgent: {serfs, "agent", "-node", name(0), "-rpc-addr", freeAddress(t)},
	}
	agents, seeds := map[string]process{}, map[string]string{}
	for kind, command := range commands {
		seeds[kind] = freeAddress(t)
		agents[kind] = start(t, command[0], append(command[1:], "-bind", seeds[kind])...)
		agents[kind].await(t, name(0))
	}
	var running sync.WaitGroup
	rows := []string{ourAgent, collector, serfAgent}
	for row, kind := range rows {
		for first := range podsAtOnce {
			running.Go(func() {
				for i := first; i < *pods; i += podsAtOnce {
					// No address is used twice, so that no packet reaches another cluster.
					if err := runPod(podName(i), net.IPv4(127, byte(1+row), byte(i/250), byte(1+i%250)), seeds[kind]); err != nil {
						t.Errorf("%s, %s: %v", kind, podName(i), err)
					}
				}
			})
		}
	}
	running.Wait()
	atEnd, later := map[string]float64{}, map[string]float64{}
	for kind, p := range agents {
		atEnd[kind] = p.usage(t).megabytes
	}
	time.Sleep(*settle)

	fmt.Printf("| | members seen | own memory at the end, MB | %.0f s later |\n|---|--:|--:|--:|\n", settle.Seconds())
	for _, kind := range rows {
		later[kind] = agents[kind].usage(t).megabytes
		seen, output := 0, agents[kind].printed()
		for i := range *pods {
			if strings.Contains(output, podName(i)) {
				seen++
			}
		}
		fmt.Printf("| %s | %s | %.1f | %.1f |\n", kind, thousands.ReplaceAllString(fmt.Sprint(seen), "$1,$2"), atEnd[kind], later[kind])
	}
	if later[ourAgent] > 1.25*later[serfAgent] { // ours also keeps events and evidence
		t.Error("our agent has over a quarter more memory than Serf's")
	}
}

func podName(i int) string { return fmt.Sprintf("web-7d9c6b5f48-%05d", i) }

// runPod runs a member that joins, stays for podLife, and leaves.
func runPod(name string, ip net.IP, seed string) error {
	c := serf.DefaultConfig()
	c.NodeName, c.Tags = name, map[string]string{"role": "web", "zone": "a"}
	c.LogOutput, c.MemberlistConfig.LogOutput = io.Discard, io.Discard
	c.MemberlistConfig.BindAddr, c.MemberlistConfig.BindPort = ip.String(), 0
	c.BroadcastTimeout, c.LeavePropagateDelay = podLife/2, time.Millisecond
	pod, err := serf.Create(c)
	if err != nil {
		return err
	}
	defer pod.Shutdown()
	if _, err := pod.Join([]string{seed}, true); err != nil {
		return err
	}
	time.Sleep(podLife)
	return pod.Leave()
}
