package viewvs

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
)

func clientURL(server int) string { return fmt.Sprint("http://127.0.0.1:", 7100+server) }
func peerURL(server int) string   { return fmt.Sprint("http://127.0.0.1:", 7200+server) }

// startEtcd starts three servers in a network of their own. The first one leads them.
func startEtcd(t *testing.T) (servers []*process) {
	isolate(t)
	for i := range 3 {
		servers = append(servers, start(t, "etcd", "--name", fmt.Sprint("s", i), "--data-dir", t.TempDir()+"/data",
			"--listen-client-urls", clientURL(i), "--advertise-client-urls", clientURL(i),
			"--listen-peer-urls", peerURL(i), "--initial-advertise-peer-urls", peerURL(i),
			"--initial-cluster", fmt.Sprintf("s0=%s,s1=%s,s2=%s", peerURL(0), peerURL(1), peerURL(2))))
	}
	letFirstServerLead(t)
	return servers
}

func letFirstServerLead(t *testing.T) {
	await(t, "the first server as Raft's leader", func() bool {
		var all []struct {
			Status struct {
				Leader uint64
				Header struct {
					ID uint64 `json:"member_id"`
				}
			}
		}
		out, err := etcdctl("endpoint", "status", "--write-out", "json")
		if err != nil {
			return false // a server is still starting
		}
		must(t, json.Unmarshal(out, &all))
		first := all[0].Status
		if first.Leader != first.Header.ID {
			etcdctl("move-leader", fmt.Sprintf("%x", first.Header.ID)) // the next look shows the result
		}
		return first.Leader == first.Header.ID
	})
}

func etcdctl(args ...string) ([]byte, error) {
	cmd := exec.Command("etcdctl", args...)
	cmd.Env = []string{"ETCDCTL_ENDPOINTS=" + strings.Join([]string{clientURL(0), clientURL(1), clientURL(2)}, ",")}
	return cmd.Output()
}

// timeEtcd returns the times until the next leader runs.
func timeEtcd(t *testing.T, f fault) (untilLead series) {
	servers := startEtcd(t)
	var members []*process
	for i := range candidates {
		members = append(members, start(t, os.Args[0], "etcd", clientURL(1+i%2)))
		members[i].await("lease")
	}
	for range *runs {
		letFirstServerLead(t)
		rest()
		leader, _ := leaderAfter(t, members, 0)
		victims := []*process{leader}
		if f.withRaftLeader {
			victims = append(victims, servers[0])
		}
		at := f.hit(victims)
		_, began := leaderAfter(t, members, at)
		untilLead = append(untilLead, (began - at).Seconds())
		for _, p := range victims {
			p.restart()
		}
		leader.await("lease")
	}
	megabytes(members) // fails if a candidate has ended
	return untilLead
}

func idleEtcd(t *testing.T) cost {
	servers := startEtcd(t)
	var members []*process
	for i := range candidates {
		members = append(members, start(t, "etcdctl", "--endpoints", clientURL(i%3), "lock", "--ttl", fmt.Sprint(lease.Seconds()), "job"))
	}
	c := idleCost(t, servers)
	megabytes(members) // fails if a candidate has ended
	return c
}
