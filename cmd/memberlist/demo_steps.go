package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/cmd/memberlist/internal/agent"
	"github.com/swimguard/memberlist/internal/human"
	"github.com/swimguard/memberlist/serf"
)

// These are the members with a role in the demo, as indexes into demoNames. The seed must run until
// the end, because the last step prints the cluster as the seed sees it.
const (
	demoSeed    = 0 // alder
	demoSpeaker = 2 // cedar
	demoUpdater = 3 // elm
	demoLeaver  = 4 // fir

	demoVictim = "hazel" // the child process
)

const (
	demoEvent   = "deploy"
	demoPayload = "v42"
	demoQuery   = "load"
)

var (
	demoTags    = agent.Tags{"role": "worker"}
	demoNewTags = agent.Tags{"role": "leader"}
)

func (d *demo) start() error {
	for _, name := range demoNames {
		m, err := startMember(d.config(name, d.logs))
		if err != nil {
			return err
		}
		d.members = append(d.members, m)
	}
	seed := d.members[demoSeed]
	d.narrator.say("%s listens on %s; it will be the seed", seed.name, seed.list.LocalNode().Address())
	d.narrator.say("%s listen too", listing(names(d.members[1:])))
	for _, m := range d.members {
		if n := len(m.alive()); n != 1 {
			return fmt.Errorf("%s should only know itself, but knows %d members", m.name, n)
		}
	}
	d.narrator.note("Each of them knows only itself.")
	return nil
}

func (d *demo) join() error {
	seed := d.members[demoSeed]
	addr := seed.list.LocalNode().Address()
	begin := time.Now()
	for _, m := range d.others(seed) {
		if _, err := m.node.Join([]string{addr}, true); err != nil {
			return fmt.Errorf("%s could not join: %w", m.name, err)
		}
	}
	d.narrator.say("%s have joined through %s", listing(names(d.others(seed))), seed.name)
	want := len(d.members)
	_, last, err := all(d.members, begin, demoTimeout, "learn about everybody", func(m *demoMember) (time.Time, bool) {
		return time.Now(), len(m.alive()) == want
	})
	if err != nil {
		return err
	}
	d.narrator.say("all %d know all %d, %s after the first began to join", want, want, human.Duration(last))
	d.narrator.note("They only spoke to %s; who joined after them they know from gossip.", seed.name)
	return nil
}

func (d *demo) talk() error {
	speaker := d.members[demoSpeaker]
	others := d.others(speaker)
	d.narrator.say("%s sends the event %q with the payload %q", speaker.name, demoEvent, demoPayload)
	begin := time.Now()
	if err := speaker.node.UserEvent(demoEvent, []byte(demoPayload), false); err != nil {
		return err
	}
	first, last, err := all(others, begin, demoTimeout, "hear it", func(m *demoMember) (time.Time, bool) {
		return m.received(demoEvent, demoPayload)
	})
	if err != nil {
		return err
	}
	d.narrator.say("all %d others have heard it: the first after %s, the last after %s", len(others), human.Duration(first), human.Duration(last))
	d.narrator.note("An event rides on gossip: a member that hears it for the first time passes it on to %d others, a few times over.",
		d.conf.GossipNodes)
	return nil
}

func (d *demo) update() error {
	updater := d.members[demoUpdater]
	others := d.others(updater)
	d.narrator.say("%s changes its tags from %s to %s", updater.name, demoTags, demoNewTags)
	begin := time.Now()
	if err := updater.node.SetTags(demoNewTags); err != nil {
		return fmt.Errorf("%s could not spread its tags: %w", updater.name, err)
	}
	first, last, err := all(others, begin, demoTimeout, "learn of the new tags", func(m *demoMember) (time.Time, bool) {
		c := m.latest(updater.name)
		return c.at, maps.Equal(c.Tags, demoNewTags)
	})
	if err != nil {
		return err
	}
	d.narrator.say("all %d others have them: the first after %s, the last after %s", len(others), human.Duration(first), human.Duration(last))
	return nil
}

func (d *demo) ask() error {
	leader := d.members[demoUpdater]
	d.narrator.say("%s sends the query %q to the members with %s", leader.name, demoQuery, demoTags)
	response, err := leader.node.Query(demoQuery, nil, &serf.QueryParam{FilterTags: demoTags.Filter(), Timeout: demoTimeout})
	if err != nil {
		return fmt.Errorf("%s could not ask: %w", leader.name, err)
	}
	var got, want []string
	var last time.Duration
	for a := range response.Answers(context.Background()) {
		got = append(got, a.From+tie+string(a.Payload))
		last = a.Took
	}
	if missing := response.Missing(); len(missing) > 0 {
		return fmt.Errorf("%s did not answer within %v", listing(missing), demoTimeout)
	}
	for _, m := range d.others(leader) {
		want = append(want, m.name+tie+demoLoad(m.name))
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		return fmt.Errorf("the answers are %s, not %s", listing(got), listing(want))
	}
	d.narrator.say("%s answered in %s: %s", count(len(got), len(want)), human.Duration(last), listing(got))
	d.narrator.note("The loads are invented. %s knows who has the tag, so it waits no longer than for the last answer.", leader.name)
	return nil
}

