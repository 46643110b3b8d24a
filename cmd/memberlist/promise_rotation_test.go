package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/agent"
	"github.com/swimguard/memberlist/internal/test/promise"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// After any step of a key rotation that reported success, and any restart, all healthy agents still
// form one cluster.
//
// The operator is hasty: steps come in any order, from several agents, and during faults. But as
// docs/operations.md says, those agents list all members, and there is one new key at a time.
func TestPromiseKeyRotation(t *testing.T) {
	promise.Check(t, testkit.Sample[uint64](t, 35, 2), func(r *promise.Run) {
		k := newRotationRun(r)
		for round := range 2 {
			for range 4 + r.Rand.IntN(12) {
				k.stepDuring(k.disturb)
			}
			k.repair()
			k.checkOneCluster()
			k.restart()
			k.checkOneCluster()
			if r.OneIn(3) {
				k.note("roll back")
				time.Sleep(time.Minute)
				k.old, k.new = k.new, k.old
			} else {
				k.finish()
				k.old = k.new
				k.new = rotationKey(round + 2)
			}
		}
	})
}

// rotationKey returns a key in base64 that is easy to read in the log.
func rotationKey(n int) string { return fmt.Sprintf("key%dAAAAAAAAAAAAAAAAAA==", n) }

type rotationRun struct {
	*fleet
	old, new string
	next     int // the index in rotationSteps that the manual's loop has reached

	// left has, for each kind of step, the hosts that had left during one. The manual says that they
	// can miss it.
	left    map[string][]string
	checked time.Time // when the agents were last seen to form one cluster
}

var rotationSteps = []string{"install", "use", "remove"}

func newRotationRun(r *promise.Run) *rotationRun {
	k := &rotationRun{old: rotationKey(0), new: rotationKey(1), left: map[string][]string{}}
	hosts := hostNames(promise.OneOf(r, 2, 3, 3, 4, 5, 8))
	common := []string{joinFlag(2 + r.Rand.IntN(len(hosts)-1)), "-seal", promise.OneOf(r, "compatible", "required")}
	r.Logf("%d agents with %v", len(hosts), common)
	k.fleet = newFleet(r, hosts, func(p *agentProcess) []string {
		return append([]string{"-key-file", p.host + ".keys"}, common...)
	})
	for _, host := range hosts {
		k.writeKeys(host, k.old)
	}
	k.faults.Add(hosts...)
	k.checkOneCluster()
	return k
}

func (k *rotationRun) writeKeys(host string, keys ...string) {
	if err := os.WriteFile(host+".keys", []byte(strings.Join(keys, "\n")+"\n"), 0o600); err != nil {
		k.Fatal(err)
	}
}

// keysOf returns the keys in the file of a host, the primary one first.
func (k *rotationRun) keysOf(host string) []string {
	text, err := os.ReadFile(host + ".keys")
	if err != nil {
		k.Fatal(err)
	}
	return strings.Fields(string(text))
}

// obstacleOf returns the temporary file of a key file. A directory in its place stops even root.
func obstacleOf(host string) string { return host + ".keys.compact" }

// setWritable decides whether the agent of a host can replace its key file.
func (k *rotationRun) setWritable(host string, writable bool) {
	synctest.Wait() // no agent is in the middle of a write
	err := os.RemoveAll(obstacleOf(host))
	if err == nil && !writable {
		k.note("%s cannot write its key file", host)
		err = os.MkdirAll(obstacleOf(host)+"/x", 0o700)
	}
	if err != nil {
		k.Fatal(err)
	}
}

// disturb may begin or end a fault, or restart or reload an agent.
func (k *rotationRun) disturb() {
	time.Sleep(k.Between(0, promise.OneOf(k.Run, 10*time.Millisecond, time.Second)))
	running := k.faults.Running()
	lasting := k.faults.Lasting()
	switch n := k.Rand.IntN(12); {
	case n < 2 && len(lasting) > 0, n < 4 && len(lasting) > 1, len(running) == 0:
		k.faults.End(promise.OneOf(k.Run, lasting...))
	case n < 4:
		hosts := promise.SomeOf(k.Run, 1+k.Rand.IntN(len(k.hosts)/2), k.hosts)
		k.faults.Begin(k.draw(hosts, promise.Cut, promise.Lossy, promise.Slow, promise.Kill, promise.PowerOff, promise.Leave))
	case n < 6:
		k.faults.End(k.faults.Begin(k.draw(promise.SomeOf(k.Run, 1, running), promise.Kill, promise.Leave)))
	case n < 7:
		k.faults.Roll(promise.SomeOf(k.Run, 1+k.Rand.IntN(len(running)), running), 1, k.Between(0, 2*time.Second))
	case n < 8:
		k.command(k.anyRunning(), "reload")
	case n < 9:
		k.setWritable(promise.OneOf(k.Run, k.hosts...), k.OneIn(2))
	}
}

