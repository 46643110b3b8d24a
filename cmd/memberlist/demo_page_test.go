package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
)

func TestPageDemoFaultsComeAndGo(t *testing.T) {
	testkit.Long(t)
	if testkit.RaceEnabled {
		t.Skip("four minutes of 24 members take half a minute with the race detector")
	}
	findings := map[string]string{
		"rack":    `group b/b2 does not answer`,
		"loss":    `group b/b1 loses \d+% of pings, in both directions`,
		"one-way": `the link between a/a2 and b/b1 .* packets from a/a2 to b/b1 are lost`,
		"slow":    `the link between a/a1 and a/a2 is slow`,
		"host":    `host a2-3 does not answer`,
		"split":   `the cluster may be split: a/a2, b/b2 do not answer a/a1, b/b1`,
	}
	synctest.Test(t, func(t *testing.T) {
		network := memberlisttest.New(memberlisttest.Options{})
		defer network.Close()
		d := &pageDemo{logs: io.Discard, listen: func(name string, _ int) (memberlist.Transport, error) { return network.Transport(name), nil }}
		defer d.stop()
		if err := d.start(); err != nil {
			t.Fatal(err)
		}
		post := func(query string, want int) {
			w := httptest.NewRecorder()
			d.page.Unguarded().ServeHTTP(w, httptest.NewRequest("POST", "/v1/faults?"+query, nil))
			if w.Code != want {
				t.Fatalf("%s: status %d, want %d: %s", query, w.Code, want, w.Body)
			}
		}
		flip := func(query, want string) {
			post(query, http.StatusOK)
			var found string
			for second := range 90 {
				found = ""
				for _, f := range d.page.Findings() {
					found += f.Text + "\n"
				}
				if regexp.MustCompile(want).MatchString(found) {
					t.Logf("%s: after %d s", query, second)
					return
				}
				time.Sleep(time.Second)
			}
			t.Errorf("%s: found %q, want %q", query, found, want)
		}
		post("id=flood", http.StatusNotFound)
		post("id=rack&on=perhaps", http.StatusBadRequest)
		// The map finds a slow link with only 8 s of history. The loop below makes the link slow a second time.
		time.Sleep(8 * time.Second)
		flip("on=yes&id=slow", findings["slow"])
		time.Sleep(45 * time.Second)
		flip("on=no&id=slow", "^$")
		for _, f := range demoFaults() {
			flip("on=yes&id="+f.ID, "^"+findings[f.ID]+".*\n$")
			flip("on=no&id="+f.ID, "^$")
		}
	})
}
