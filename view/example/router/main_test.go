package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/view"
)

var names = []string{"n1", "n2", "n3", "n4", "n5"}

func (s *service) Memberlist() *memberlist.Memberlist { return s.list }

func newService(conf *memberlist.Config, seeds []string) (*service, error) {
	host := memberlisttest.HostOf(conf)
	listener, err := host.Listen("tcp", ":80")
	if err != nil {
		return nil, err
	}
	groupConf := view.Config{Expect: len(names), Slog: slog.New(slog.NewTextHandler(conf.LogOutput, nil))}
	return start(conf, groupConf, strings.Join(seeds, ","), listener, &http.Transport{DialContext: host.DialContext})
}

// newCluster returns replicas that have joined but are not ready yet, and a client outside of them.
func newCluster(t *testing.T) (*memberlisttest.Cluster[*service], *http.Client) {
	c := memberlisttest.NewClusterWithSeeds(t, len(names), newService)
	c.Network.SetFaults(memberlisttest.Faults{Latency: 10 * time.Millisecond}) // so a handover takes time
	client := &http.Client{Transport: &http.Transport{DialContext: c.Network.DialContext}, Timeout: 7 * time.Second}
	t.Cleanup(client.CloseIdleConnections)
	return c, client
}

// get returns the status and the body of the answer, or 0 and the error.
func get(client *http.Client, name, path string) (int, string) {
	response, err := client.Get("http://" + name + path)
	if err != nil {
		return 0, err.Error()
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return 0, err.Error()
	}
	return response.StatusCode, string(body)
}

func isReady(client *http.Client, name string) bool {
	status, _ := get(client, name, "/readyz")
	return status == http.StatusOK
}

func awaitReady(t *testing.T, client *http.Client) {
	t.Helper()
	deadline := time.Now().Add(time.Minute)
	for _, name := range names {
		for !isReady(client, name) {
			if time.Now().After(deadline) {
				t.Fatalf("%s is not ready", name)
			}
			time.Sleep(100 * time.Millisecond)
		}
	}
}

// load acts as a load balancer for one replica: after each passed probe it sends ten requests.
func load(ctx context.Context, t *testing.T, client *http.Client, name string, sent *atomic.Int64) {
	var requests sync.WaitGroup
	defer requests.Wait()
	for ctx.Err() == nil {
		if !isReady(client, name) {
			time.Sleep(100 * time.Millisecond)
			continue
		}
		for range 10 {
			requests.Go(func() {
				status, body := get(client, name, fmt.Sprint("/keys/", sent.Add(1)))
				if status != http.StatusOK {
					t.Errorf("a request to %s has failed: %d %s", name, status, body)
				}
			})
			time.Sleep(50 * time.Millisecond)
		}
	}
}

func TestNoRequestFailsAtTheStartOrInARollout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, client := newCluster(t)
		var clients sync.WaitGroup
		defer clients.Wait()
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		var sent atomic.Int64
		for _, name := range names {
			clients.Go(func() { load(ctx, t, client, name, &sent) })
		}
		awaitReady(t, client)
		for _, name := range names {
			c.Restart(name)
			awaitReady(t, client)
		}
		time.Sleep(time.Second) // the last replica gets requests too
		if sent.Load() < 300 {
			t.Errorf("only %d requests were sent", sent.Load())
		}
	})
}

func TestNoRequestFailsWhenAnotherReplicaIsKilledOrFrozen(t *testing.T) {
	for _, fault := range []string{"killed", "frozen"} {
		for _, role := range []string{"voter", "coordinator"} {
			t.Run(fault+" "+role, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { loseReplica(t, fault, role) })
			})
		}
	}
}

func loseReplica(t *testing.T, fault, role string) {
	c, client := newCluster(t)
	awaitReady(t, client)
	hasRole := func(name string) bool { return string(c.Member(name).group.Status().Role) == role }
	victim := names[slices.IndexFunc(names, hasRole)]

	ctx, stop := context.WithTimeout(t.Context(), 8*time.Second)
	defer stop()
	var clients sync.WaitGroup
	var sent atomic.Int64
	for _, name := range names {
		if name != victim {
			clients.Go(func() { load(ctx, t, client, name, &sent) })
		}
	}
	time.Sleep(time.Second)
	if fault == "killed" {
		c.Kill(victim)
	} else {
		c.Network.Pause(victim)
	}
	serves := func(name string) bool { return name != victim && isReady(client, name) }
	for ctx.Err() == nil {
		if !slices.ContainsFunc(names, serves) {
			t.Error("no replica is ready")
		}
		time.Sleep(100 * time.Millisecond)
	}
	clients.Wait()
	if sent.Load() < 500 {
		t.Errorf("only %d requests were sent", sent.Load())
	}
}

func TestDrainingReplicaFinishesItsRequestsForAFrozenOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, client := newCluster(t)
		awaitReady(t, client)
		var requests sync.WaitGroup
		defer requests.Wait()
		for key := range 30 {
			requests.Go(func() {
				time.Sleep(balancerDelay - 100*time.Millisecond)
				if status, body := get(client, "n4", fmt.Sprint("/keys/", key)); status != http.StatusOK {
					t.Errorf("the request has failed: %d %s", status, body)
				}
			})
		}
		time.AfterFunc(balancerDelay-200*time.Millisecond, func() { c.Network.Pause("n5") })
		c.Stop("n4")
	})
}

func TestOnlyTheMajorityServesInAPartition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, client := newCluster(t)
		expect := func(side []string, want int) {
			t.Helper()
			for _, name := range side {
				paths := []string{"/readyz"}
				for key := range 10 {
					paths = append(paths, fmt.Sprint("/keys/", key))
				}
				for _, path := range paths {
					if status, body := get(client, name, path); status != want {
						t.Errorf("%s%s: got %d %s, want %d", name, path, status, body, want)
					}
				}
			}
		}
		awaitReady(t, client)
		expect(names, http.StatusOK)

		minority, majority := names[:2], names[2:]
		key := 0
		for c.Member("n1").group.Owners(fmt.Sprint(key), 1)[0] != "n3" {
			key++
		}
		c.Network.Partition(minority, majority)
		if status, body := get(client, "n1", fmt.Sprint("/keys/", key)); status != http.StatusServiceUnavailable {
			t.Errorf("a request has crossed the partition: %d %s", status, body)
		}
		time.Sleep(10 * time.Second) // the minority's leases end, and its keys move
		expect(majority, http.StatusOK)
		expect(minority, http.StatusServiceUnavailable)

		c.Network.Heal()
		c.Wait()
		awaitReady(t, client)
		expect(names, http.StatusOK)
	})
}
