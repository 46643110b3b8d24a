package main

import (
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist/status/viewstatus"
)

func TestViewShowsEachWarningOnlyWithItsCause(t *testing.T) {
	cases := map[string]viewstatus.Status{
		"(voter, on standby)":               {Role: viewstatus.RoleVoter, Standby: true},
		"3 of epoch 7, 2 members, leader a": {Number: 3, Epoch: 7, Members: 2, Leader: "a", LeaseLeft: time.Second},
		"no leader":                         {Number: 1},
		"all members are on standby":        {LeaseLeft: time.Second},
		"lost quorum: why":                  {RosterError: "why"},
		"no member runs the jobs":           {Idle: 1},
		"outlasted Drain":                   {Overdue: 1, Draining: 1},
		"draining: ":                        {Draining: 1},
	}
	for want, s := range cases {
		var out strings.Builder
		c := client{streams: streams{out: &out}}
		c.printView(s)
		for text := range cases {
			if has := strings.Contains(out.String(), text); has != (text == want) {
				t.Errorf("case %q: %q is shown: %v\n%s", want, text, has, &out)
			}
		}
	}
}

func TestChangesNameMembersOnStandby(t *testing.T) {
	var out strings.Builder
	c := client{streams: streams{out: &out}}
	c.printChanges(viewstatus.Status{Changes: []viewstatus.Change{{Standby: []string{"a"}, Active: []string{"b"}}}})
	if !strings.Contains(out.String(), "; a on standby; b active") {
		t.Errorf(`output = %q, want "; a on standby; b active" in it`, &out)
	}
}
