package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/swimguard/memberlist"
)

// The members that have a part in the demo. The seed must run until the end, because the
// last step prints the cluster as the seed sees it.
const (
	demoSeed    = 0 // alder
	demoSpeaker = 2 // cedar
	demoUpdater = 3 // elm
	demoLeaver  = 4 // fir

	demoVictim = "hazel" // the child process
)

const (
	demoMessage = "lunch is ready"
	demoMeta    = "role=worker"
	demoNewMeta = "role=leader"
)

func (d *demo) start() error {
	for _, name := range demoNames {
		m, err := startMember(d.config(name, d.logs), demoMeta)
		if err != nil {
			return err
		}
		d.members = append(d.members, m)
	}
	seed := d.members[demoSeed]
	d.tell.say("%s listens on %s; it will be the seed", seed.name, seed.list.LocalNode().Address())
	d.tell.say("%s listen too", listing(names(d.members[1:])))
	for _, m := range d.members {
		if n := m.list.NumMembers(); n != 1 {
			return fmt.Errorf("%s should only know itself, but knows %d members", m.name, n)
		}
	}
	d.tell.note("Each of them knows only itself.")
	return nil
}

func (d *demo) join() error {
	seed := d.members[demoSeed]
	addr := seed.list.LocalNode().Address()
	begin := time.Now()
	for _, m := range d.others(seed) {
		if _, err := m.list.Join([]string{addr}); err != nil {
			return fmt.Errorf("%s could not join: %w", m.name, err)
		}
	}
	d.tell.say("%s have joined through %s", listing(names(d.others(seed))), seed.name)
	want := len(d.members)
	_, last, err := all(d.members, begin, demoPatience, "learn about everybody", func(m *demoMember) (time.Time, bool) {
		return time.Now(), m.list.NumMembers() == want
	})
	if err != nil {
		return err
	}
	d.tell.say("all %d know all %d, %s after the first began to join", want, want, seconds(last))
	d.tell.note("They only spoke to %s; who joined after them they know from gossip.", seed.name)
	return nil
}

func (d *demo) talk() error {
	speaker := d.members[demoSpeaker]
	others := d.others(speaker)
	d.tell.say("%s says %s", speaker.name, quoted(demoMessage))
	begin := time.Now()
	if err := speaker.talk.say(demoMessage); err != nil {
		return err
	}
	first, last, err := all(others, begin, demoPatience, "hear it", func(m *demoMember) (time.Time, bool) {
		return m.heardText(speaker.name, demoMessage)
	})
	if err != nil {
		return err
	}
	d.tell.say("all %d others have heard it: the first after %s, the last after %s", len(others), seconds(first), seconds(last))
	d.tell.note("A message rides on gossip: whoever hears it for the first time passes it on to %d others, a few times over.",
		d.conf.GossipNodes)
	return nil
}

func (d *demo) update() error {
	updater := d.members[demoUpdater]
	others := d.others(updater)
	d.tell.say("%s changes its metadata from %s to %s", updater.name, quoted(demoMeta), quoted(demoNewMeta))
	begin := time.Now()
	updater.talk.setMeta([]byte(demoNewMeta))
	if err := updater.list.UpdateNode(demoPatience); err != nil {
		return fmt.Errorf("%s could not spread its metadata: %w", updater.name, err)
	}
	first, last, err := all(others, begin, demoPatience, "learn of the new metadata", func(m *demoMember) (time.Time, bool) {
		return m.updated(updater.name, demoNewMeta)
	})
	if err != nil {
		return err
	}
	d.tell.say("all %d others have it: the first after %s, the last after %s", len(others), seconds(first), seconds(last))
	return nil
}

func (d *demo) leave() error {
	leaver := d.members[demoLeaver]
	others := d.others(leaver)
	d.tell.say("%s says goodbye", leaver.name)
	begin := time.Now()
	if err := leaver.list.Leave(demoPatience); err != nil {
		return fmt.Errorf("%s could not leave: %w", leaver.name, err)
	}
	leaver.running = false
	if err := leaver.list.Shutdown(); err != nil {
		return fmt.Errorf("%s could not shut down: %w", leaver.name, err)
	}
	d.tell.say("%s has told enough others and is shut down", leaver.name)
	_, last, err := all(others, begin, demoPatience, "learn that it left", func(m *demoMember) (time.Time, bool) {
		g, ok := m.goodbye(leaver.name)
		return g.at, ok
	})
	if err != nil {
		return err
	}
	for _, m := range others {
		if g, _ := m.goodbye(leaver.name); g.state != memberlist.StateLeft {
			return fmt.Errorf("%s was told that %s %s, not that it left", m.name, leaver.name, stateWord(g.state))
		}
	}
	d.tell.say("all %d others know that it left, the last of them after %s", len(others), seconds(last))
	d.tell.note("Nobody suspects %s of a crash: a member that leaves is not missed.", leaver.name)
	return nil
}

