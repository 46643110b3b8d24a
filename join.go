package memberlist

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/resolve"
	"github.com/swimguard/memberlist/internal/swim"
)

// joinParallel is how many addresses Join contacts at a time. With fewer, a list of seeds that are
// mostly down would take minutes. With many more, a node would send a large state hundreds of
// times at once.
const joinParallel = 8

// Join connects this node to a cluster through some of its members. It
// contacts every address of the list, up to eight at a time, exchanges states
// with each, and returns how many exchanges succeeded. The error is nil if at least one did, or if
// the list is empty; otherwise it is a *JoinError with all the reasons.
//
// After a *JoinError the node goes on trying the addresses in the background (see
// Config.HealInterval). So a program need not end because its seeds have not started yet.
// It also tries an address again while the member that was there is gone, and joins the node there if that has
// the same name. So seeds may restart. An address at which a MergeDelegate has refused the join is not tried again.
//
// An address is `[name/]host[:port]`, with IPv6 addresses in brackets if a
// port follows. A host name stands for all its addresses, each of which counts.
// Without a port Config.BindPort is used. The name goes to the transport only.
//
// When Join returns, the new members are in Members, their NotifyJoin
// has returned and so has MergeRemoteState. The package documentation has the
// exceptions, for example when an event callback calls Join. The others learn
// of this node a little later.
//
// Contacting an address takes up to three times Config.TCPTimeout. That rises to nine times
// if a busy seed of a large cluster refers this node to a member that is silent. Joining
// again, and joining oneself, is harmless. After Leave the error is ErrLeft,
// after Shutdown ErrShutdown, and nothing is done.
func (m *Memberlist) Join(existing []string) (int, error) {
	return m.JoinContext(context.Background(), existing)
}

// JoinContext is Join limited by ctx: when it ends, addresses that have not
// been joined yet fail with its cause.
func (m *Memberlist) JoinContext(ctx context.Context, existing []string) (int, error) {
	within := m.currentCallback()
	if err := m.usable(); err != nil {
		return 0, err
	}
	ctx, cancel := m.bind(ctx)
	defer cancel()
	release := m.holdUserData()
	defer release()
	j := &joining{m: m, ctx: ctx, results: make(chan joinResult, joinParallel)}
	for i, arg := range existing {
		j.todo = append(j.todo, joinTask{position: []int{i}, arg: arg})
	}
	joined, outcomes := 0, make([]seedOutcome, len(existing))
	for j.start(); j.running > 0; j.start() {
		r := <-j.results
		j.running--
		err, outcome := r.err, &outcomes[r.task.position[0]]
		if err == nil && r.task.resolved {
			resident := r.remote.residentAt(r.task.to)
			if err = m.judgeAndMerge(r.remote); err == nil {
				within = m.tellJoined(ctx, within, r.remote)
				joined++
				outcome.residents = append(outcome.residents, resident)
				// Programs expect that Join counts this node's own address. But that address has brought no member.
				if r.task.to.Addr != nodeEndpoint(m.LocalNode()).Addr {
					outcome.answered = true
					release()
				}
			}
		}
		if err != nil {
			if j.fail(r.task, err); errors.Is(err, ErrMergeRejected) {
				outcome.refused = true
			} else {
				outcome.failed = true
			}
			continue
		}
		for i, to := range r.found {
			j.todo = append(j.todo, joinTask{position: append(slices.Clone(r.task.position), i), resolved: true, to: to})
		}
	}
	m.rememberSeeds(existing, outcomes)
	err := j.joinError()
	if len(existing) > 0 { // the first node of a cluster has no address to join
		m.noteJoin(err.Unwrap())
	}
	if joined > 0 || len(err.Failures) == 0 {
		return joined, nil
	}
	if m.closing.Load() {
		return 0, fmt.Errorf("%w: %w", ErrShutdown, err)
	}
	return 0, err
}

// JoinIf joins through an address that may belong to another cluster by now, such as one from a
// file. It reads the members of the node there, and joins only if ours returns true for them.
// Otherwise neither side learns of the other, and the error is ErrMergeRejected. Unlike Join, it
// does not make this node try the address again later.
func (m *Memberlist) JoinIf(ctx context.Context, at Address, ours func(members []*Node) bool) error {
	within, to := m.currentCallback(), parseEndpoint(at.Addr, at.Name)
	if err := m.usable(); err != nil {
		return err
	}
	ctx, cancel := m.bind(ctx)
	defer cancel()
	remote, err := m.readTable(ctx, to)
	if err != nil {
		return err
	}
	if !ours(m.asNodes(remote)) {
		return ErrMergeRejected
	}
	if remote, err = m.exchange(ctx, to, true); err != nil {
		return err
	}
	if err := m.judgeAndMerge(remote); err != nil {
		return err
	}
	m.tellJoined(ctx, within, remote)
	return nil
}

