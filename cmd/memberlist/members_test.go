package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/swimguard/memberlist/status"
)

// fixedMembers is an agent that always lists the same members.
type fixedMembers []status.Member

func (f fixedMembers) RoundTrip(*http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	err := json.NewEncoder(w).Encode(f)
	return w.Result(), err
}

func TestMembersFilters(t *testing.T) {
	members := fixedMembers{
		{Name: "db1", State: "suspect", Tags: map[string]string{"role": "db", "v": "1.2", "lang": "c++"}},
		{Name: "old", State: "left", Addr: "[::1]:7946"},
		{Name: "web1", State: "alive", Tags: map[string]string{"role": "web", "v": "1-2"}},
		{Name: "web10", State: "failed", Tags: map[string]string{"role": "webcam"}},
	}
	for _, tc := range []struct {
		args, out, errText string
		status             int
	}{
		{args: "-names -tag role=web|db", out: "db1 web1"},
		{args: "-names -tag role=web.*", out: "web1 web10"},
		{args: "-names -tag role=web.* -tag v=.+", out: "web1"},
		{args: "-names -tag role=", out: "old"},
		{args: "-names -tag v=1.2", out: "db1"}, // a value that a member has is no pattern
		{args: "-names -tag v=1.2 -state alive"},
		{args: "-names -tag lang=c++", out: "db1"},
		{args: "-names -tag role=c++", errText: "no regular expression"},
		{args: "-names -name web.", out: "web1"},
		{args: "-names -name= -status=", out: "db1 old web1 web10"},
		{args: "-names -status alive", out: "db1 web1"},
		{args: "-names -status suspect", out: "db1"},
		{args: "-names -status=failed|left -format text", out: "old web10"},
		{args: "-names -status ali"},
		{args: "-status (", errText: `-status: error parsing regexp`, status: exitUsage},
		{args: "-name a)(b", errText: "error parsing regexp", status: exitUsage},
		{args: "-format=json -name old", out: `{ "members": [ { "name": "old", "addr": "[::1]:7946", "port": 7946, "tags": {}, "status": "left" } ] }`},
		{args: "-format=json -name none -expect 1", out: `{ "members": null }`, errText: "0 of 1", status: exitNo},
		{args: "-format=json -json", errText: "excludes", status: exitUsage},
		{args: "-format=xml", errText: "must be text or json", status: exitUsage},
	} {
		var out, errOut strings.Builder
		got := run(strings.Fields("members -agent http://a "+tc.args), streams{out: &out, err: &errOut, transport: members})
		if got != tc.status {
			t.Errorf("members %s: exit status %d, want %d", tc.args, got, tc.status)
		}
		if strings.Join(strings.Fields(out.String()), " ") != tc.out {
			t.Errorf("members %s: output = %q, want %q apart from spacing", tc.args, &out, tc.out)
		}
		if !strings.Contains(errOut.String(), tc.errText) || tc.errText == "" && errOut.Len() > 0 {
			t.Errorf("members %s: standard error = %q, want %q in it (nothing if that is empty)", tc.args, &errOut, tc.errText)
		}
	}
}

func TestTheNameSerf(t *testing.T) {
	for path, want := range map[string]bool{
		"serf": true, "./serf": true, "/usr/local/bin/serf": true, "serf.exe": true, "SERF.EXE": true,
		"memberlist": false, "/opt/serf/memberlist": false, "serfer": false, "": false,
	} {
		if isSerf(path) != want {
			t.Errorf("isSerf(%q) is not %t", path, want)
		}
	}
}

func TestMembersShowsTheLossOfAHiddenMember(t *testing.T) {
	var out strings.Builder
	c := &client{streams: streams{out: &out}}
	c.printMembers([]status.Member{{Name: "n4", State: "failed", Loss: 0.91}}, nil)
	if !strings.Contains(out.String(), "91%") {
		t.Errorf("the member list lacks the loss of 91%%:\n%s", out.String())
	}
}