func (d *demo) spawn() (err error) {
	seed := d.members[demoSeed]
	if d.killChild, err = d.startChild(seed.list.LocalNode().Address(), d.logs); err != nil {
		return fmt.Errorf("%s could not start: %w", demoVictim, err)
	}
	if _, _, err := all(d.running(), time.Now(), demoPatience, "learn about "+demoVictim, func(m *demoMember) (time.Time, bool) {
		d.victim = m.believes(demoVictim)
		return time.Now(), d.victim != nil
	}); err != nil {
		return err
	}
	d.wired = time.Now().Add(3 * d.conf.ProbeInterval) // a member opens one wire in each interval
	d.tell.say("%s, a child process on %s, is known to all", demoVictim, d.victim.Address())
	d.tell.note("Like every member, it gets idle connections to four others. When a process dies, its kernel ends them.")
	return nil
}

// incumbentCrashTime is the median that `make -C interop crash` has measured for v0.7.0, with
// one of eight processes killed.
const incumbentCrashTime = 5954 * time.Millisecond

func (d *demo) kill() error {
	time.Sleep(time.Until(d.wired))
	survivors := d.running()
	d.tell.say("%s is killed with SIGKILL", demoVictim)
	begin := time.Now()
	d.killChild()
	// A busy machine may take the time of an ordinary suspicion.
	_, last, err := all(survivors, begin, 3*demoPatience, "find out", func(m *demoMember) (time.Time, bool) {
		g, ok := m.goodbye(demoVictim)
		return g.at, ok && g.state == memberlist.StateDead
	})
	if err != nil {
		return err
	}
	d.tell.say("all %d survivors know, after %d~ms", len(survivors), last.Milliseconds())
	d.tell.note("hashicorp/memberlist v0.7.0 took %d~ms, the median in a cluster of this size. To measure both: make~-C~interop~crash",
		incumbentCrashTime.Milliseconds())
	for _, m := range survivors {
		why, _ := m.list.Explain(demoVictim)
		if slices.ContainsFunc(why.Evidence, func(e memberlist.Evidence) bool { return e.Kind == memberlist.EvidenceWireBroken }) {
			d.explain(m.name, why, begin)
			return nil
		}
	}
	return fmt.Errorf("no member saw a connection of %s end", demoVictim)
}

// explain prints the evidence of a witness.
func (d *demo) explain(witness string, why memberlist.Explanation, begin time.Time) {
	d.tell.note("")
	d.tell.note("What Explain(%q) says on %s, with the time since the kill:", why.Node, witness)
	for _, e := range why.Evidence {
		d.tell.item(fmt.Sprintf("%3d ms", e.At.Sub(begin).Milliseconds()), e.String())
	}
}

func (d *demo) agree() error {
	running := d.running()
	want := names(running)
	slices.Sort(want)
	for _, m := range running {
		var got []string
		for _, n := range m.list.Members() {
			got = append(got, n.Name)
		}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			return fmt.Errorf("%s lists %s, but %s are running", m.name, listing(got), listing(want))
		}
	}
	seed := d.members[demoSeed]
	d.tell.say("yes. This is how %s sees the cluster:", seed.name)
	d.tell.line("")
	rows := [][]string{{"MEMBER", "ADDRESS", "STATE", "METADATA", "LISTED BY"}}
	var nodes []*memberlist.Node
	for _, m := range d.members {
		nodes = append(nodes, m.list.LocalNode())
	}
	for _, self := range append(nodes, d.victim) {
		row := []string{self.Name, self.Address(), "", string(self.Meta), count(d.listedBy(self.Name), len(running))}
		if n := seed.believes(self.Name); n != nil {
			row[2], row[3] = stateWord(n.State), string(n.Meta)
		} else if g, ok := seed.goodbye(self.Name); ok {
			row[2] = stateWord(g.state)
		} else {
			return fmt.Errorf("%s neither lists %s nor was told that it is gone", seed.name, self.Name)
		}
		rows = append(rows, row)
	}
	d.tell.table(rows)
	return nil
}

// listedBy returns how many running members list name.
func (d *demo) listedBy(name string) (n int) {
	for _, m := range d.running() {
		if m.believes(name) != nil {
			n++
		}
	}
	return n
}

func quoted(text string) string { return `"` + strings.ReplaceAll(text, `"`, `'`) + `"` }
