package prometheus

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/common/model"

	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/test/internal/program"
)

const (
	rules     = "../../../deploy/prometheus-rules.yml"
	dashboard = "../../../deploy/grafana-dashboard.json"
	token     = "a-token-for-tests-only"
)

func TestMain(m *testing.M) { program.Main(m) }

func command(t *testing.T, name string, args ...string) *exec.Cmd {
	if _, err := exec.LookPath(name); err != nil {
		t.Skip(err)
	}
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
	return cmd
}

func TestAlertRules(t *testing.T) {
	must(t, command(t, "promtool", "check", "rules", rules).Run())
	must(t, command(t, "promtool", "test", "rules", "testdata/rules_test.yml").Run())
}

// A rate needs two samples. With its default settings, Grafana makes $__rate_interval as short as a minute.
func TestScrapeJobOfTheManualSuitsTheDashboard(t *testing.T) {
	manual, err := os.ReadFile("../../../docs/alerts.md")
	must(t, err)
	interval := time.Minute // Prometheus's default
	if found := regexp.MustCompile(`scrape_interval: (\w+)`).FindSubmatch(manual); found != nil {
		interval, err = time.ParseDuration(string(found[1]))
		must(t, err)
	}
	if want := time.Minute / 4; interval > want {
		t.Errorf("the manual's job scrapes every %v, want at most %v, as Grafana assumes", interval, want)
	}
}

// A real Prometheus scrapes four agents in two racks, and one that cannot join. Then one rack is killed.
func TestEveryQueryOfTheDashboardReturnsData(t *testing.T) {
	t.Parallel()
	address := func() string { return fmt.Sprint("127.0.0.1:", testkit.FreePort(t)) }
	seed := address()
	tokenFile := filepath.Join(t.TempDir(), "token")
	must(t, os.WriteFile(tokenFile, []byte(token), 0o600))
	start := func(flags string) *program.Process {
		args := append(strings.Fields(flags), "-token-file", tokenFile)
		return program.Start(t, command(t, program.Agent(), args...))
	}
	var targets []string
	var agents []*program.Process
	for i, bind := range []string{seed, address(), address(), address()} {
		targets = append(targets, address())
		flags := fmt.Sprintf("agent -name n%d -tag rack=r%d -bind %s -join %s -http %s -map always -socket off", i, i/2, bind, seed, targets[i])
		agents = append(agents, start(flags))
	}
	lone := address()
	flags := fmt.Sprintf("agent -name lone -bind %s -join %s -http %s -socket off", address(), address(), lone)
	start(flags)
	web := startPrometheus(t, append(targets, lone))

	awaitData(t, web, "count(memberlist_map_rtt_seconds) >= 8")
	agents[2].Kill()
	agents[3].Kill()
	for _, query := range dashboardQueries(t) {
		awaitData(t, web, query)
	}
	awaitData(t, web, `ALERTS{alertname="MemberlistMembersFailed"}`)
	awaitData(t, web, `ALERTS{alertname="MemberlistTrouble", where="r1"}`)
}

func TestDashboardShowsProblems(t *testing.T) {
	if queries := strings.Join(dashboardQueries(t), "\n"); !strings.Contains(queries, "memberlist_problem{") {
		t.Errorf("the dashboard has these queries, want one for memberlist_problem:\n%s", queries)
	}
}

// startPrometheus returns the address of a server that scrapes these targets, and has the shipped rules.
func startPrometheus(t *testing.T, targets []string) string {
	dir, web := t.TempDir(), fmt.Sprint("127.0.0.1:", testkit.FreePort(t))
	config := filepath.Join(dir, "prometheus.yml")
	server := command(t, "prometheus", "--config.file="+config, "--storage.tsdb.path="+dir, "--web.listen-address="+web, "--log.level=warn")
	rulesPath, _ := filepath.Abs(rules)
	must(t, os.WriteFile(config, fmt.Appendf(nil, `
global: {scrape_interval: 1s, evaluation_interval: 1s}
rule_files: [%q]
scrape_configs: [{job_name: prod, authorization: {credentials: %q}, static_configs: [{targets: ["%s"]}]}]`, rulesPath, token, strings.Join(targets, `", "`)), 0o600))
	program.Start(t, server)
	return web
}

func dashboardQueries(t *testing.T) (queries []string) {
	var d struct {
		Templating struct {
			List []struct{ Type, Query string }
		}
		Panels []struct{ Targets []struct{ Expr string } }
	}
	data, err := os.ReadFile(dashboard)
	must(t, err)
	must(t, json.Unmarshal([]byte(strings.NewReplacer("$job", "prod", "$instance", ".*", "$__rate_interval", "1m").Replace(string(data))), &d))
	for _, v := range d.Templating.List {
		if v.Type == "query" {
			queries = append(queries, regexp.MustCompile(`label_values\((.*), (\w+)\)`).ReplaceAllString(v.Query, "count by ($2) ($1)"))
		}
	}
	for _, p := range d.Panels {
		for _, target := range p.Targets {
			queries = append(queries, target.Expr)
		}
	}
	if len(d.Panels) == 0 || len(queries) < len(d.Panels) {
		t.Fatalf("%d queries in %d panels", len(queries), len(d.Panels))
	}
	return queries
}

// awaitData waits until the query returns a value of 0 or more. NaN does not count.
func awaitData(t *testing.T, web, query string) {
	var answer struct {
		Error string
		Data  struct{ Result model.Vector }
	}
	testkit.Await(t, query, 200*time.Millisecond, 90*time.Second, func() (any, bool) {
		r, err := http.PostForm("http://"+web+"/api/v1/query", url.Values{"query": {"(" + query + ") >= 0"}})
		if err != nil {
			return err, false
		}
		defer r.Body.Close()
		json.NewDecoder(r.Body).Decode(&answer)
		return answer, len(answer.Data.Result) > 0
	})
	t.Logf("%s: %v", query, answer.Data.Result[0])
}
