package promises

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

const testToken = "a-token-for-tests-only"

// agent is a process of the verb agent on a free port of 127.0.0.1.
type agent struct {
	tree       *tree
	name, addr string
	url, token string
	cmd        *exec.Cmd
	in         io.Writer
	out, log   syncBuffer
	ended      chan struct{}
}

type syncBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (b *syncBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.Write(p)
}

func (b *syncBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.String()
}

func (a *agent) String() string { return a.name + " (" + a.tree.name + ")" }

// start runs an agent in dir until the test ends, and returns when the agent has started.
func (tr *tree) start(t *testing.T, dir, name string, flags ...string) *agent {
	t.Helper()
	args := []string{"agent", "-name", name, "-bind", "127.0.0.1:0", "-leave-timeout", "1m", "-hide-payloads=false",
		"-http", "127.0.0.1:0", "-socket", "off", "-token-file", writeFile(t, t.TempDir(), "token", testToken)}
	a := &agent{tree: tr, name: name, token: testToken, cmd: tr.command(t.Context(), t, dir, append(args, flags...)...), ended: make(chan struct{})}
	a.cmd.Stdout, a.cmd.Stderr = &a.out, &a.log
	var err error
	a.in, err = a.cmd.StdinPipe()
	must(t, err)
	must(t, a.cmd.Start())
	go func() { // ends with the process, which the test's context kills
		a.cmd.Wait()
		close(a.ended)
	}()
	t.Cleanup(func() {
		<-a.ended
		if t.Failed() && a.log.String() != "" {
			t.Logf("the log of %v:\n%s", a, &a.log)
		}
	})
	a.await(t, "its start", func() bool { return a.lastEvent(name) != nil })
	started := a.events()[0]
	a.addr = started[2]
	a.url = strings.TrimSuffix(started[slices.Index(started, "page")+1], "/")
	return a
}

// events returns the printed events about members. Each has the words: event, name, address, and maybe more.
func (a *agent) events() (events [][]string) {
	for line := range strings.Lines(a.out.String()) {
		words := strings.Fields(line)
		if strings.HasSuffix(line, "\n") && len(words) >= 4 && slices.Contains([]string{"started", "joined", "updated", "left", "failed"}, words[1]) {
			events = append(events, words[1:])
		}
	}
	return events
}

// lastEvent returns the last of the events about a member, or nil.
func (a *agent) lastEvent(member string) []string {
	for _, e := range slices.Backward(a.events()) {
		if e[1] == member {
			return e
		}
	}
	return nil
}

// lists reports whether the agent takes b for a living member, at its address.
func (a *agent) lists(b *agent) bool {
	e := a.lastEvent(b.name)
	return e != nil && e[0] != "left" && e[0] != "failed" && e[2] == b.addr
}

// await waits until done reports true. It fails at once if the agent ends.
func (a *agent) await(t *testing.T, what string, done func() bool) {
	t.Helper()
	for deadline := time.After(patience); !done(); {
		select {
		case <-a.ended:
			t.Fatalf("%v has ended with %v before %s", a, a.cmd.ProcessState, what)
		case <-deadline:
			t.Fatalf("%v has waited %v for %s. It has printed:\n%s", a, patience, what, &a.out)
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// leave stops the agent as an operator does.
func (a *agent) leave(t *testing.T) {
	t.Helper()
	must(t, a.cmd.Process.Signal(syscall.SIGTERM))
	select {
	case <-a.ended:
	case <-time.After(patience):
		t.Fatalf("%v does not end after SIGTERM", a)
	}
	if !a.cmd.ProcessState.Success() {
		t.Fatalf("%v has ended with %v after SIGTERM", a, a.cmd.ProcessState)
	}
}

// request sends a request such as "GET /v1/info". The end of the test closes the answer.
func (a *agent) request(t *testing.T, request, body string) *http.Response {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	method, path, _ := strings.Cut(request, " ")
	r, err := http.NewRequestWithContext(ctx, method, a.url+path, strings.NewReader(body))
	must(t, err)
	r.Header.Set("Authorization", "Bearer "+a.token)
	answer, err := http.DefaultClient.Do(r)
	must(t, err)
	t.Cleanup(func() { answer.Body.Close() })
	return answer
}

// call returns the whole answer to a request that must succeed.
func (a *agent) call(t *testing.T, request, body string) string {
	t.Helper()
	answer := a.request(t, request, body)
	var text bytes.Buffer
	_, err := text.ReadFrom(answer.Body)
	if err == nil && answer.StatusCode != http.StatusOK {
		err = fmt.Errorf("%v answers %s with %s: %s", a, request, answer.Status, &text)
	}
	must(t, err)
	return text.String()
}
