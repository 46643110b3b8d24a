package viewvs

import (
	"fmt"
	"os"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/swimguard/memberlist/status/viewstatus"
)

func TestStoppedLeaderOwnsNothingWhenItContinues(t *testing.T) {
	if got := ownsAfterStop(t, 0); got != "false" {
		t.Errorf("another member leads, and the first Owns of the old leader is %s", got)
	}
}

// ownsAfterStop stops the leader until another one runs, and for at least d. It returns the first answer of Owns.
func ownsAfterStop(t *testing.T, d time.Duration) string {
	var members []*process
	var seeds []string
	for i := range candidates {
		members = append(members, startViewCandidate(t, i, 0, seeds))
		seeds = append(seeds, members[i].await("address"))
	}
	leader, _ := awaitWhole(t, members)
	leader.Signal(syscall.SIGUSR1)
	leader.await("stops")
	time.Sleep(d)
	leaderAfter(t, members, leader.last("stops").at)
	leader.Signal(syscall.SIGCONT)
	return leader.await("owns")
}

func startViewCandidate(t *testing.T, i, port int, seeds []string) *process {
	return start(t, append([]string{os.Args[0], "view", fmt.Sprint("n", i), fmt.Sprint(port), t.TempDir()}, seeds...)...)
}

// startView starts a group on fixed ports, in a network of its own.
func startView(t *testing.T) (members []*process) {
	isolate(t)
	const firstPort = 7000
	var seeds []string
	for i := range candidates {
		seeds = append(seeds, fmt.Sprint("127.0.0.1:", firstPort+i))
	}
	for i := range candidates {
		members = append(members, startViewCandidate(t, i, firstPort+i, seeds))
	}
	awaitWhole(t, members)
	return members
}

func awaitWhole(t *testing.T, members []*process) (leader, coordinator *process) {
	await(t, "a whole group", func() bool {
		coordinator = nil
		for _, p := range members {
			switch viewstatus.Role(p.last("role").text) {
			case "":
				return false
			case viewstatus.RoleCoordinator:
				coordinator = p
			}
		}
		return coordinator != nil
	})
	leader, _ = leaderAfter(t, members, 0)
	return leader, coordinator
}

// timeView returns the times until all survivors have a view with another leader, and until that leader runs.
func timeView(t *testing.T, f fault) (untilView, untilLead series) {
	members := startView(t)
	for len(untilLead) < *runs {
		if leader, coordinator := awaitWhole(t, members); leader == coordinator && !f.withRaftLeader {
			leader.Signal(syscall.SIGTERM) // the roles go to other members, which need not be the same one
			leader.Wait()
			leader.restart()
			continue
		}
		rest()
		leader, coordinator := awaitWhole(t, members)
		victims, name := []*process{leader}, leader.last("view").text
		if f.withRaftLeader && coordinator != leader {
			victims = append(victims, coordinator)
		}
		at := f.hit(victims)
		_, began := leaderAfter(t, members, at)
		var known time.Duration
		for _, p := range members {
			await(t, "the next view", func() bool {
				for _, e := range p.events("view") {
					if e.at > at && e.text != name {
						known = max(known, e.at)
						return true
					}
				}
				return slices.Contains(victims, p)
			})
		}
		untilView, untilLead = append(untilView, (known-at).Seconds()), append(untilLead, (began-at).Seconds())
		for _, p := range victims {
			p.Kill() // a stopped process would hold up the other's Join
		}
		for _, p := range victims {
			p.restart()
		}
	}
	return untilView, untilLead
}
