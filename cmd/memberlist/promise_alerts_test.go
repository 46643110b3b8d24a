package main

import (
	"fmt"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/hooks"
	"github.com/swimguard/memberlist/internal/test/promise"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/linkmap"
)

// One fault raises one alert, with the same key on three agents, and names the injected place. It
// ends once, after the fault. A rollout raises none.
func TestPromiseAlerts(t *testing.T) {
	promise.Check(t, testkit.Sample[uint64](t, 8, 1), func(r *promise.Run) {
		a := newAlertRun(r)
		if r.OneIn(2) {
			a.checkRollout()
		}
		f := a.drawFault()
		a.checkFault(f)
		if r.OneIn(4) { // one collector then has another history than the others
			a.faults.Roll(a.collectors[:1], 1, time.Minute)
			a.checkFault(promise.OneOf(r, f, a.drawFault()))
		}
	})
}

// Each collector has two webhooks. One gets the event as JSON, and the other the key of a template.
const (
	eventsURL   = "http://pager/events"
	keysURL     = "http://pager/keys"
	keyTemplate = `{"observer": "{{.Observer}}", "key": "{{.Key}}"}`
)

// A pagerCall has both bodies.
type pagerCall struct {
	hooks.Event
	Key string
}

func (c pagerCall) isEnd() bool { return c.Kind == "recovered" }

type alertRun struct {
	*fleet
	pager      *webhooks[pagerCall]
	racks      []string
	collectors []string // the hosts with -map always

	hadSlowLink bool // the last fault has slowed a link or a rack down
}

func rackOf(host string) string { return host[:1] }

func newAlertRun(r *promise.Run) *alertRun {
	a := &alertRun{pager: receiveWebhooks[pagerCall](r, 0)}
	a.racks = []string{"a", "b", "c", "d", "e"}[:promise.OneOf(r, 2, 3, 3, 4, 4, 5)]
	var hosts []string
	for _, n := range []string{"1", "2", "3"} {
		for _, rack := range a.racks {
			if n != "3" || r.OneIn(3) {
				hosts = append(hosts, rack+n)
			}
		}
	}
	a.collectors = promise.SomeOf(r, 3, hosts)
	r.Logf("%d agents with the names %v; collectors: %v", len(hosts), hosts, a.collectors)
	a.fleet = newFleet(r, hosts, func(p *agentProcess) []string {
		flags := []string{"-key", testKeys[0], joinFlag(3), "-tag", "rack=" + rackOf(p.host)}
		if slices.Contains(a.collectors, p.host) {
			flags = append(flags, "-map=always", "-on=trouble,recovered="+eventsURL, "-on=trouble,recovered=template:key.json "+keysURL)
		}
		return flags
	})
	if err := os.WriteFile("key.json", []byte(keyTemplate), 0o600); err != nil {
		r.Fatal(err)
	}
	a.faults.Add(hosts...)
	time.Sleep(r.Between(10*time.Second, time.Minute))
	return a
}

func (a *alertRun) hostsOf(racks ...string) []string {
	return slices.DeleteFunc(slices.Clone(a.hosts), func(host string) bool { return !slices.Contains(racks, rackOf(host)) })
}

// callsOf returns what the pager has got from a host since a time.
func (a *alertRun) callsOf(host string, since time.Time) []pagerCall {
	synctest.Wait()
	isOfOther := func(c pagerCall) bool { return c.Observer != host }
	calls := slices.DeleteFunc(a.pager.at(eventsURL), isOfOther)
	keys := slices.DeleteFunc(a.pager.at(keysURL), isOfOther)
	if len(keys) != len(calls) {
		a.Fatalf("the two webhooks of %s have %d and %d calls, want the same number", host, len(calls), len(keys))
	}
	for i := range calls {
		calls[i].Key = keys[i].Key
	}
	return slices.DeleteFunc(calls, func(c pagerCall) bool { return c.Time.Before(since) })
}