func (d *demo) leave() error {
	leaver := d.members[demoLeaver]
	others := d.others(leaver)
	d.narrator.say("%s leaves gracefully", leaver.name)
	begin := time.Now()
	if err := leaver.node.LeaveContext(context.Background()); err != nil {
		return fmt.Errorf("%s could not leave: %w", leaver.name, err)
	}
	leaver.running = false
	if err := leaver.node.Shutdown(); err != nil {
		return fmt.Errorf("%s could not shut down: %w", leaver.name, err)
	}
	d.narrator.say("%s has told enough others and is shut down", leaver.name)
	_, last, err := all(others, begin, demoTimeout, "learn that it left", func(m *demoMember) (time.Time, bool) {
		c := m.latest(leaver.name)
		return c.at, c.Status == serf.StatusLeft || c.Status == serf.StatusFailed
	})
	if err != nil {
		return err
	}
	for _, m := range others {
		if c := m.latest(leaver.name); c.Status != serf.StatusLeft {
			return fmt.Errorf("%s was told that %s %s, not that it left", m.name, leaver.name, c.Status)
		}
	}
	d.narrator.say("all %d others know that it left, the last of them after %s", len(others), human.Duration(last))
	d.narrator.note("Nobody suspects %s of a crash: a member that leaves is not missed.", leaver.name)
	return nil
}

func (d *demo) spawn() (err error) {
	seed := d.members[demoSeed]
	d.killChild, err = d.startChild(seed.list.LocalNode().Address(), d.logs)
	if err != nil {
		return fmt.Errorf("%s could not start: %w", demoVictim, err)
	}
	if _, _, err := all(d.running(), time.Now(), demoTimeout, "learn about "+demoVictim, func(m *demoMember) (time.Time, bool) {
		c := m.latest(demoVictim)
		return c.at, c.Status == serf.StatusAlive
	}); err != nil {
		return err
	}
	const connectIntervals = 3 // a member opens one crash-detection connection per probe interval
	d.idleConnsOpenAt = time.Now().Add(connectIntervals * d.conf.ProbeInterval)
	d.narrator.say("%s, a child process on %s, is known to all", demoVictim, seed.latest(demoVictim).Address())
	d.narrator.note("Like every member, it gets idle connections to four others. When a process dies, its kernel ends them.")
	return nil
}

func (d *demo) kill() error {
	time.Sleep(time.Until(d.idleConnsOpenAt))
	survivors := d.running()
	d.narrator.say("%s is killed with SIGKILL", demoVictim)
	begin := time.Now()
	d.killChild()
	// On a busy machine, detection may take the whole suspicion timeout.
	_, last, err := all(survivors, begin, 3*demoTimeout, "find out", func(m *demoMember) (time.Time, bool) {
		c := m.latest(demoVictim)
		return c.at, c.Status == serf.StatusFailed
	})
	if err != nil {
		return err
	}
	d.narrator.say("all %d survivors know, after %s", len(survivors), human.Duration(last))
	for _, m := range survivors {
		why, _ := m.list.Explain(demoVictim)
		if slices.ContainsFunc(why.Evidence, func(e memberlist.Evidence) bool { return e.Kind == memberlist.EvidenceWireBroken }) {
			d.narrator.note("hashicorp/memberlist v0.7.0 takes 5s or more. To measure both: make~-C~test~crash")
			d.explain(m.name, why, begin)
			return nil
		}
	}
	d.narrator.note("That took the suspicion timeout, because no member saw a connection of %s close normally. Windows resets the "+
		"connections of a killed process, and a reset does not count as a crash, because firewalls send resets too.", demoVictim)
	return nil
}

// explain prints the evidence of a witness: a member that saw its connection to the killed process
// break.
func (d *demo) explain(witness string, why memberlist.Explanation, begin time.Time) {
	d.narrator.note("")
	d.narrator.note("What Explain(%q) says on %s, with the time since the kill:", why.Node, witness)
	for _, e := range why.Evidence {
		d.narrator.item(fmt.Sprintf("%6s", human.Duration(e.At.Sub(begin))), e.String())
	}
}

func (d *demo) agree() error {
	running := d.running()
	want := names(running)
	slices.Sort(want)
	for _, m := range running {
		if got := m.alive(); !slices.Equal(got, want) {
			return fmt.Errorf("%s lists %s, but %s are running", m.name, listing(got), listing(want))
		}
	}
	seed := d.members[demoSeed]
	d.narrator.say("yes. This is how %s sees the cluster:", seed.name)
	d.narrator.line("")
	rows := [][]string{{"MEMBER", "ADDRESS", "STATE", "TAGS", "LISTED ALIVE BY"}}
	members := seed.node.Members()
	slices.SortFunc(members, func(a, b serf.Member) int { return strings.Compare(a.Name, b.Name) })
	for _, m := range members {
		rows = append(rows, []string{m.Name, m.Address(), m.Status.String(), agent.Tags(m.Tags).String(), count(d.listedBy(m.Name), len(running))})
	}
	d.narrator.table(rows)
	return nil
}

// listedBy returns how many running members list name as alive.
func (d *demo) listedBy(name string) (n int) {
	for _, m := range d.running() {
		if slices.Contains(m.alive(), name) {
			n++
		}
	}
	return n
}
