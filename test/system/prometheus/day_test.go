package prometheus

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/seeds"
	"github.com/swimguard/memberlist/status"
)

// fleet is a cluster in virtual time, whose metrics are recorded each minute.
type fleet struct {
	t       *testing.T
	network *memberlisttest.Network
	follows bool // its members run seeds.Follow, and not one Join
	started int

	mu   sync.Mutex // for changing pods, and for reading it on other goroutines
	pods []*pod     // what service discovery lists, the oldest first

	minute  int
	samples map[string]map[int]string // by series and minute
	checks  strings.Builder
}

type pod struct {
	name, addr string
	list       *memberlist.Memberlist
	page       *status.Server
}

func (f *fleet) seeds(context.Context) (addrs []string, _ error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, p := range f.pods {
		addrs = append(addrs, p.addr)
	}
	return addrs, nil
}

func (f *fleet) add() {
	f.started++
	c := memberlist.DefaultWANConfig() // detects later than on a LAN, and computes less
	c.Name, c.LogOutput, c.EnableCompression = fmt.Sprint("p", f.started), io.Discard, false
	c.Transport = f.network.Transport(c.Name)
	list, err := memberlist.Create(c)
	must(f.t, err)
	f.t.Cleanup(func() { list.Shutdown() })
	f.mu.Lock()
	f.pods = append(f.pods, &pod{c.Name, list.LocalNode().Address(), list, status.New(list, status.Options{Metrics: status.NodeMetrics(list)})})
	f.mu.Unlock()
	if f.follows {
		go seeds.Follow(f.t.Context(), list, f.seeds)
	} else {
		_, err = list.Join([]string{f.pods[0].addr})
		must(f.t, err)
	}
	f.run(1, false)
}

func (f *fleet) unlistOldest() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.pods = slices.Delete(f.pods, 0, 1)
}

// retire ends the oldest pod, which stays listed for two more minutes.
func (f *fleet) retire() {
	must(f.t, f.pods[0].list.Leave(time.Minute))
	f.run(1, false)
	must(f.t, f.pods[0].list.Shutdown())
	f.run(1, false)
	f.unlistOldest()
}

// lose takes the host of the oldest pod away.
func (f *fleet) lose() {
	f.network.Partition([]string{f.pods[0].name})
	must(f.t, f.pods[0].list.Shutdown())
}

func (f *fleet) split(alert string) {
	f.network.Partition([]string{f.pods[0].name, f.pods[1].name})
	f.run(5, true)
	f.wantFiring(alert)
	f.run(25, true)
	f.wantFiring(alert)
	f.network.Heal()
}

var sampleInRules = regexp.MustCompile(`^(memberlist_(?:members|problem|probes_total|health_score|crashes|msg_alive))(?:\{(.*)\})? (\S+)`)

// run lets minutes pass. fault says that there is a cause for an alert in that time.
func (f *fleet) run(minutes int, fault bool) {
	for range minutes {
		time.Sleep(time.Minute)
		f.minute++
		if fault {
			f.record("fault", "1")
		}
		for _, p := range f.pods {
			var text strings.Builder
			target, up := fmt.Sprintf(`{job="prod",instance=%q,`, p.name), "1"
			if p.page.WriteMetrics(&text) != nil {
				up = "0"
			}
			f.record("up"+target+"}", up)
			for line := range strings.Lines(text.String()) {
				if m := sampleInRules.FindStringSubmatch(line); m != nil && (m[1] != "memberlist_problem" || m[3] != "0") {
					f.record(m[1]+target+m[2]+"}", m[3])
				}
			}
		}
	}
}

func (f *fleet) record(series, value string) {
	if f.samples[series] == nil {
		f.samples[series] = map[int]string{}
	}
	f.samples[series][f.minute] = value
}

func (f *fleet) want(query, samples string) {
	fmt.Fprintf(&f.checks, "  - {expr: '%s', eval_time: %dm, exp_samples: [%s]}\n", query, f.minute, samples)
}

func (f *fleet) wantFiring(alert string) {
	f.want(fmt.Sprintf(`group(ALERTS{alertname=%q, alertstate="firing"})`, alert), "{labels: '{}', value: 1}")
}

// simulate gives the metrics of a story to promtool. No alert may fire unless there was a fault in the last 15 minutes.
func simulate(t *testing.T, follows bool, story func(*fleet)) {
	file := filepath.Join(t.TempDir(), "test.yml")
	promtool := command(t, "promtool", "test", "rules", file)
	f := &fleet{follows: follows, samples: map[string]map[int]string{}}
	synctest.Test(t, func(t *testing.T) {
		f.t, f.network = t, memberlisttest.New(memberlisttest.Options{Faults: memberlisttest.Faults{Latency: time.Millisecond}})
		t.Cleanup(func() {
			f.network.Close()
			time.Sleep(time.Minute)
		})
		for range 4 {
			f.add()
		}
		story(f)
	})
	f.want(`count_over_time((ALERTS{alertstate="firing"} unless on () count_over_time(fault[15m]))[2d:1m])`, "")
	rulesPath, err := filepath.Abs(rules)
	must(t, err)
	text := fmt.Appendf(nil, "rule_files: [%q]\ntests:\n- interval: 1m\n  promql_expr_test:\n%s  input_series:\n", rulesPath, &f.checks)
	for series, samples := range f.samples {
		values := slices.Repeat([]string{"_"}, f.minute+2)
		for minute, value := range samples {
			values[minute] = value
			if samples[minute+1] == "" {
				values[minute+1] = "stale"
			}
		}
		text = fmt.Appendf(text, "  - {series: '%s', values: %s}\n", series, strings.Join(values, " "))
	}
	must(t, os.WriteFile(file, text, 0o600))
	must(t, promtool.Run())
}

func TestDayOfChurnAlertsOnlyForFaults(t *testing.T) {
	simulate(t, true, func(f *fleet) {
		for shift := 1; shift <= 6; shift++ {
			f.lose()
			f.run(5, true)
			f.unlistOldest()
			f.add()
			f.run(60, false)
			for range 4 { // a rollout
				f.add()
				f.retire()
			}
			for _, size := range []int{6, 1, 4} { // autoscaling
				for len(f.pods) < size {
					f.add()
				}
				for len(f.pods) > size {
					f.retire()
				}
				f.run(20, false)
			}
			if shift%3 == 0 {
				f.split("MemberlistProblem")
			}
			f.run(shift*4*60-f.minute, false)
		}
	})
}

func TestFixedServersAlertWhileTheFaultLasts(t *testing.T) {
	simulate(t, false, func(f *fleet) {
		f.run(10, false)
		f.split("MemberlistMembersFailed")
		f.run(30, false)
		f.lose()
		for range 24 {
			f.run(5, true)
			f.wantFiring("MemberlistMembersFailed")
		}
		f.unlistOldest()
		f.run(30, false)
	})
}
