package agent

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/backport"
	"github.com/swimguard/memberlist/internal/layer"
	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/wait"
)

// A member is plain or uses package serf from its start to its end, and the two kinds refuse each other. The agents of
// the first release are plain, and their command lines do not say so. So an agent with such a command line follows its
// cluster: if it has never had another member, and an address of -join turns out to be plain, it starts again as a
// plain member. A member that calls this agent has no such effect, because any non-member could do that.

// plainFlags are the flags with which an agent may follow its cluster. Any other flag, also -plain=false, fixes its kind.
var plainFlags = []string{
	"advertise", "bind", "events", "join", "join-once", "key", "key-file", "label", "leave-timeout", "log", "meta", "name",
	"profile", "reclaim", "socket", "stdin", "snapshot", "rejoin", "tags-file", "hide-payloads",
}

// metOtherKind reports whether a join has failed between a plain member, whose delegate has the version 0, and one
// that is not plain. Either side may have noticed that.
func metOtherKind(err error) bool {
	own, ok := backport.AsType[*memberlist.VersionError](err)
	if ok && own.Delegate {
		return own.Version == 0 || own.Max == 0
	}
	return errors.Is(err, reason.ErrPlainAndSerf)
}

var errPlainCluster = errors.New("the cluster is plain")

// mayFollow reports whether an agent with these options may become plain.
func (o *Options) mayFollow() bool {
	if o.plain || o.serf.invokedAsSerf || slices.ContainsFunc(o.join, isList) {
		return false
	}
	needsSerf := func(s Setting) bool { return s.Source != "default" && !slices.Contains(plainFlags, s.Name) }
	return !slices.ContainsFunc(o.Settings, needsSerf)
}

// noticePlainCluster closes a.plainCluster and reports true if the agent is to start again as a plain member.
func (a *Agent) noticePlainCluster() bool {
	if !a.o.mayFollow() || a.ready.Load() || !metOtherKind(layer.Of(a.list).Joiner.JoinError()) {
		return false
	}
	close(a.plainCluster)
	return true
}

// awaitPlainCluster is for seeds that start after this agent. It returns when the agent has had another member,
// or with the result of noticePlainCluster.
func (a *Agent) awaitPlainCluster() (plain bool) {
	if len(a.o.join) == 0 {
		return false
	}
	for a.o.mayFollow() && !a.ready.Load() && wait.Sleep(a.ctx, aloneCheckInterval) {
		if a.noticePlainCluster() {
			return true
		}
	}
	return false
}

// startPlain starts the plain agent that takes the place of a, which is closed. It has the same address and keys.
func (a *Agent) startPlain() (*Agent, error) {
	o := *a.o
	o.plain = true
	o.followed = true
	o.keyVersion = a.current.Load().keyVersion
	o.Config = a.unusedConfig
	o.Config.BindPort, o.Config.AdvertisePort = a.o.Config.BindPort, a.o.Config.AdvertisePort
	return startAgent(&o, a.rawProcess, a.input)
}

// kindAdviser is a slog.Handler that adds the cause and the remedy to a line about a member of the other kind.
// A handler gets errors only as text.
type kindAdviser struct {
	slog.Handler
	plain bool // the kind of this agent
}

func (h kindAdviser) Handle(ctx context.Context, r slog.Record) error {
	found := false
	r.Attrs(func(attr slog.Attr) bool {
		text := attr.Value.String()
		found = reason.Says(text, reason.ErrPlainAndSerf) && !strings.Contains(text, "start this agent") // join has added that
		return !found
	})
	if found {
		remedy := "The other node is plain memberlist, and this agent speaks Serf's protocol. To form one cluster, start this agent with -plain."
		if h.plain {
			remedy = "This agent is plain memberlist, and the other node is not. To form one cluster, start all agents with -plain, or all without -plain and -meta."
		}
		r = r.Clone()
		r.AddAttrs(slog.String("remedy", remedy))
	}
	return h.Handler.Handle(ctx, r)
}

func (h kindAdviser) WithAttrs(attrs []slog.Attr) slog.Handler {
	return kindAdviser{h.Handler.WithAttrs(attrs), h.plain}
}

func (h kindAdviser) WithGroup(name string) slog.Handler {
	return kindAdviser{h.Handler.WithGroup(name), h.plain}
}
