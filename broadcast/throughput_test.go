package broadcast_test

import (
	"bufio"
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/broadcast"
)

var (
	throughput       = flag.Bool("throughput", false, "run TestThroughput")
	throughputMember = flag.String("throughput.member", "", "internal: be a process of TestThroughput, with this name")
)

const (
	throughputMembers = 8
	throughputTime    = 10 * time.Second
)

// load is what the whole cluster sends.
type load struct{ Rate, Size int }

// outcome is what one process has seen.
type outcome struct {
	Sent, Refused, Received, Suspicions int
	Delays                              []time.Duration // of every 16th message
}

// sendAndReceive prints its address, reads a load, and prints the outcome. It ends with its input.
func sendAndReceive(t *testing.T) {
	var mu sync.Mutex
	var o outcome
	conf := memberlist.DefaultLANConfig()
	conf.Name, conf.BindAddr, conf.BindPort, conf.LogOutput = *throughputMember, "127.0.0.1", 0, io.Discard
	bus, err := broadcast.Create(conf, broadcast.Options{Receive: func(_ string, msg []byte) {
		mu.Lock()
		defer mu.Unlock()
		o.Received++
		if o.Received%16 == 0 {
			o.Delays = append(o.Delays, time.Since(time.Unix(0, int64(binary.BigEndian.Uint64(msg)))))
		}
	}})
	must(t, err)
	defer bus.Memberlist().Shutdown()
	_, err = bus.Memberlist().Join(flag.Args())
	must(t, err)
	go func() {
		for members := range bus.Memberlist().FollowMembers(t.Context()) {
			if slices.ContainsFunc(members, func(n *memberlist.Node) bool { return n.State == memberlist.StateSuspect }) {
				mu.Lock()
				o.Suspicions++
				mu.Unlock()
			}
		}
	}()
	fmt.Println(bus.Memberlist().LocalNode().Address())
	var l load
	must(t, json.NewDecoder(os.Stdin).Decode(&l))

	pause, msg := throughputMembers*time.Second/time.Duration(l.Rate), make([]byte, l.Size)
	began := time.Now()
	for due := time.Duration(0); due < throughputTime; due += pause {
		time.Sleep(due - time.Since(began))
		rand.Read(msg)
		binary.BigEndian.PutUint64(msg, uint64(time.Now().UnixNano()))
		_ = bus.Send(msg) // Stats counts the errors
	}
	time.Sleep(3 * time.Second)
	mu.Lock()
	o.Sent, o.Refused = int(bus.Stats().Sent), int(bus.Stats().Refused)
	must(t, json.NewEncoder(os.Stdout).Encode(o))
	mu.Unlock()
	io.Copy(io.Discard, os.Stdin)
}

// underLoad returns the sum of all outcomes.
func underLoad(t *testing.T, l load) (sum outcome) {
	var seeds []string
	var inputs []io.Writer
	var outputs []*bufio.Reader
	for i := range throughputMembers {
		args := []string{"-test.run=^TestThroughput$", "-throughput", "-throughput.member=" + podName(i)}
		cmd := exec.Command(os.Args[0], append(args, seeds...)...)
		in, err := cmd.StdinPipe()
		must(t, err)
		out, err := cmd.StdoutPipe()
		must(t, err)
		must(t, cmd.Start())
		defer func() {
			in.Close()
			must(t, cmd.Wait())
		}()
		lines := bufio.NewReader(out)
		var address string
		_, err = fmt.Fscanln(lines, &address)
		must(t, err)
		seeds, inputs, outputs = append(seeds, address), append(inputs, in), append(outputs, lines)
	}
	time.Sleep(2 * time.Second)
	for _, in := range inputs {
		must(t, json.NewEncoder(in).Encode(l))
	}
	for _, out := range outputs {
		var o outcome
		must(t, json.NewDecoder(out).Decode(&o))
		sum = outcome{sum.Sent + o.Sent, sum.Refused + o.Refused, sum.Received + o.Received, sum.Suspicions + o.Suspicions, append(sum.Delays, o.Delays...)}
	}
	return sum
}

// TestThroughput measures eight real processes for docs/measurements.md.
func TestThroughput(t *testing.T) {
	if !*throughput {
		t.Skip("needs -throughput")
	}
	if *throughputMember != "" {
		sendAndReceive(t)
		return
	}
	fmt.Println("| messages a second | ms | refused | not received | suspicions |\n|---|--:|--:|--:|--:|")
	for _, l := range []load{{5000, 32}, {10000, 32}, {15000, 32}, {800, 600}} {
		o := underLoad(t, l)
		fmt.Printf("| %d of %d bytes | %.1f (%.0f) | %d | %d | %d |\n", l.Rate, l.Size,
			percentile(o.Delays, 50), percentile(o.Delays, 99), o.Refused, o.Sent*(throughputMembers-1)-o.Received, o.Suspicions)
	}
}
