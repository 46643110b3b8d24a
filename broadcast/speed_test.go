package broadcast_test

import (
	"bufio"
	"crypto/rand"
	"encoding/binary"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

var (
	speed       = flag.Bool("speed", false, "run TestSpeed")
	speedMember = flag.String("speed.member", "", "internal: be a process of TestSpeed, with this name")
)

const (
	speedSeconds = 5
	headers      = 28 // of IPv4 and UDP
)

// podName returns a name of 22 bytes.
func podName(i int) string { return fmt.Sprintf("cache-7d4b9c6f58-%05d", i) }

func byBestEffort(t *testing.T, conf *memberlist.Config, in *inbox) (*memberlist.Memberlist, func([]byte) error) {
	list, _ := byQueue(0, false)(t, conf, in)
	return list, func(msg []byte) error {
		for _, n := range list.Members() {
			if n.Name != conf.Name {
				must(t, list.SendBestEffort(n, msg))
			}
		}
		return nil
	}
}

// timedMember returns a member whose messages have the time and 24 random bytes, and a function for the delays at it.
func timedMember(t *testing.T, start method, conf *memberlist.Config) (list *memberlist.Memberlist, send func(), delays func() []time.Duration) {
	var all []time.Duration
	in := &inbox{seen: map[string]bool{}, onNew: func(msg []byte) {
		all = append(all, time.Since(time.Unix(0, int64(binary.BigEndian.Uint64(msg)))))
	}}
	list, sendBytes := start(t, conf, in)
	send = func() {
		msg := make([]byte, 32)
		rand.Read(msg)
		binary.BigEndian.PutUint64(msg, uint64(time.Now().UnixNano()))
		in.mu.Lock()
		in.seen[string(msg)] = true // serf delivers to the sender too
		in.mu.Unlock()
		must(t, sendBytes(msg))
	}
	return list, send, func() []time.Duration {
		in.mu.Lock()
		defer in.mu.Unlock()
		return slices.Clone(all)
	}
}

// drive lets the members send in turn, and returns how many deliveries are due.
func drive(senders []func(), rate int) int {
	for i := range speedSeconds * rate {
		senders[i%len(senders)]()
		time.Sleep(time.Second / time.Duration(rate))
	}
	time.Sleep(2 * time.Second)
	return speedSeconds * rate * (len(senders) - 1)
}

func inVirtualTime(t *testing.T, start method, size, rate int) (delays []time.Duration, due, bytes int) {
	synctest.Test(t, func(t *testing.T) {
		var sent atomic.Int64
		network := memberlisttest.New(memberlisttest.Options{
			Faults: memberlisttest.Faults{Latency: time.Millisecond},
			Tap:    func(_, _ string, packet []byte) { sent.Add(int64(headers + len(packet))) },
		})
		t.Cleanup(network.Close)
		var senders []func()
		for i := range size {
			list, send, result := timedMember(t, start, config(network, podName(i)))
			defer func() { delays = append(delays, result()...) }()
			_, err := list.Join([]string{"10.0.0.1"})
			must(t, err)
			senders = append(senders, send)
		}
		time.Sleep(10 * time.Second)
		sent.Store(0)
		due = drive(senders, rate)
		bytes = int(sent.Load())
	})
	return delays, due, bytes
}

// runProcess prints its address, sends a message for each line of input, and then prints its delays.
func runProcess(t *testing.T, start method) {
	conf := memberlist.DefaultLANConfig()
	conf.Name, conf.BindAddr, conf.BindPort, conf.LogOutput = *speedMember, "127.0.0.1", 0, io.Discard
	list, send, delays := timedMember(t, start, conf)
	if flag.NArg() > 0 {
		_, err := list.Join(flag.Args())
		must(t, err)
	}
	fmt.Println(list.LocalNode().Address())
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		send()
	}
	for _, d := range delays() {
		fmt.Println(int64(d))
	}
}

func inProcesses(t *testing.T, size, rate int) (delays []time.Duration, due int) {
	var seeds []string
	var senders []func()
	for i := range size {
		args := []string{"-test.run=" + t.Name(), "-speed", "-speed.member=" + podName(i)}
		cmd := exec.Command(os.Args[0], append(args, seeds...)...)
		in, err := cmd.StdinPipe()
		must(t, err)
		out, err := cmd.StdoutPipe()
		must(t, err)
		must(t, cmd.Start())
		lines := bufio.NewScanner(out)
		defer func() {
			in.Close()
			for lines.Scan() {
				if d, err := time.ParseDuration(lines.Text() + "ns"); err == nil {
					delays = append(delays, d)
				}
			}
			must(t, cmd.Wait())
		}()
		lines.Scan()
		seeds = append(seeds, lines.Text())
		senders = append(senders, func() { fmt.Fprintln(in) })
	}
	time.Sleep(time.Second)
	due = drive(senders, rate)
	return delays, due
}

func percentile(delays []time.Duration, p int) (ms float64) {
	slices.Sort(delays)
	return 1000 * delays[len(delays)*p/100].Seconds()
}

// TestSpeed measures delays and bytes for make measure.
func TestSpeed(t *testing.T) {
	if !*speed {
		t.Skip("needs -speed")
	}
	row := func(name string, start method, hasGoals bool) {
		t.Run(name, func(t *testing.T) {
			if *speedMember != "" {
				runProcess(t, start)
				return
			}
			small, dueSmall := inProcesses(t, 16, 20)
			large, dueLarge, _ := inVirtualTime(t, start, 128, 20)
			busy, dueBusy, bytes := inVirtualTime(t, start, 16, 500)
			bytes /= len(busy)
			missed := dueSmall + dueLarge + dueBusy - len(small) - len(large) - len(busy)
			fmt.Println("| | ms among 16 processes | ms among 128 | bytes for a delivery | missed |\n|---|--:|--:|--:|--:|")
			fmt.Printf("| %s | %.1f (%.1f) | %.0f (%.0f) | %d | %d |\n", name,
				percentile(small, 50), percentile(small, 99), percentile(large, 50), percentile(large, 99), bytes, missed)
			isGood := percentile(small, 50) <= 5 && percentile(large, 50) <= 40 && bytes <= 350 && missed == 0
			if hasGoals && !isGood {
				t.Error("want at most 5 ms, 40 ms, 350 bytes and no miss")
			}
		})
	}
	row("package broadcast", byBus, true)
	row("package serf", bySerf, false)
	row("SendBestEffort to all", byBestEffort, false)
}