// story returns all calls, for the log.
func (a *alertRun) story() (text string) {
	for _, host := range a.collectors {
		for _, c := range a.callsOf(host, time.Time{}) {
			text += fmt.Sprintf("\n\t%s %s %q: %s", host, clockOf(c.Time), c.Key, c.Text)
		}
	}
	return text
}

// checkRollout restarts all agents: one by one, in pairs, or rack by rack.
func (a *alertRun) checkRollout() {
	pause := a.Between(0, promise.OneOf(a.Run, 2*time.Second, 15*time.Second))
	if a.OneIn(3) {
		for _, rack := range a.racks {
			a.faults.Roll(a.hostsOf(rack), len(a.hosts), pause)
		}
	} else {
		a.faults.Roll(promise.SomeOf(a.Run, len(a.hosts), a.hosts), promise.OneOf(a.Run, 1, 2), pause)
	}
	time.Sleep(time.Minute)
	a.Count("rollouts", 1)
	if calls := a.story(); calls != "" {
		a.Fatalf("a rollout has raised alerts, want none:%s", calls)
	}
}

// A placedFault is a fault with the place that its alert must name.
type placedFault struct {
	promise.Fault
	kind  linkmap.Kind
	place string // as placeOf writes it
}

// placeOf writes a place, such as "link [a] [b]". The order of its two ends does not matter.
func placeOf[T any](kind linkmap.Kind, where, other []T) string {
	ends := []string{fmt.Sprint(where), fmt.Sprint(other)}
	slices.Sort(ends)
	return fmt.Sprint(kind, ends)
}

func (a *alertRun) drawFault() placedFault {
	ofLinks := []promise.Kind{promise.Cut, promise.Lossy, promise.Slow}
	ofHosts := []promise.Kind{promise.Kill, promise.PowerOff}
	kind := promise.OneOf(a.Run, linkmap.Host, linkmap.Host, linkmap.Group, linkmap.Group, linkmap.Link, linkmap.Split)
	if kind == linkmap.Split && len(a.racks) < 4 {
		kind = linkmap.Group
	}
	racks := promise.SomeOf(a.Run, len(a.racks), a.racks)
	if kind == linkmap.Group && len(a.racks) == 2 {
		ofLinks = nil // that is a fault of their link
	}
	var where, other []string
	var f *promise.Fault
	switch kind {
	case linkmap.Host:
		where = promise.SomeOf(a.Run, 1, a.hosts)
		f = a.draw(where, slices.Concat(ofHosts, ofLinks)...)
	case linkmap.Group:
		where = racks[:1]
		f = a.draw(a.hostsOf(where...), slices.Concat(ofHosts, ofLinks)...)
	case linkmap.Link:
		where = racks[:1]
		other = racks[1:2]
		f = a.draw(a.hostsOf(where...), ofLinks...)
		f.Others = a.hostsOf(other...)
	case linkmap.Split:
		where = slices.Sorted(slices.Values(racks[:2]))
		other = slices.Sorted(slices.Values(racks[2:]))
		f = a.draw(a.hostsOf(where...), promise.Cut, promise.Kill, promise.PowerOff)
	}
	f.Latency = max(f.Latency, 17*time.Millisecond) // docs/page.md: the map can miss a mild slowdown
	f.Loss = max(f.Loss, 0.1)
	return placedFault{*f, kind, placeOf(kind, where, other)}
}

// alertPatience is how long the test waits for an alert, and for its end. The manual has no bound.
const alertPatience = 10 * time.Minute

