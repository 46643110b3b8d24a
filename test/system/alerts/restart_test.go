package alerts

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/test/internal/program"
)

// findAlertmanager returns the path of Alertmanager, or skips the test.
func findAlertmanager(t *testing.T) string {
	path, err := exec.LookPath("prometheus-alertmanager") // its name in Debian
	if err != nil {
		path, err = exec.LookPath("alertmanager")
	}
	if err != nil {
		t.Skip(err)
	}
	return path
}

// Alertmanager reports the end of an alert only after group_interval, and keeps no alerts over a
// restart.
func TestPagerGetsResolvedAfterARestartOfAlertmanager(t *testing.T) {
	path := findAlertmanager(t)
	var paged atomic.Value // the status of the last notification
	pager := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, request *http.Request) {
		var notification struct{ Status string }
		json.NewDecoder(request.Body).Decode(&notification)
		paged.Store(notification.Status)
	}))
	t.Cleanup(pager.Close)
	awaitPage := func(want string) {
		t.Helper()
		testkit.Await(t, "the page "+want, 100*time.Millisecond, 2*time.Minute, func() (any, bool) {
			got := paged.Load()
			return got, got == want
		})
	}

	address := func() string { return fmt.Sprint("127.0.0.1:", testkit.FreePort(t)) }
	dir, web, seed, page := t.TempDir(), address(), address(), address()
	config := filepath.Join(dir, "alertmanager.yml")
	must(t, os.WriteFile(config, []byte(`
route: {receiver: pager, group_wait: 0s, group_interval: 1h}
receivers: [{name: pager, webhook_configs: [{url: "`+pager.URL+`"}]}]`), 0o600))
	api := "http://" + web + "/api/v2/alerts"
	startManager := func() *program.Process {
		manager := start(t, path, "--config.file="+config, "--storage.path="+dir, "--web.listen-address="+web, "--cluster.listen-address=", "--log.level=warn")
		awaitOK(t, api)
		return manager
	}
	agent := func(flags string) *program.Process {
		return start(t, program.Agent(), strings.Fields("agent -socket off "+flags)...)
	}
	manager := startManager()
	agent("-name a -bind " + seed + " -http " + page + " -on member-failed=alertmanager:http://" + web)
	awaitOK(t, "http://"+page+"/healthz")
	b := agent("-name b -bind 127.0.0.1:0 -join " + seed)
	awaitOK(t, "http://"+page+"/readyz")

	b.Kill()
	awaitPage("firing")
	agent("-name b -bind 127.0.0.1:0 -join " + seed)
	awaitFiring(t, api)
	manager.Signal(syscall.SIGTERM)
	must(t, manager.Wait())
	startManager()
	awaitPage("resolved")
}
