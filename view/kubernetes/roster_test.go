package kubernetes

import (
	"context"
	"encoding/pem"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func write(t *testing.T, dir, name, text string) string {
	path := filepath.Join(dir, name)
	check(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func serve(t *testing.T, handle http.HandlerFunc) (roster func(context.Context) ([]string, error), dir string) {
	server, dir := httptest.NewTLSServer(handle), t.TempDir()
	t.Cleanup(server.Close)
	write(t, dir, "ca.crt", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	write(t, dir, "namespace", "shop\n")
	write(t, dir, "token", "first")
	roster, err := Roster(Config{Selector: "app in (a, b)", Server: server.URL, AccountDir: dir})
	check(t, err)
	return roster, dir
}

func TestRosterReadsAllPagesConsistently(t *testing.T) {
	pages := map[string]string{
		"": `{"kind": "PodList", "metadata": {"continue": "x+y"}, "items": [
			{"metadata": {"name": "terminating", "deletionTimestamp": "2026-01-01T00:00:00Z"}, "status": {"phase": "Running"}},
			{"metadata": {"name": "evicted"}, "status": {"phase": "Failed"}}]}`,
		"x+y": `{"kind": "PodList", "items": [
			{"metadata": {"name": "unreachable"}, "status": {"phase": "Unknown"}},
			{"metadata": {"name": "unschedulable"}, "status": {"phase": "Pending", "conditions": [{"type": "PodScheduled", "status": "False"}]}},
			{"metadata": {"name": "starting"}, "spec": {"nodeName": "n"}, "status": {"phase": "Pending"}}]}`,
	}
	roster, dir := serve(t, func(w http.ResponseWriter, r *http.Request) {
		q := r.URL.Query()
		if r.URL.Path != "/api/v1/namespaces/shop/pods" {
			t.Errorf("path = %s, want /api/v1/namespaces/shop/pods", r.URL.Path)
		}
		if q.Has("resourceVersion") {
			t.Errorf("the query %q has a resourceVersion, which allows a stale answer", r.URL.RawQuery)
		}
		if q.Get("labelSelector") != "app in (a, b)" {
			t.Errorf(`labelSelector = %q, want "app in (a, b)"`, q.Get("labelSelector"))
		}
		if r.Header.Get("Authorization") != "Bearer rotated" {
			t.Errorf(`Authorization = %q, want "Bearer rotated"`, r.Header.Get("Authorization"))
		}
		io.WriteString(w, pages[q.Get("continue")])
	})
	write(t, dir, "token", "rotated")
	if names, err := roster(t.Context()); err != nil || !slices.Equal(names, []string{"terminating", "unreachable", "starting"}) {
		t.Errorf("%q, %v", names, err)
	}
}

func TestBadSecondPageGivesNoNames(t *testing.T) {
	const first = `{"kind": "PodList", "metadata": {"continue": "x"}, "items": [{"metadata": {"name": "a"}}]}`
	for _, tc := range []struct {
		status     int
		body, want string
	}{
		{http.StatusGone, `{"kind": "Status", "status": "Failure", "message": "too old"}`, "410 Gone: too old"},
		{http.StatusBadGateway, "<html>", "502"},
		{http.StatusOK, first[:40], "unexpected EOF"},
		{http.StatusOK, "{}", "no PodList"},
		{http.StatusOK, first, "pages"},
	} {
		roster, _ := serve(t, func(w http.ResponseWriter, r *http.Request) {
			if !r.URL.Query().Has("continue") {
				io.WriteString(w, first)
				return
			}
			w.WriteHeader(tc.status)
			io.WriteString(w, tc.body)
		})
		if names, err := roster(t.Context()); names != nil || err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%q, %v; want %q", names, err, tc.want)
		}
	}
}

func TestWrongConfigNamesItsCause(t *testing.T) {
	t.Setenv("KUBERNETES_SERVICE_HOST", "")
	for want, conf := range map[string]Config{
		"Selector is empty":            {},
		"not in a pod":                 {Selector: "a"},
		"begins with https":            {Selector: "a", Server: "http://127.0.0.1"},
		"automountServiceAccountToken": {Selector: "a", Server: "https://127.0.0.1", AccountDir: t.TempDir()},
	} {
		if _, err := Roster(conf); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

func TestServerComesFromThePodOrMustBeAURL(t *testing.T) {
	_, dir := serve(t, http.NotFound)
	t.Setenv("KUBERNETES_SERVICE_HOST", "127.0.0.1")
	for server, ok := range map[string]bool{"": true, "https://": false, "https://[": false} {
		if _, err := Roster(Config{Selector: "app=a", Server: server, AccountDir: dir}); (err == nil) != ok {
			t.Errorf("%q: %v", server, err)
		}
	}
}

func TestPodWithANodeMayRunUntilItHasEnded(t *testing.T) {
	for phase, want := range map[string]bool{"Pending": true, "Succeeded": false} {
		var p pod
		p.Spec.NodeName, p.Status.Phase, p.Status.Conditions = "node", phase, []condition{{"PodScheduled", "False"}}
		if p.mayRun() != want {
			t.Errorf("phase %s: mayRun() = %v, want %v", phase, !want, want)
		}
	}
}
