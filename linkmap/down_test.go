package linkmap

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
)

func TestCrashesDoNotBlameTheSurvivor(t *testing.T) {
	const ended = "its process has ended, not its machine"
	for _, tt := range []struct {
		groups string // a letter for each member from m0 on
		deaths string // from m1 on, 5 s apart: c crashes, s falls silent
		want   []string
	}{
		{"aaa", "cc", []string{"5s member m1 is down: " + ended, "10s member m2 is down: " + ended}},
		{"aaa", "cs", []string{"5s member m1 is down: " + ended, "10s host m2 does not answer"}},
		{"aaaa", "ssc", []string{"5s host m1 does not answer", "10s host m2 does not answer", "15s member m3 is down: " + ended}},
		{"aaaa", "css", []string{"10s this node (m0) gets no answer from any other member"}},
		{"abb", "cc", []string{"5s members m1, m2 are down: their processes have ended, not their machines"}},
		{"abbcc", "cccc", []string{"5s members m1, m2, m3, m4 are down: their processes have ended, not their machines"}},
		{"abba", "cs", []string{"5s group b does not answer"}},
	} {
		var members []Member
		for i, group := range tt.groups {
			members = append(members, Member{Name: fmt.Sprint("m", i), Group: string(group)})
		}
		for i, death := range tt.deaths {
			dead := &members[i+1]
			dead.State = memberlist.StateDead
			dead.Since = start.Add(time.Duration(i+1) * 5 * time.Second)
			dead.Crashed = death == 'c'
		}
		m := mapOf(members)
		m.Judge(start.Add(time.Minute))
		var got []string
		for _, f := range m.Findings() {
			got = append(got, fmt.Sprint(f.Since.Sub(start), " ", f.Text))
			if blamed := anyHas(f.Where, m.byName["m0"]); blamed != strings.HasPrefix(f.Text, "this node") {
				t.Errorf("groups %s, deaths %s: %q is about %v", tt.groups, tt.deaths, f.Text, f.Where)
			}
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("groups %s, deaths %s: findings %q, want %q", tt.groups, tt.deaths, got, tt.want)
		}
	}
}

// Each agent decides for itself whether a member has crashed, and they can disagree.
func TestAgentsRaiseOneAlertWhicheverCrashesTheySaw(t *testing.T) {
	const dead = 4 // the last members
	for _, groups := range []string{"aabbbb", "aabbcc", "abccdd", "aabbccdd"} {
		ids := map[string]bool{}
		for crashed := range 1 << dead {
			members := make([]Member, len(groups))
			for i, group := range groups {
				members[i] = Member{Name: fmt.Sprint("m", i), Group: string(group)}
			}
			for i := range dead {
				failed := &members[len(members)-dead+i]
				failed.State = memberlist.StateDead
				failed.Since = start.Add(time.Duration(i) * time.Second)
				failed.Crashed = crashed>>i&1 == 1
			}
			m := mapOf(members)
			m.Judge(start.Add(dead * time.Second))
			for _, a := range m.Judge(start.Add(time.Minute)) {
				ids[a.ID] = true
			}
		}
		if len(ids) != 1 {
			t.Errorf("groups %s: the agents raise the alerts %v, want one", groups, ids)
		}
	}
}

func TestSecondFailureHasItsOwnFindingButNoSecondAlert(t *testing.T) {
	members := inZones(4)
	m := mapOf(members)
	now := start
	var alerts []Alert
	stay := func(state memberlist.NodeStateType, length time.Duration) {
		members[3].State = state
		members[3].Since = now
		m.SetMembers(members)
		for range length / time.Second {
			alerts = append(alerts, m.Judge(now)...)
			now = now.Add(time.Second)
		}
	}
	stay(memberlist.StateDead, 30*time.Second)
	m.alerts["host m3"].Direction = Outbound // as if the probes had shown it
	stay(memberlist.StateAlive, 45*time.Second)
	stay(memberlist.StateDead, 2*time.Minute)
	if f := m.Findings()[0]; !f.Since.Equal(members[3].Since) || f.Direction != "" {
		t.Errorf("the finding is since %v with the direction %q; want the second failure at %v, and no direction", f.Since, f.Direction, members[3].Since)
	}
	if len(alerts) != 1 {
		t.Errorf("alerts: %+v; want one", alerts)
	}
}
