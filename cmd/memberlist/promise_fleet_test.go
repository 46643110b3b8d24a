package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/agent"
	"github.com/swimguard/memberlist/internal/test/promise"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/status"
)

// A fleet runs the agents of a random test, with their default timing, and stops and starts them as
// its faults demand. Their files are in a temporary working directory.
type fleet struct {
	*promise.Run
	faults promise.Faults
	hosts  []string // the first has the address 10.0.0.1

	flags  func(p *agentProcess) []string // returns the flags for a start
	latest map[string]*agentProcess       // by host
	all    []*agentProcess                // in the order of their starts
}

// An agentProcess is one run of an agent, from its start to its exit.
type agentProcess struct {
	host             string
	id               string    // such as n1-2 for the second start of n1
	started, stopped time.Time // stopped is zero until the signal
	killed           bool

	api       http.Handler
	transport *memberlisttest.Transport
	signals   chan os.Signal
	running   context.Context // ends with the exit

	mu      sync.Mutex
	printed []byte // standard output
}

// newFleet returns a fleet that has no agents yet.
func newFleet(r *promise.Run, hosts []string, flags func(*agentProcess) []string) *fleet {
	r.Chdir(r.TempDir())
	f := &fleet{Run: r, hosts: hosts, flags: flags, latest: map[string]*agentProcess{}}
	f.faults = promise.Faults{
		Run:     r,
		Network: memberlisttest.New(memberlisttest.Options{Seed: r.Rand.Uint64()}),
		Link:    memberlisttest.Faults{Latency: r.Between(200*time.Microsecond, 2*time.Millisecond), Jitter: 100 * time.Microsecond},
		Start:   f.start,
		Stop:    f.stop,
	}
	r.Cleanup(func() {
		for _, host := range f.faults.Running() {
			f.stop(host, false)
		}
		for _, p := range f.all {
			<-p.running.Done()
		}
		f.faults.Network.Close()
	})
	return f
}

// hostNames returns n1, n2 and so on.
func hostNames(n int) (hosts []string) {
	for i := range n {
		hosts = append(hosts, fmt.Sprint("n", i+1))
	}
	return hosts
}

// joinFlag returns the flag that makes seeds of the first n hosts.
func joinFlag(n int) string {
	var addrs []string
	for i := range n {
		addrs = append(addrs, fmt.Sprint("10.0.0.", i+1))
	}
	return "-join=" + strings.Join(addrs, ",")
}

// start starts the agent of a host, after its last one has exited.
func (f *fleet) start(host string) {
	if last := f.latest[host]; last != nil {
		<-last.running.Done()
	}
	p := &agentProcess{host: host, id: fmt.Sprint(host, "-", len(f.processesOf(host))+1), started: time.Now(), signals: make(chan os.Signal, 1)}
	// Two wires are the default on real sockets.
	flags := []string{"-name", host, "-socket=off", "-json", "-log=off", "-wires=2", "-skip-leave-on-interrupt"}
	o, err := agent.Load(append(flags, f.flags(p)...), func(string) (string, bool) { return "", false })
	if err != nil {
		f.Fatal(err)
	}
	p.transport = f.faults.Network.Transport(host)
	o.Config.Transport = p.transport
	a, err := agent.Start(o, agent.Process{Out: p, Err: io.Discard, Stop: p.signals})
	if err != nil {
		f.Fatal(err)
	}
	p.api = a.Handler()
	running, exit := context.WithCancel(context.Background())
	p.running = running
	go func() {
		defer exit()
		a.Wait() // a kill and a leave without an answer both end with an error
	}()
	f.latest[host] = p
	f.all = append(f.all, p)
}

// stop signals the agent of a host, and does not wait for its exit.
func (f *fleet) stop(host string, graceful bool) {
	p := f.latest[host]
	if p == nil || !p.stopped.IsZero() { // a start has failed the test
		return
	}
	p.stopped = time.Now()
	p.killed = !graceful
	if graceful {
		p.signals <- syscall.SIGTERM
		return
	}
	p.transport.Shutdown()
	p.signals <- os.Interrupt
}

func (f *fleet) processesOf(host string) []*agentProcess {
	return slices.DeleteFunc(slices.Clone(f.all), func(p *agentProcess) bool { return p.host != host })
}

// anyRunning draws one of the running agents.
func (f *fleet) anyRunning() *agentProcess {
	return f.latest[promise.OneOf(f.Run, f.faults.Running()...)]
}