func (k *rotationRun) stepLine(action string) string {
	if action == "remove" {
		return "keys remove " + k.old
	}
	return "keys " + action + " " + k.new
}

// stepDuring takes a step on one or two agents, and calls disturb meanwhile.
func (k *rotationRun) stepDuring(disturb func()) {
	index := promise.OneOf(k.Run, k.next, k.next, k.Rand.IntN(len(rotationSteps)))
	action := rotationSteps[index]
	begin := time.Now()
	agents := k.chooseAgents(action, promise.OneOf(k.Run, 1, 1, 2))
	succeeded := make([]bool, len(agents))
	ended := make([]time.Time, len(agents))
	var steps sync.WaitGroup
	for i, p := range agents {
		steps.Go(func() {
			succeeded[i] = k.command(p, k.stepLine(action))
			ended[i] = time.Now()
		})
	}
	disturb()
	steps.Wait()
	for i, p := range agents {
		k.noteLeaves(action, begin, ended[i])
		if succeeded[i] {
			k.Count("steps that succeeded: "+action, 1)
			k.checkTaken(action, p, begin, ended[i])
			k.next = (index + 1) % len(rotationSteps)
		} else {
			k.Count("steps that failed: "+action, 1)
		}
	}
	time.Sleep(k.Between(0, promise.OneOf(k.Run, 0, 2*time.Second, 15*time.Second)))
}

// chooseAgents draws up to n agents that list all members, and notes those that they list as left.
func (k *rotationRun) chooseAgents(action string, n int) (agents []*agentProcess) {
	for _, host := range promise.SomeOf(k.Run, len(k.hosts), k.faults.Running()) {
		listed := k.members(k.latest[host])
		if len(listed) < len(k.hosts) || len(agents) == n {
			continue
		}
		agents = append(agents, k.latest[host])
		for name, m := range listed {
			if m.State == "left" {
				k.left[action] = append(k.left[action], name)
			}
		}
	}
	return agents
}

// noteLeaves notes the hosts that were leaving or gone at some time from begin to end.
func (k *rotationRun) noteLeaves(action string, begin, end time.Time) {
	for _, f := range k.faults.History {
		if f.Kind == promise.Leave && f.Overlaps(begin, end) {
			k.left[action] = append(k.left[action], f.Hosts...)
		}
	}
}

// hadLeft reports whether a host had left during a step of one of these kinds.
func (k *rotationRun) hadLeft(host string, actions ...string) bool {
	return slices.ContainsFunc(actions, func(action string) bool { return slices.Contains(k.left[action], host) })
}

// checkTaken checks that a step which has succeeded on p is in the key file of each healthy agent.
func (k *rotationRun) checkTaken(action string, p *agentProcess, begin, end time.Time) {
	isHealthy := func(host string) bool {
		return !k.hadLeft(host, rotationSteps...) && !k.hadFault(host, begin.Add(-healthyAfter), end)
	}
	for _, host := range k.hosts {
		if !isHealthy(p.host) || !isHealthy(host) {
			continue
		}
		keys := k.keysOf(host)
		isTaken := map[string]bool{"install": slices.Contains(keys, k.new), "use": keys[0] == k.new, "remove": !slices.Contains(keys, k.old)}
		k.Count("key files that must have a step", 1)
		if !isTaken[action] {
			k.Errorf("%s has succeeded on %s, but %s has %v; want the step in its file", k.stepLine(action), p.id, host, keys)
		}
	}
}

