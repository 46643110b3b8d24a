package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/serf"
)

// brokenPipe is SIGPIPE, a name that not every platform has. It would end the member together
// with the program that reads its output.
const brokenPipe = syscall.Signal(13)

func agentCommand(args []string, std streams) int {
	var o agentOptions
	if status, ok := parseFlags(o.flags(), args, std); !ok {
		return status
	}
	conf, err := o.config(std.err)
	if err != nil {
		fmt.Fprintf(std.err, "memberlist agent: %v\nSee: memberlist help agent\n", err)
		return exitUsage
	}
	// There is room for two signals, because a second one ends the leaving.
	stop := make(chan os.Signal, 2)
	signal.Notify(stop, os.Interrupt, syscall.SIGTERM)
	defer signal.Stop(stop)
	signal.Ignore(brokenPipe)
	return runAgent(&o, conf, std, stop)
}

// runAgent runs one member until a signal arrives on stop.
func runAgent(o *agentOptions, conf *memberlist.Config, std streams, stop <-chan os.Signal) int {
	events := &printer{self: conf.Name, json: o.events == "json", now: time.Now, w: std.out}
	list, err := newMember(o, conf, events)
	if _, ok := errors.AsType[*serf.SizeError](err); ok {
		fmt.Fprintf(std.err, "memberlist agent: -tag: %v\n", err)
		return exitUsage
	}
	if err != nil {
		fmt.Fprintf(std.err, "memberlist agent: %v\n", err)
		return exitFailed
	}

	ctx, cancel := context.WithCancel(context.Background())
	var loops sync.WaitGroup // the goroutine that joins; it ends with ctx
	defer loops.Wait()
	defer list.Shutdown()
	defer cancel()

	failed := make(chan error, 1)
	joined := make(chan struct{})
	loops.Go(func() {
		defer close(joined)
		err := join(ctx, list, o.join, conf.Slog)
		// A seed of this library refuses by a RemoteError, which has only the text of its VersionError.
		if err != nil && strings.Contains(err.Error(), "delegate protocol version") {
			fmt.Fprintln(std.err, "memberlist agent:", plainHint(o.plain))
		}
		if err != nil && o.joinOnce {
			failed <- err
		}
	})
	if m, ok := list.(*serfMember); ok && o.stdin {
		// Do not wait for this goroutine: a read from a terminal cannot be interrupted.
		go func() {
			<-joined // or a query from a pipe would ask only this member
			m.stdinLoop(std)
		}()
	}

	select {
	case err := <-failed:
		fmt.Fprintf(std.err, "memberlist agent: cannot join: %v\n", err)
		return exitFailed
	case <-stop:
	}
	// A seed may list this member already. Without the seed's answer, Leave has nobody to tell.
	select {
	case <-joined:
	case <-time.After(conf.ProbeTimeout):
	}
	return leave(list, o.leaveTimeout, events, std, stop)
}

// join contacts the addresses once. The Memberlist itself tries again later (see
// HealInterval): addresses that have never answered, and all of them when this member is
// alone. So an agent may be started before the others.
func join(ctx context.Context, list member, addrs []string, log *slog.Logger) error {
	if len(addrs) == 0 {
		return nil
	}
	_, err := list.JoinContext(ctx, addrs)
	if ctx.Err() != nil {
		return nil
	}
	if status := list.Status(); status.Alone {
		log.Warn("no other member yet; joining goes on", "status", status)
	} else {
		log.Info("joined", "status", status)
	}
	return err
}

// plainHint says what to do about a cluster whose delegates speak another protocol.
func plainHint(isPlain bool) string {
	if isPlain {
		return "that cluster is not plain memberlist. If its members are agents or use Serf, start this agent without -plain and -meta."
	}
	return "that cluster does not speak Serf's protocol. If its members are plain memberlist programs, start this agent with -plain."
}

// signalEcho is how long after a signal another one is ignored: the terminal and the
// parent process may both pass on the same Ctrl-C.
const signalEcho = time.Second

// leave makes the member leave the cluster and returns the exit status. After signalEcho
// another signal ends it at once.
func leave(list member, timeout time.Duration, events *printer, std streams, stop <-chan os.Signal) int {
	events.print(event{Event: "leaving"})
	left := make(chan error, 1)
	go func() { left <- list.Leave(timeout) }() // ends after timeout or with Shutdown
	var err error
	for began, done := time.Now(), false; !done; {
		select {
		case err = <-left:
			done = true
		case <-stop:
			if time.Since(began) > signalEcho {
				fmt.Fprintln(std.err, "memberlist agent: second signal; others will report this member as failed")
				return exitFailed
			}
		}
	}
	if err != nil {
		fmt.Fprintf(std.err, "memberlist agent: leaving: %v; others may report this member as failed\n", err)
		return exitFailed
	}
	if err := list.Shutdown(); err != nil {
		fmt.Fprintf(std.err, "memberlist agent: shutdown: %v\n", err)
		return exitFailed
	}
	events.print(event{Event: "stopped"})
	return exitOK
}