func (a *alertRun) checkFault(f placedFault) {
	quietSince := time.Now()
	if f.Kind == promise.Slow {
		time.Sleep(3 * time.Minute) // the map learns the usual latency
	}
	observers := slices.DeleteFunc(slices.Clone(a.collectors), func(host string) bool { return f.Stops() && slices.Contains(f.Hosts, host) })
	began := time.Now()
	a.begin(f.Fault)
	a.await(observers, began, "trouble")
	time.Sleep(a.Between(0, 2*time.Minute))
	ended := time.Now()
	a.faults.EndAll()
	a.await(observers, began, "recovered")
	time.Sleep(time.Minute)

	a.Count(fmt.Sprint("faults: ", f.Kind, " ", f.kind), 1)
	keys := map[string]bool{}
	for _, host := range a.collectors {
		calls := a.callsOf(host, quietSince)
		if !slices.Contains(observers, host) && len(calls) == 0 {
			continue
		}
		place := a.placeFor(host, f)
		if flaw := flawOf(calls, place, began, ended); flaw != "" {
			a.Fatalf("%v: %s %s; want one alert for %s, which ends after the fault:%s", &f.Fault, host, flaw, place, a.story())
		}
		keys[calls[0].Key] = true
	}
	a.checkKeys(f, len(keys))
}

// isCutInTwo reports whether f cuts the only two racks apart.
func (a *alertRun) isCutInTwo(f placedFault) bool {
	return len(a.racks) == 2 && f.kind == linkmap.Link && f.Kind == promise.Cut
}

// placeFor returns the place that a host must name.
func (a *alertRun) placeFor(host string, f placedFault) string {
	if !a.isCutInTwo(f) {
		return f.place
	}
	others := slices.DeleteFunc(slices.Clone(a.racks), func(rack string) bool { return rack == rackOf(host) })
	return placeOf(linkmap.Group, others, nil)
}

// checkKeys checks the number of different keys for f. docs/alerts.md states both exceptions.
func (a *alertRun) checkKeys(f placedFault, keys int) {
	isSlowLink := f.Kind == promise.Slow && f.kind != linkmap.Host
	switch {
	case keys <= 1:
	case a.isCutInTwo(f):
		a.Count("exception: each of the only two racks names the other", 1)
	case isSlowLink && a.hadSlowLink:
		a.Count("exception: a restarted agent numbers slow links anew", 1)
	default:
		a.Fatalf("%v: the agents have used %d keys, want one:%s", &f.Fault, keys, a.story())
	}
	a.hadSlowLink = isSlowLink
}

// begin injects f. Its processes stop within 2 s, and not at the same instant.
func (a *alertRun) begin(f promise.Fault) {
	if !f.Stops() {
		a.faults.Begin(&f)
		return
	}
	spread := promise.OneOf(a.Run, 0, 2*time.Second) / time.Duration(len(f.Hosts))
	for _, host := range f.Hosts {
		a.faults.Begin(&promise.Fault{Kind: f.Kind, Hosts: []string{host}})
		time.Sleep(a.Between(0, spread))
	}
}

// await waits until the last call of each host since a time is of this kind, or gives up.
func (a *alertRun) await(hosts []string, since time.Time, kind string) {
	isAwaited := func(host string) bool {
		calls := a.callsOf(host, since)
		return len(calls) == 0 || calls[len(calls)-1].Kind != kind
	}
	for deadline := time.Now().Add(alertPatience); slices.ContainsFunc(hosts, isAwaited) && time.Now().Before(deadline); {
		time.Sleep(time.Second)
	}
}

// flawOf says what is wrong with the calls of one agent, or returns "". An alert may be raised
// again with the same key, because members have failed as part of it.
func flawOf(calls []pagerCall, place string, began, ended time.Time) string {
	end := slices.IndexFunc(calls, pagerCall.isEnd)
	switch {
	case len(calls) == 0:
		return "has raised no alert"
	case slices.ContainsFunc(calls, func(c pagerCall) bool { return c.Key != calls[0].Key }):
		return "has raised several alerts"
	case slices.ContainsFunc(calls, func(c pagerCall) bool { return placeOf(c.Finding.Kind, c.Finding.Where, c.Finding.Other) != place }):
		return "has named another place"
	case calls[0].Time.Before(began) || calls[0].Time.After(ended):
		return "has not raised it during the fault"
	case end < 0:
		return "has not ended it"
	case end == 0 || end > 2:
		return fmt.Sprintf("has raised it %d times", end)
	case calls[end].Time.Before(ended):
		return "has ended it during the fault"
	case end < len(calls)-1:
		return "has called again after its end"
	}
	return ""
}