// draw returns a fault of one of the kinds. Half of the lossy links spare TCP.
func (f *fleet) draw(hosts []string, kinds ...promise.Kind) *promise.Fault {
	fault := f.faults.Draw(hosts, kinds...)
	fault.HitsStreams = f.OneIn(2)
	return fault
}

// hadFault reports whether a host has had what docs/guarantees.md calls a fault, or has crashed,
// at some time from begin to end.
func (f *fleet) hadFault(host string, begin, end time.Time) bool {
	return slices.ContainsFunc(f.faults.History, func(fault *promise.Fault) bool {
		isHarmless := fault.Kind == promise.Slow || fault.Kind == promise.Leave
		return !isHarmless && slices.Contains(fault.Hosts, host) && fault.Overlaps(begin, end)
	})
}

// note logs a step of the test with its time.
func (f *fleet) note(format string, args ...any) {
	f.Helper()
	f.Logf("%s %s", clockOf(time.Now()), fmt.Sprintf(format, args...))
}

func clockOf(t time.Time) string { return t.Format("15:04:05.000") }

// command runs a subcommand against p, logs it, and reports whether it has succeeded.
func (f *fleet) command(p *agentProcess, line string) bool {
	f.Helper()
	out, code := p.exec(line)
	f.note("%s: memberlist %s: status %d: %q", p.id, line, code, out)
	return code == exitOK
}

// members returns the answer of "memberlist members" on p, by name.
func (f *fleet) members(p *agentProcess) map[string]status.Member {
	out, code := p.exec("members -json")
	if code != exitOK {
		f.Fatalf("memberlist members on %s: status %d, want 0:\n%s", p.id, code, out)
	}
	byName := map[string]status.Member{}
	for _, m := range decodeLines[status.Member](f.Run, out) {
		byName[m.Name] = m
	}
	return byName
}

func decodeLines[T any](r *promise.Run, text string) (all []T) {
	for line := range strings.Lines(text) {
		var value T
		if err := json.Unmarshal([]byte(line), &value); err != nil {
			r.Fatalf("%q: %v", line, err)
		}
		all = append(all, value)
	}
	return all
}

// exec runs a subcommand against p. Any goroutine may call it.
func (p *agentProcess) exec(line string) (output string, code int) {
	var out strings.Builder
	args := slices.Insert(strings.Fields(line), 1, "-agent=http://"+p.id)
	code = run(args, streams{in: strings.NewReader(""), out: &out, err: &out, transport: p})
	return out.String(), code
}

// RoundTrip serves a request to the agent's API. The request fails if the agent exits meanwhile.
func (p *agentProcess) RoundTrip(request *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancel(request.Context())
	defer cancel()
	defer context.AfterFunc(p.running, cancel)()
	answer := httptest.NewRecorder()
	p.api.ServeHTTP(answer, request.WithContext(ctx))
	if p.running.Err() != nil {
		return nil, io.ErrUnexpectedEOF
	}
	return answer.Result(), nil
}

// Write takes the agent's standard output.
func (p *agentProcess) Write(data []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.printed = append(p.printed, data...)
	return len(data), nil
}

func (p *agentProcess) output() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return string(p.printed)
}

// ranThrough reports whether p has run at all times from begin to end.
func (p *agentProcess) ranThrough(begin, end time.Time) bool {
	return !p.started.After(begin) && (p.stopped.IsZero() || p.stopped.After(end))
}

// webhooks receives all webhooks of the agents, in place of the real network.
type webhooks[T any] struct {
	delay time.Duration // of each answer

	mu       sync.Mutex
	received map[string][]T // by URL
	open     int            // calls that are not answered yet
}

// receiveWebhooks must be called before the first agent starts.
func receiveWebhooks[T any](r *promise.Run, delay time.Duration) *webhooks[T] {
	w := &webhooks[T]{delay: delay, received: map[string][]T{}}
	before := http.DefaultTransport
	http.DefaultTransport = w
	r.Cleanup(func() { http.DefaultTransport = before })
	return w
}

func (w *webhooks[T]) RoundTrip(request *http.Request) (*http.Response, error) {
	defer request.Body.Close()
	var body T
	if err := json.NewDecoder(request.Body).Decode(&body); err != nil {
		return nil, err
	}
	w.mu.Lock()
	w.received[request.URL.String()] = append(w.received[request.URL.String()], body)
	w.open++
	w.mu.Unlock()
	time.Sleep(w.delay)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.open--
	return httptest.NewRecorder().Result(), nil
}

// at returns the bodies that a URL has received, in order.
func (w *webhooks[T]) at(url string) []T {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.received[url])
}

func (w *webhooks[T]) isBusy() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.open > 0
}