// repair ends all faults, and puts the new key first on the hosts that have left and missed a step.
func (k *rotationRun) repair() {
	k.faults.EndAll()
	time.Sleep(time.Second)
	var isNewUsed, isOldRemoved bool
	for _, host := range k.hosts {
		if _, err := os.Stat(obstacleOf(host)); err == nil {
			k.setWritable(host, true)
			k.command(k.latest[host], "keys list") // makes the agent save its keys
		}
		keys := k.keysOf(host)
		isNewUsed = isNewUsed || keys[0] == k.new
		isOldRemoved = isOldRemoved || !slices.Contains(keys, k.old)
	}
	for _, host := range k.hosts {
		keys := k.keysOf(host)
		cannotRead := isNewUsed && !slices.Contains(keys, k.new)
		cannotBeRead := isOldRemoved && keys[0] == k.old
		if cannotRead && k.hadLeft(host, "use") || cannotBeRead && k.hadLeft(host, "remove") {
			k.Count("exception: agents that had left, and missed a step", 1)
			k.note("%s has %v, and gets the new key", host, keys)
			down := k.faults.Begin(&promise.Fault{Kind: promise.Kill, Hosts: []string{host}})
			k.writeKeys(host, k.new, k.old)
			k.faults.End(down)
		}
	}
}

// restart rolls all agents, or kills some or all at once, so that they read their key files.
func (k *rotationRun) restart() {
	if k.OneIn(2) {
		k.faults.Roll(k.hosts, 1, k.Between(0, 3*time.Second))
		return
	}
	n := promise.OneOf(k.Run, len(k.hosts), 1+k.Rand.IntN(len(k.hosts)))
	f := k.faults.Begin(k.draw(promise.SomeOf(k.Run, n, k.hosts), promise.Kill, promise.PowerOff))
	time.Sleep(k.Between(0, 10*time.Second))
	k.faults.End(f)
}

// finish runs the loop of the manual, which must now succeed at once.
func (k *rotationRun) finish() {
	p := k.anyRunning()
	for _, action := range rotationSteps {
		if !k.command(p, k.stepLine(action)) {
			k.Fatalf("%s has failed on %s without a fault, want success", k.stepLine(action), p.id)
		}
	}
	k.next = 0
	for _, host := range k.hosts {
		if keys := k.keysOf(host); !slices.Equal(keys, []string{k.new}) {
			k.Fatalf("after the rotation %s has %v, want only %s", host, keys, k.new)
		}
	}
	k.checkOneCluster()
}

// listedWithin is how long after its last fault a member is listed, even if it has failed often.
const listedWithin = healthyAfter + 30*time.Second + time.Minute

// checkOneCluster waits until each agent lists all as alive and they answer a query. It also checks
// that no healthy agent has reported another as failed since the last call.
func (k *rotationRun) checkOneCluster() {
	deadline := time.Now().Add(listedWithin)
	for why := k.whyApart(); why != ""; why = k.whyApart() {
		if time.Now().After(deadline) {
			for _, host := range k.hosts {
				k.Logf("%s has %v", host, k.keysOf(host))
			}
			k.Fatalf("%v after the last fault, want one cluster, but %s", listedWithin, why)
		}
	}
	k.note("one cluster")
	k.Count("checks for one cluster", 1)
	for _, p := range k.all {
		for _, line := range decodeLines[agent.Line](k.Run, p.output()) {
			isExcused := func(host string) bool {
				return k.hadLeft(host, "use", "remove") || k.hadFault(host, line.Time.Add(-healthyAfter), line.Time)
			}
			if line.Event.Event == "failed" && line.Time.After(k.checked) && !isExcused(p.host) && !isExcused(line.Name) {
				k.Errorf("%s reported %s as failed at %s (%s), want no failure among healthy agents", p.id, line.Name, clockOf(line.Time), line.Text)
			}
		}
	}
	k.checked = time.Now()
	clear(k.left)
}

// whyApart waits a little, and says why the agents are not one cluster, or returns "".
func (k *rotationRun) whyApart() string {
	time.Sleep(2 * time.Second)
	for _, host := range k.hosts {
		if out, code := k.latest[host].exec(fmt.Sprint("members -expect ", len(k.hosts))); code != exitOK {
			return host + " lists:\n" + out
		}
	}
	// A list can be stale for some seconds, but an answer needs matching keys in both directions.
	for _, host := range k.hosts {
		if out, code := k.latest[host].exec("query uptime"); code != exitOK {
			return "a query of " + host + " gets:\n" + out
		}
	}
	return ""
}
