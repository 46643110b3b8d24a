//go:build unix

package agent

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestReloadTakesNewSeeds(t *testing.T) {
	const wrong = `"10.0.0.3:7946"`
	for _, tt := range []struct {
		asSerf        bool
		before, flags string
	}{
		{false, wrong, ""}, {false, "", ""}, {false, wrong, "-retry-interval 1h"}, {true, wrong, ""}, {true, "", ""},
	} {
		t.Run(fmt.Sprint(tt), func(t *testing.T) {
			inFolderWith(t, map[string]string{"c.json": `{"retry_join": [` + tt.before + `]}`})
			with := withTerminals
			if tt.asSerf {
				with = withSerfs
			}
			with(t, func(t *testing.T, open openFunc) {
				open("a", "")
				b := open("b", "-config c.json "+tt.flags)
				writeIn(t, ".", "c.json", `{"retry_join": ["`+firstAgent+`"]}`)
				b.hangUp <- syscall.SIGHUP
				time.Sleep(15 * time.Second) // the attempt at the wrong address may take TCPTimeout
				if b.list.NumMembers() != 2 {
					t.Fatalf("%d members after the reload, want 2:\n%s", b.list.NumMembers(), b.text())
				}
				if strings.Contains(b.text(), "takes a restart") {
					t.Fatalf("the agent asks for a restart, though a reload takes new seeds:\n%s", b.text())
				}
				nonMember := open("c", "")
				time.Sleep(5 * time.Minute)
				if nonMember.list.NumMembers() != 1 {
					t.Error("the agent has joined the address that was taken out")
				}
			})
		})
	}
}

func TestWrongSeedOfAReloadEndsNoMember(t *testing.T) {
	inFolderWith(t, map[string]string{"c.json": `{"retry_join": ["` + firstAgent + `"]}`})
	withSerfs(t, func(t *testing.T, open openFunc) {
		a, b := open("a", ""), open("b", "-config c.json -retry-max 1")
		writeIn(t, ".", "c.json", `{"retry_join": ["10.0.0.9"]}`)
		b.hangUp <- syscall.SIGHUP
		time.Sleep(5 * time.Minute)
		b.shows("joining has failed")
		if a.list.NumMembers() != 2 {
			t.Error("the agent has ended")
		}
	})
}

func TestSerfAgentAmongItsOwnSeedsKeepsJoining(t *testing.T) {
	withSerfs(t, func(t *testing.T, open openFunc) {
		a := open("a", "-retry-max 1 -retry-join "+firstAgent+" -retry-join 10.0.0.2:7946")
		time.Sleep(3 * time.Minute)
		if s := a.list.Status(); !strings.Contains(s.ProblemLines, "join-failed: failed to join 10.0.0.2") {
			t.Errorf("status = %v, want the problem join-failed for 10.0.0.2", s)
		}
		open("b", "")
		time.Sleep(40 * time.Second)
		if s := a.list.Status(); s.Members != 2 || s.ProblemLines != "" || a.list.Forget("10.0.0.2:7946") {
			t.Errorf("want two healthy members, and no further search: %v", s)
		}
	})
}

func TestUnreadableSeedsAreAProblemOnlyWhileTheAgentIsAlone(t *testing.T) {
	inFolderWith(t, map[string]string{"c.json": `{"join": "` + firstAgent + `"}`})
	withTerminals(t, func(t *testing.T, open openFunc) {
		a := open("a", "-config c.json")
		time.Sleep(time.Minute)
		writeIn(t, ".", "c.json", `{"join": "file:missing"}`)
		a.hangUp <- syscall.SIGHUP
		time.Sleep(30 * time.Second)
		a.shows("cannot read the addresses to join")
		a.answers("GET /v1/info", 200, "-join gives no address")
		open("b", "-join "+firstAgent)
		time.Sleep(30 * time.Second)
		if s := a.list.Status(); strings.Contains(s.ProblemLines, "-join gives no address") {
			t.Errorf("status = %v, want the problem with -join to end once a member has joined", s)
		}
	})
}

func TestLateJoinIsLogged(t *testing.T) {
	withSerfs(t, func(t *testing.T, open openFunc) {
		a := open("a", "-retry-join 10.0.0.2 -retry-interval 5s")
		time.Sleep(time.Minute)
		open("b", "")
		time.Sleep(time.Minute)
		a.shows(fmt.Sprintf(joinCompleted, 1))
	})
}
