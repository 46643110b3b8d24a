package agent

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/display"
	"github.com/swimguard/memberlist/internal/httpapi"
	"github.com/swimguard/memberlist/internal/human"
	"github.com/swimguard/memberlist/internal/layer"
	"github.com/swimguard/memberlist/status"
)

// addPaths adds the agent's HTTP paths to the status.Server. The log, the profiles and the list of
// keys use POST although they change nothing, because POST requests need the token.
func (a *Agent) addPaths() {
	for pattern, h := range map[string]http.Handler{
		"GET /healthz":           httpapi.Func(a.serveHealthz),
		"GET /readyz":            httpapi.Func(a.serveReadyz),
		"GET /v1/agent/info":     httpapi.Func(a.serveInfo),
		"GET /v1/agent/members":  httpapi.Func(a.serveConsulMembers),
		"POST /v1/agent/join":    withBody(a.serveJoin),
		"POST /v1/agent/leave":   httpapi.Func(a.serveLeave),
		"POST /v1/agent/reload":  httpapi.Func(a.reloads.serve),
		"POST /v1/agent/forget":  withBody(a.serveForget),
		"POST /v1/agent/tags":    a.needsSerf(withBody(a.tags.serve)),
		"POST /v1/agent/event":   a.needsSerf(withBody(a.serveEvent)),
		"POST /v1/agent/query":   a.needsSerf(httpapi.Stream(a.streamQuery)),
		"POST /v1/agent/keys":    withBody(a.serveKeys),
		"POST /v1/agent/log":     httpapi.Stream(a.streamLog),
		"POST /v1/agent/profile": httpapi.Func(serveProfiles),
	} {
		a.server.Handle(pattern, h)
	}
}

// Done is the answer to a request that has nothing else to return.
type Done struct {
	Text string `json:"text"`
}

// StatusRefused is the HTTP status of a request that was not carried out because it would do harm.
const StatusRefused = http.StatusPreconditionFailed

func badRequest(err error) error { return httpapi.Errorf(http.StatusBadRequest, "%v", err) }

// readBody decodes JSON. An empty body gives the zero value.
func readBody[T any](r *http.Request) (body T, err error) {
	d := json.NewDecoder(r.Body)
	d.DisallowUnknownFields()
	if err := d.Decode(&body); err != nil && err != io.EOF {
		return body, badRequest(fmt.Errorf("reading the body as JSON: %w", err))
	}
	return body, nil
}

func withBody[T any](serve func(context.Context, T) (any, error)) httpapi.Func {
	return func(r *http.Request) (any, error) {
		body, err := readBody[T](r)
		if err != nil {
			return nil, err
		}
		return serve(r.Context(), body)
	}
}

func (a *Agent) needsSerf(h http.Handler) http.Handler {
	if !a.o.plain {
		return h
	}
	return httpapi.Func(func(*http.Request) (any, error) {
		return nil, httpapi.Errorf(http.StatusConflict, "tags, events and queries need an agent without -plain and -meta")
	})
}

// JoinRequest is the body of POST /v1/agent/join. An address must not be file:PATH, because the
// error messages would let a client read the lines of any file.
type JoinRequest struct {
	Addresses []string `json:"addresses"`
}

func (a *Agent) serveJoin(ctx context.Context, r JoinRequest) (any, error) {
	if len(r.Addresses) == 0 || slices.ContainsFunc(r.Addresses, isList) {
		return nil, badRequest(errors.New("give addresses as host[:port]; srv: and file: are for the agent's -join"))
	}
	answered, err := a.join(ctx, r.Addresses, false)
	return Done{fmt.Sprintf("joined through %s; the cluster has %s", display.Count(answered, "member"), display.Count(a.list.NumMembers(), "member"))}, a.o.explainJoin(err)
}

func (a *Agent) serveLeave(r *http.Request) (any, error) {
	return Done{human.Name(a.o.Config.Name) + " has left, and its agent stops"}, a.askToLeave(r.Context())
}

// ForgetRequest is the body of POST /v1/agent/forget.
type ForgetRequest struct {
	Member string `json:"member"`
	Prune  bool   `json:"prune"`
	Force  bool   `json:"force"`
	DryRun bool   `json:"dry_run"`
}

func (a *Agent) serveForget(ctx context.Context, request ForgetRequest) (_ any, err error) {
	name := human.Name(request.Member)
	switch member, known := a.server.Member(request.Member); {
	case request.Member == "" || request.Member == a.o.Config.Name:
		return nil, badRequest(errors.New("name another member; to stop this one, use leave"))
	case request.Force:
	case !known:
		if err := a.checkLost(ctx, request.Member); err != nil {
			return nil, err
		}
	default:
		if member.State == "suspect" {
			return nil, httpapi.Errorf(StatusRefused, "%s is suspect; stop it first, or use -force. If it has just stopped, try again in a few seconds", name)
		}
		if sign := a.signOfLife(ctx, member); sign != "" {
			return nil, httpapi.Errorf(StatusRefused, "%s %s; stop it first, or use -force", name, sign)
		}
	}
	switch {
	case request.DryRun || ctx.Err() != nil:
		return Done{name + " would be forgotten"}, ctx.Err()
	case a.o.plain:
		if _, listed := a.list.Member(request.Member); listed {
			return Done{name + " is still listed, and with -plain only a failed member can be forgotten; repeat this when it has failed"}, nil
		}
		a.list.Forget(request.Member)
		a.server.Forget(request.Member, request.Prune)
		return Done{name + " is forgotten by this member only, because it runs with -plain; repeat this on each agent"}, nil
	case request.Prune:
		a.log.Info("Force leaving node (prune): " + name)
		err = a.node.RemoveFailedNodePrune(request.Member)
	default:
		a.log.Info("Force leaving node: " + name)
		err = a.node.RemoveFailedNode(request.Member)
	}
	layer.Of(a.list).ForgetMember(request.Member) // package serf does this too, but perhaps after the response
	if a.checkJoined(ctx) != nil {
		return Done{name + " is forgotten by this member only, because it has not joined its seeds; repeat this when it has"}, err
	}
	return Done{"all members are told that " + name + " has left"}, err
}

// checkLost returns an error unless name is in Readiness.Lost, which keeps failed members for
// longer than the member list does.
func (a *Agent) checkLost(ctx context.Context, name string) error {
	ready, err := a.list.Readiness(ctx)
	if err == nil && !slices.Contains(ready.Lost, name) {
		return httpapi.Errorf(http.StatusNotFound, "no member has the name %.100q; if only other members list it, use -force", name)
	}
	return err
}

// signOfLife returns the evidence that m is still running, or "" if there is none. Other members
// need not be asked: if any of them reaches m, then m refutes its failure through that member, and
// is alive or suspect here too. The ping finds a member that runs but has not joined again.
func (a *Agent) signOfLife(ctx context.Context, m status.Member) string {
	if m.State == "alive" {
		return "is alive"
	}
	for _, n := range a.list.RunningMembers() {
		if n.Name == m.Name {
			return "is hidden, but still runs"
		}
	}
	addr, _ := netip.ParseAddrPort(m.Addr)
	if _, err := a.list.PingContext(ctx, m.Name, net.UDPAddrFromAddrPort(addr)); err == nil {
		return "answers pings at " + m.Addr
	}
	return ""
}
