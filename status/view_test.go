package status_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/status"
	"github.com/swimguard/memberlist/status/viewstatus"
)

type fakeGroup struct{ asked, founded atomic.Uint64 }

func (g *fakeGroup) Status() viewstatus.Status {
	g.asked.Add(1)
	return viewstatus.Status{Leader: "b1"}
}

func (g *fakeGroup) Owners(_ string, n int) []string { return []string{"b1", "c1", "a1"}[:min(n, 3)] }

func (g *fakeGroup) Found(context.Context) error {
	g.founded.Add(1)
	time.Sleep(time.Second)
	return nil
}

func TestViewIsAskedOnlyForARequest(t *testing.T) {
	g := new(fakeGroup)
	inRacks(t, status.Options{View: g}, func(t *testing.T, c *racks) {
		if s := read[viewstatus.Status](c, "/v1/view"); s.Leader != "b1" || g.asked.Load() != 1 {
			t.Errorf("%+v after %d calls", s, g.asked.Load())
		}
		if o := read[status.KeyOwners](c, "/v1/view/owners?key=&n=2"); !slices.Equal(o.Owners, []string{"b1", "c1"}) {
			t.Errorf("got %+v", o)
		}
		for _, wrong := range []string{"kye=a", "key=a&n=0", "key=a&n=-1", "key=a&n=1e9", "key=a&n=NaN"} {
			if w := c.request("/v1/view/owners?" + wrong); w.Code != http.StatusBadRequest {
				t.Errorf("owners?%s: status %d, body %s; want 400", wrong, w.Code, w.Body)
			}
		}
	})
}

func TestViewIsFoundedOnlyWithTheTokenAndOnce(t *testing.T) {
	g := new(fakeGroup)
	found := func(c *racks, method, token, origin string, want int) {
		w, r := httptest.NewRecorder(), httptest.NewRequest(method, "http://localhost/v1/view/found", nil)
		r.Header = http.Header{"Authorization": {"Bearer " + token}, "Origin": {origin}}
		c.server.ServeHTTP(w, r)
		if w.Code != want {
			c.t.Errorf("%s with token %q from %q: %d %s, want %d", method, token, origin, w.Code, w.Body, want)
		}
	}
	inRacks(t, status.Options{View: g}, func(_ *testing.T, c *racks) { found(c, "POST", "", "", http.StatusForbidden) })
	inRacks(t, status.Options{View: g, Token: "secret"}, func(_ *testing.T, c *racks) {
		found(c, "POST", "", "", http.StatusUnauthorized)
		found(c, "POST", "secret", "http://other.example", http.StatusForbidden)
		found(c, "GET", "secret", "", http.StatusNotFound)
		go found(c, "POST", "secret", "", http.StatusOK)
		synctest.Wait()
		found(c, "POST", "secret", "", http.StatusPreconditionFailed)
		time.Sleep(2 * time.Second)
	})
	if n := g.founded.Load(); n != 1 {
		t.Errorf("%d epochs were founded", n)
	}
}

// A lease of 0 on each agent would raise the alert MemberlistViewNoLease.
func TestViewMetricsAppearOnlyWhenReported(t *testing.T) {
	sink := new(status.MetricSink)
	inRacks(t, status.Options{Metrics: sink}, func(t *testing.T, c *racks) {
		if text := c.request("/metrics").Body.String(); strings.Contains(text, "memberlist_view") {
			t.Errorf("without a group:\n%s", text)
		}
		sink.SetGauge([]string{"memberlist", "view", "lease_left"}, 2600)
		sink.IncrCounter([]string{"memberlist", "view", "lapses"}, 0)
		for _, want := range []string{"# HELP memberlist_view_lease_left What is left", "\nmemberlist_view_lease_left 2600\n", "\nmemberlist_view_lapses 0\n"} {
			if !strings.Contains(c.request("/metrics").Body.String(), want) {
				t.Errorf("%q is missing", want)
			}
		}
	})
}
