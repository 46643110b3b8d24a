package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/swimguard/memberlist/internal/backport"
	"github.com/swimguard/memberlist/seeds"
	"github.com/swimguard/memberlist/serf"
)

// dryRun is a start that keeps no port, changes no file and contacts no member, because the agent may be running.
type dryRun struct {
	*Options
	log *slog.Logger
}

// DryRun finds what Load leaves to the start, in the words of the start. It returns an error only for what is wrong
// on every host, for every user and at every moment, so that good settings pass beside the agent that runs with them.
func (o *Options) DryRun() (warnings []string, err error) {
	var mu sync.Mutex // the member of the rehearsal logs from its goroutines
	r := dryRun{o, slog.New(lineHandler{level: slog.LevelWarn, write: func(_ time.Time, _ slog.Level, text string) {
		mu.Lock()
		defer mu.Unlock()
		text = strings.TrimPrefix(text, "agent: ")
		if o.serf.invokedAsSerf {
			text = withSerfsFlags(text)
		}
		if !slices.Contains(warnings, text) {
			warnings = append(warnings, text)
		}
	}})}
	o.warnOfOpenSecrets(r.log.Warn)
	o.warnOfMistakes(r.log.Warn, o.mapMode)
	for _, warning := range o.handlerWarnings() {
		r.log.Warn(warning)
	}
	r.otherFiles()
	if err := cmp.Or(r.ports(), r.socketFile(), r.snapshot(), r.member(),
		r.seedFiles("start-join", o.startSeeds, len(o.serf.startJoin) > 0), r.seedFiles("join", o.seeds, o.joinOnce)); err != nil {
		return nil, err
	}
	return warnings, nil
}

// wouldFail warns of an error, which may be nil, that would end a start on this host, by this user and now.
func (r dryRun) wouldFail(err error) {
	if errors.Is(err, errAddrInUse) || errors.Is(err, errSocketInUse) {
		r.log.Warn("the start would fail, unless it replaces the process that listens there: " + err.Error())
	} else if err != nil {
		r.log.Warn("the start would fail on this host, for this user: " + err.Error())
	}
}

// ports listens on each port for a moment.
func (r dryRun) ports() error {
	type use struct {
		flag string
		*net.TCPAddr
	}
	var used []use
	for _, l := range []struct{ flag, addr string }{
		{"bind", net.JoinHostPort(r.Config.BindAddr, strconv.Itoa(r.Config.BindPort))}, {"http", r.http}, {"serf-rpc", r.rpc.addr},
	} {
		_, port, err := net.SplitHostPort(l.addr)
		if err != nil { // the flag is not given
			continue
		} else if _, err := net.LookupPort("tcp", port); err != nil {
			return fmt.Errorf("-%s %q: %q is not a port, 0 to 65535", l.flag, l.addr, port)
		}
		if err := tryPort(l.addr, l.flag == "bind"); err != nil && l.flag == "bind" {
			r.wouldFail(bindError(err))
		} else if err != nil {
			r.wouldFail(fmt.Errorf("-%s: %w", l.flag, err))
		}
		at, err := net.ResolveTCPAddr("tcp", l.addr)
		if err != nil || at.Port == 0 {
			continue
		}
		isAll := func(ip net.IP) bool { return ip == nil || ip.IsUnspecified() }
		for _, u := range used {
			sharesIP := u.IP.Equal(at.IP) || isAll(u.IP) || isAll(at.IP)
			if u.Port == at.Port && sharesIP {
				return fmt.Errorf("-%s and -%s both have the port %d", u.flag, l.flag, at.Port)
			}
		}
		used = append(used, use{l.flag, at})
	}
	return nil
}

func tryPort(addr string, udpToo bool) error {
	tcp, err := net.Listen("tcp", addr)
	if err != nil {
		return err
	}
	tcp.Close()
	if !udpToo {
		return nil
	}
	udp, err := net.ListenPacket("udp", addr)
	if err != nil {
		return err
	}
	return udp.Close()
}

// member creates the member as the start does, but on any free port and without its files. So it knows no other member.
func (r dryRun) member() error {
	try := func(ip string) error {
		o := *r.Options
		o.keyFile = ""
		o.serf.tagsFile = ""
		o.serf.conf.SnapshotPath = ""
		o.Config = o.Config.Clone()
		o.Config.BindAddr, o.Config.BindPort = ip, 0
		a := &Agent{o: &o, log: r.log}
		if err := a.createMember(inbox{events: make(chan serf.Event, 16)}); err != nil {
			return err
		}
		return a.member().Shutdown()
	}
	err := try(r.Config.BindAddr)
	if _, listening := backport.AsType[*net.OpError](err); listening { // ports has said that
		return nil
	} else if err != nil && try("127.0.0.1") == nil { // this host has no address to advertise
		r.wouldFail(err)
		return nil
	}
	return err
}

// seedFiles reads the files of a flag for seeds. It asks no name server, because its context has ended.
func (r dryRun) seedFiles(flag string, source seeds.Source, mustJoin bool) error {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	found, err := source(ctx)
	if _, asksDNS := backport.AsType[*net.DNSError](err); mustJoin && len(found) == 0 && !asksDNS {
		return fmt.Errorf("-%s: %w", flag, cmp.Or(err, errNoSeeds))
	} else if err == nil {
		return nil
	}
	r.warnUnlessDNS(flag, err)
	return nil
}

// warnUnlessDNS logs each of the joined errors of a source of seeds, except for the lookups, which a rehearsal does not make.
func (r dryRun) warnUnlessDNS(flag string, err error) {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		for _, part := range joined.Unwrap() {
			r.warnUnlessDNS(flag, part)
		}
	} else if !errors.As(err, new(*net.DNSError)) {
		r.log.Warn("-" + flag + ": " + err.Error())
	}
}
