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

// A member is either plain (memberlist only) or uses package serf, for as long as it runs, and the
// two kinds refuse each other. The agents of the first release are plain, although their command
// lines have no -plain. An upgraded agent with such a command line could not join them. So it
// follows its cluster: if it has never had another member, and an address of -join turns out to be
// plain, it restarts as a plain member. An incoming join never causes this restart, because any
// non-member could send one.

// plainFlags are the flags with which the agent may restart as a plain member (without package
// serf). Any other flag, even -plain=false, prevents that.
var plainFlags = []string{
	"advertise", "bind", "events", "join", "join-once", "key", "key-file", "label", "leave-timeout", "log", "meta", "name",
	"profile", "reclaim", "socket", "stdin", "snapshot", "rejoin", "tags-file", "hide-payloads",
}

// metOtherKind reports whether err means that a join has failed because one member is plain (its
// delegate version is 0) and the other is not. The error may come from either side.
func metOtherKind(err error) bool {
	own, ok := backport.AsType[*memberlist.VersionError](err)
	if ok && own.Delegate {
		return own.Version == 0 || own.Max == 0
	}
	return errors.Is(err, reason.ErrPlainAndSerf)
}

var errPlainCluster = errors.New("the cluster is plain")

// mayFollow reports whether an agent with these options may restart as a plain member.
func (o *Options) mayFollow() bool {
	if o.plain || o.serf.invokedAsSerf || slices.ContainsFunc(o.join, isList) {
		return false
	}
	needsSerf := func(s Setting) bool { return s.Source != "default" && !slices.Contains(plainFlags, s.Name) }
	return !slices.ContainsFunc(o.Settings, needsSerf)
}

// noticePlainCluster reports whether the agent must restart as a plain member. If so, it closes
// a.plainCluster.
func (a *Agent) noticePlainCluster() bool {
	if !a.o.mayFollow() || a.ready.Load() || !metOtherKind(layer.Of(a.list).Joiner.JoinError()) {
		return false
	}
	close(a.plainCluster)
	return true
}

// awaitPlainCluster repeats noticePlainCluster, for seeds that start later than this agent. It
// returns true if a seed turns out to be plain, and false once the agent has had another member or
// stops.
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

// startPlain starts a plain agent that replaces a, with the same address and keys. a must be closed
// already.
func (a *Agent) startPlain() (*Agent, error) {
	o := *a.o
	o.plain = true
	o.followed = true
	o.keyVersion = a.current.Load().keyVersion
	o.Config = a.unusedConfig
	o.Config.BindPort, o.Config.AdvertisePort = a.o.Config.BindPort, a.o.Config.AdvertisePort
	return startAgent(&o, a.rawProcess, a.input)
}

// kindAdviser is a slog.Handler that adds the remedy to a line about a mismatch of plain and Serf
// members. It gets errors only as text.
type kindAdviser struct {
	slog.Handler
	plain bool // whether this agent is plain
}

func (h kindAdviser) Handle(ctx context.Context, r slog.Record) error {
	found := false
	r.Attrs(func(attr slog.Attr) bool {
		text := attr.Value.String()
		// Skip a line to which explainJoin has already added the remedy.
		found = reason.Says(text, reason.ErrPlainAndSerf) && !strings.Contains(text, "start this agent")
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
