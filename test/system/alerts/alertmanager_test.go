package alerts

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/test/internal/program"
)

func TestMain(m *testing.M) { program.Main(m) }

func TestFailedMemberFiresAndIsResolved(t *testing.T) {
	manager := findAlertmanager(t)
	address := func() string { return fmt.Sprint("127.0.0.1:", testkit.FreePort(t)) }
	dir, web, seed, page := t.TempDir(), address(), address(), address()
	config := filepath.Join(dir, "alertmanager.yml")
	must(t, os.WriteFile(config, []byte("{global: {resolve_timeout: 2s}, route: {receiver: nobody}, receivers: [{name: nobody}]}"), 0o600))
	start(t, manager, "--config.file="+config, "--storage.path="+dir, "--web.listen-address="+web, "--cluster.listen-address=", "--log.level=warn")
	agent := func(flags string) *program.Process {
		return start(t, program.Agent(), strings.Fields("agent -label prod -socket off "+flags)...)
	}
	api := "http://" + web + "/api/v2/alerts"
	awaitOK(t, api)
	agent("-name a -bind " + seed + " -http " + page + " -on member-failed=alertmanager:http://" + web)
	awaitOK(t, "http://"+page+"/healthz")
	b := agent("-name b -bind 127.0.0.1:0 -join " + seed)
	awaitOK(t, "http://"+page+"/readyz")

	const failed = "map[alertname:MemberlistMemberFailed cluster:prod member:b severity:warning]"
	b.Kill()
	awaitFiring(t, api, failed)

	// A later alert without an end of its own shows when resolve_timeout has passed.
	answer, err := http.Post(api, "application/json", strings.NewReader(`[{"labels": {"alertname": "Clock"}}]`))
	must(t, err)
	answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		t.Fatalf("Alertmanager answers the POST of an alert with %s, want 200 OK", answer.Status)
	}
	awaitFiring(t, api, failed)

	agent("-name b -bind 127.0.0.1:0 -join " + seed)
	awaitFiring(t, api)
}

func TestRoutesOfTheManualKeepWhatIsOnlySlowFromPaging(t *testing.T) {
	amtool, err := exec.LookPath("amtool")
	if err != nil {
		t.Skip(err)
	}
	manual, err := os.ReadFile("../../../docs/alerts.md")
	must(t, err)
	config := filepath.Join(t.TempDir(), "alertmanager.yml")
	must(t, os.WriteFile(config, regexp.MustCompile("(?m)^route:[^`]*").Find(manual), 0o600))
	for labels, want := range map[string]string{
		"alertname=MemberlistTrouble severity=critical symptom=slow": "chat",
		"alertname=MemberlistTrouble severity=critical symptom=down": "pager",
		"alertname=MemberlistLinkSlow severity=warning":              "chat",
		"alertname=MemberlistMembersFailed severity=warning":         "pager",
	} {
		args := append([]string{"config", "routes", "test", "--config.file=" + config, "--verify.receivers=" + want}, strings.Fields(labels)...)
		if out, err := exec.Command(amtool, args...).CombinedOutput(); err != nil {
			t.Errorf("the receiver of %s: amtool says %q (%v), want %s", labels, out, err, want)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// start runs a program until the end of the test.
func start(t *testing.T, path string, args ...string) *program.Process {
	cmd := exec.Command(path, args...)
	cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
	return program.Start(t, cmd)
}

// await calls check with the answers to a GET until it is content. It waits for less time than an alert lasts
// that the agent has only stopped repeating.
func await(t *testing.T, url string, check func(*http.Response) (got any, ok bool)) {
	t.Helper()
	testkit.Await(t, url, 100*time.Millisecond, 2*time.Minute, func() (any, bool) {
		answer, err := http.Get(url)
		if err != nil {
			return err, false
		}
		defer answer.Body.Close()
		return check(answer)
	})
}

func awaitOK(t *testing.T, url string) {
	t.Helper()
	await(t, url, func(answer *http.Response) (any, bool) { return answer.Status, answer.StatusCode == http.StatusOK })
}

// awaitFiring waits until the alerts with these labels fire, and no others.
func awaitFiring(t *testing.T, api string, want ...string) {
	t.Helper()
	await(t, api, func(answer *http.Response) (any, bool) {
		var alerts []struct{ Labels map[string]string }
		must(t, json.NewDecoder(answer.Body).Decode(&alerts))
		var got []string
		for _, a := range alerts {
			got = append(got, fmt.Sprint(a.Labels))
		}
		return got, slices.Equal(got, want)
	})
}
