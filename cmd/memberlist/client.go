package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/agent"
	"github.com/swimguard/memberlist/internal/httpapi"
	"github.com/swimguard/memberlist/internal/human"
	"github.com/swimguard/memberlist/internal/usertext"
)

// client is one run of a subcommand: its streams, the shared flags, and the agent's address.
type client struct {
	streams
	words   []string // the command line after the subcommand
	agent   string
	json    bool
	timeout time.Duration

	base, token string // base URL and bearer token; set by connect
}

// connect resolves -agent to a URL or a socket. Further calls do nothing.
func (c *client) connect() (err error) {
	if c.base != "" {
		return nil
	}
	c.agent = cmp.Or(c.agent, usertext.Value(os.Getenv("MEMBERLIST_AGENT")))
	c.agent, c.token, _ = strings.Cut(c.agent, "#token=")
	if strings.Contains(c.agent, "://") {
		c.agent = withoutUserAndFragment(c.agent)
		c.base = strings.TrimSuffix(c.agent, "/")
		c.token = cmp.Or(c.token, usertext.Secret(os.Getenv("MEMBERLIST_TOKEN")))
		c.transport = cmp.Or(c.transport, http.DefaultTransport)
		return nil
	}
	if !filepath.IsAbs(c.agent) && !strings.HasPrefix(c.agent, "./") && filepath.Ext(c.agent) != ".sock" {
		name := c.agent
		c.agent, err = agent.FindSocket(name, os.Getenv)
		if err != nil {
			if _, _, notAddress := net.SplitHostPort(name); notAddress == nil {
				err = fmt.Errorf("no agent here has the name %s; if that is an agent's -http address, write -agent http://%[1]s", name)
			}
			return exitError{exitNoAgent, err.Error()}
		}
	}
	c.base = "http://localhost"
	c.transport = &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", c.agent)
	}}
	return nil
}

// urlUser matches the user of a URL. A key in base64 may have slashes, but ends with its padding.
var urlUser = regexp.MustCompile(`://([^/]*|[\w+/]*=)@`)

// withoutUserAndFragment removes the parts of a URL that may hold a secret, and that no request
// uses. It does not parse the URL, because the error for an invalid one quotes it too.
func withoutUserAndFragment(url string) string {
	url, _, _ = strings.Cut(url, "#")
	return urlUser.ReplaceAllString(url, "://")
}

var errTimeout = errors.New("-timeout has passed")

// noAnswer turns a connection error into an exitNoAgent error with advice.
func (c *client) noAnswer(err error) error {
	advice := "check that it runs, or choose another with -agent"
	if errors.Is(err, os.ErrPermission) {
		advice = "use sudo, or the agent's -socket-group"
	}
	return exitError{exitNoAgent, fmt.Sprintf("the agent at %s does not answer (%v); %s", c.agent, err, advice)}
}

func (c *client) notAnAgent(answer any) error {
	return fmt.Errorf("%s does not answer as an agent of this version does (%v); check -agent, and for a program also the path of its status page", c.agent, answer)
}

// open sends a request such as "GET /v1/info", and returns the body of a successful answer.
// The agent's warning, if any, goes to standard error.
func (c *client) open(ctx context.Context, request string, body any) (io.ReadCloser, error) {
	if err := c.connect(); err != nil {
		return nil, err
	}
	var encoded bytes.Buffer
	if body != nil {
		json.NewEncoder(&encoded).Encode(body)
	}
	method, path, _ := strings.Cut(request, " ")
	r, err := http.NewRequestWithContext(ctx, method, c.base+path, &encoded)
	if err != nil {
		return nil, usagef("-agent: %v", err)
	}
	r.Close = true
	if c.token != "" {
		r.Header.Set("Authorization", "Bearer "+c.token)
	}
	answer, err := c.transport.RoundTrip(r)
	if err != nil {
		return nil, c.noAnswer(err)
	} else if answer.StatusCode == http.StatusOK {
		if warning := answer.Header.Get(httpapi.WarningHeader); warning != "" {
			fmt.Fprintln(c.err, "warning:", human.Text(warning))
		}
		return answer.Body, nil
	}
	defer answer.Body.Close()
	var refusal httpapi.Error
	json.NewDecoder(io.LimitReader(answer.Body, maxAnswer)).Decode(&refusal)
	switch {
	case c.needsAnAgent(ctx, request, answer.StatusCode, refusal):
		return nil, errProgram
	case refusal.Text == "":
		return nil, c.notAnAgent(answer.Status)
	case answer.StatusCode == http.StatusUnauthorized:
		return nil, errors.New("the token is missing or wrong; set MEMBERLIST_TOKEN to the text of the agent's -token-file, or to a program's Options.Token")
	case answer.StatusCode == http.StatusBadRequest:
		return nil, exitError{exitUsage, refusal.Text}
	case answer.StatusCode == agent.StatusRefused:
		return nil, exitError{exitNo, refusal.Text}
	}
	return nil, &refusal
}