// JoinUntil calls Join again and again until this node has another member. Before each
// attempt it calls addresses for the list to join, because a file or a cloud API may know more by
// then. A DNS name can be returned as it is, because Join looks it up each time. An error of
// addresses or of Join does not end JoinUntil. The pause between two attempts grows from
// about one second to about half a minute.
//
// The error is nil when there is another member. When ctx ends first, the error matches its
// cause and the error of the last attempt. After Leave it is ErrLeft, after Shutdown
// ErrShutdown.
func (m *Memberlist) JoinUntil(ctx context.Context, addresses func(context.Context) ([]string, error)) error {
	var last error
	next, pause := time.Now(), time.Second
	for {
		if err := m.usable(); err != nil {
			return err
		}
		if !m.alone() {
			return nil
		}
		if ctx.Err() != nil {
			return errors.Join(context.Cause(ctx), last)
		}
		if !time.Now().Before(next) {
			last = cmp.Or(m.joinFrom(ctx, addresses), errNobodyElse)
			next = time.Now().Add(pause/2 + rand.N(pause))
			pause = min(2*pause, 30*time.Second)
			continue
		}
		select {
		case <-ctx.Done():
		case <-m.ctx.Done(): // Shutdown
		case <-time.After(time.Second / 2): // another node may have joined this one
		}
	}
}

func (m *Memberlist) joinFrom(ctx context.Context, addresses func(context.Context) ([]string, error)) error {
	ctx, cancel := m.bind(ctx)
	defer cancel()
	found, err := addresses(ctx)
	switch {
	case err == nil && len(found) == 0:
		m.noteJoin(nil)
	case err == nil:
		_, err = m.JoinContext(ctx, found)
	case ctx.Err() == nil:
		m.noteJoin([]error{err})
		m.log.Write(logs.NoAddresses, err)
	}
	return err
}

// joining is one call of Join. It belongs to the goroutine of the caller, which merges the tables.
// Other goroutines resolve names and exchange states.
type joining struct {
	m        *Memberlist
	ctx      context.Context
	todo     []joinTask
	running  int
	results  chan joinResult // has room for the results of all running tasks
	failures []joinFailure
}

// joinTask is an argument to resolve or an address to contact.
type joinTask struct {
	position []int // position of the argument, and of the address among its addresses
	arg      string
	resolved bool
	to       swim.Endpoint
}

// joinResult is how a task ended.
type joinResult struct {
	task   joinTask
	found  []swim.Endpoint // of an argument
	remote *remoteState    // of an address
	err    error
}

// joinFailure is a failure with the position of its task.
type joinFailure struct {
	order []int
	JoinFailure
}

// start begins as many tasks as may run.
func (j *joining) start() {
	for len(j.todo) > 0 && j.running < joinParallel {
		task := j.todo[0]
		j.todo = j.todo[1:]
		switch {
		case j.ctx.Err() != nil:
			j.fail(task, context.Cause(j.ctx))
		case !j.m.loops.Enter():
			j.fail(task, ErrShutdown)
		default:
			j.running++
			go j.run(task)
		}
	}
}

// run performs one task. Join starts it and waits for its result. It ends with ctx at the latest;
// Shutdown ends ctx, and waits for run in m.loops.
func (j *joining) run(task joinTask) {
	defer j.m.loops.Leave()
	r := joinResult{task: task}
	if task.resolved {
		r.remote, r.err = j.m.exchange(j.ctx, task.to, true)
	} else {
		r.found, r.err = j.m.resolve(j.ctx, task.arg)
	}
	j.results <- r
}

// resolve returns the addresses that an argument of Join stands for.
func (m *Memberlist) resolve(ctx context.Context, arg string) ([]swim.Endpoint, error) {
	r := resolve.Resolver{
		Port:       uint16(m.config.BindPort),
		ConfigPath: m.config.dnsConfigPath(),
		FellBack:   func(host string, err error) { m.log.Write(logs.LookupFellBack, host, err) },
		System:     net.DefaultResolver.LookupNetIP,
	}
	name, addrs, err := r.Resolve(ctx, arg)
	found := make([]swim.Endpoint, len(addrs))
	for i, addr := range addrs {
		found[i] = swim.Endpoint{Addr: addr, Name: name}
	}
	return found, err
}

// fail records why a task has failed.
func (j *joining) fail(task joinTask, err error) {
	f := joinFailure{task.position, JoinFailure{Address: task.arg, Unresolved: true, Err: err}}
	if task.resolved {
		f.Address, f.Unresolved = task.to.String(), false
		j.m.log.Write(logs.JoinFailed, f.Address, err)
	} else {
		j.m.log.Write(logs.ResolveFailed, f.Address, err)
	}
	j.failures = append(j.failures, f)
}

// joinError lists the failures in the order of the arguments.
func (j *joining) joinError() *JoinError {
	slices.SortFunc(j.failures, func(a, b joinFailure) int { return slices.Compare(a.order, b.order) })
	e := &JoinError{Failures: make([]JoinFailure, len(j.failures))}
	for i, f := range j.failures {
		e.Failures[i] = f.JoinFailure
	}
	return e
}