// agentInfo is a request that agents answer, but programs that only serve package status do not.
const agentInfo = "GET /v1/agent/info"

var errProgram = errors.New("that needs an agent, and -agent is the status page of a program; there, use info, members, explain, map, rtt, view, or watch without -log")

// needsAnAgent reports whether a request has failed because it is for agents only.
func (c *client) needsAnAgent(ctx context.Context, request string, code int, refusal httpapi.Error) bool {
	if request == agentInfo {
		return code == http.StatusNotFound && refusal.Text != ""
	}
	mayLackPath := slices.Contains([]int{http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound, http.StatusMethodNotAllowed}, code)
	if !mayLackPath || !strings.Contains(request, " /v1/agent/") {
		return false
	}
	answer, err := c.open(ctx, agentInfo, nil)
	if err == nil {
		answer.Close()
	}
	return errors.Is(err, errProgram)
}

// maxAnswer limits the size of a response, in bytes. The largest real response is a full probe log,
// with about 30 MB.
const maxAnswer = 128 << 20

// read returns the whole response to a request, within -timeout. Some requests wait in a queue of
// the agent. So after half of the timeout, read also sends a request that never waits: if that one
// is answered, the agent is busy and not hung.
func (c *client) read(request string, body any) ([]byte, error) {
	if err := c.connect(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeoutCause(context.Background(), c.timeout, errTimeout)
	defer cancel()
	var responsive atomic.Bool
	check := time.AfterFunc(c.timeout/2, func() {
		_, err := c.readWhole(ctx, "GET /v1/info", nil)
		responsive.Store(err == nil)
	})
	defer check.Stop()

	data, err := c.readWhole(ctx, request, body)
	timedOut := err != nil && ctx.Err() != nil
	if timedOut && responsive.Load() {
		text := fmt.Sprintf("the agent at %s is busy (%v); raise -timeout", c.agent, errTimeout)
		return nil, exitError{exitNoAgent, text}
	}
	return data, err
}

func (c *client) readWhole(ctx context.Context, request string, body any) ([]byte, error) {
	answer, err := c.open(ctx, request, body)
	if err != nil {
		return nil, err
	}
	defer answer.Close()
	data, err := io.ReadAll(io.LimitReader(answer, maxAnswer+1))
	if err != nil {
		return nil, c.noAnswer(err)
	}
	if len(data) > maxAnswer {
		return nil, c.notAnAgent("an answer of more than 128 MiB")
	}
	return data, nil
}

// call sends a request, and decodes the JSON of its answer.
func call[T any](c *client, request string, body any) (answer T, err error) {
	data, err := c.read(request, body)
	if err == nil && json.Unmarshal(data, &answer) != nil {
		err = c.notAnAgent("not the expected JSON")
	}
	return answer, err
}

// follow passes each value of a streamed response to the callback each, until the callback returns
// false or ctx ends. maxGap is the longest time between two lines from a working agent. follow
// fails if the stream does not open within -timeout, or is silent for maxGap plus -timeout.
func follow[T any](ctx context.Context, c *client, request string, body any, maxGap time.Duration, each func(T) bool) error {
	stream, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timer := time.AfterFunc(c.timeout, func() { cancel(errTimeout) })
	answer, err := c.open(stream, request, body)
	timer.Stop()
	if err != nil {
		return err
	}
	defer answer.Close()
	lines := bufio.NewScanner(answer)
	scan := func() bool {
		timer.Reset(maxGap + c.timeout)
		// Stop the timer before the callback runs, because a slow reader of our output can block
		// it.
		defer timer.Stop()
		return lines.Scan()
	}
	for lines.Buffer(nil, maxAnswer); scan() && ctx.Err() == nil; {
		var value T
		if data, ok := bytes.CutPrefix(lines.Bytes(), []byte("data: ")); ok && json.Unmarshal(data, &value) == nil && !each(value) {
			return nil
		}
	}
	if ctx.Err() != nil {
		return nil
	}
	return c.noAnswer(cmp.Or(context.Cause(stream), errors.New("the connection has ended")))
}

// callAndPrint sends a request whose response is an agent.Done, and prints its text.
func (c *client) callAndPrint(request string, body any) error {
	done, err := call[agent.Done](c, request, body)
	if err == nil {
		c.printValue("text", done.Text)
	}
	return err
}
