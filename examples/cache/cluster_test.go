package main

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/ring"
)

// With these two methods, a memberlisttest.Cluster can run replicas.
func (r *replica) Memberlist() *memberlist.Memberlist { return r.list }
func (r *replica) Close() error                       { return r.stop() }

// startInMemory starts a replica whose HTTP has the faults of its member.
func startInMemory(t *testing.T, conf *memberlist.Config, seeds ...string) (*replica, error) {
	host := memberlisttest.HostOf(conf)
	peers := &http.Transport{DisableKeepAlives: true, DialContext: host.DialContext}
	return start(t.Context(), conf, strings.Join(seeds, ","), must(host.Listen("tcp", ":8080")), peers)
}

func TestNoRequestFailsInARollingRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := memberlisttest.NewClusterWithSeeds(t, 4, func(conf *memberlist.Config, seeds []string) (*replica, error) {
			conf.Label = "shop"
			return startInMemory(t, conf, seeds...)
		})
		c.Network.SetFaults(memberlisttest.Faults{Latency: time.Millisecond})
		replicas := c.Members()
		client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: c.Network.DialContext}}
		put := func(key any) {
			if status, body := request(client, replicas[0], "PUT", fmt.Sprint("/cache/", key), "ripe"); status != http.StatusOK {
				t.Errorf("%v: status %d: %s", key, status, body)
			}
		}
		for i := 1; i < len(replicas); i++ {
			c.Wait()
			var requests sync.WaitGroup
			requests.Go(func() {
				for key := range 100 {
					put(key)
				}
			})
			name := replicas[i].list.LocalNode().Name
			c.Stop(name)
			if why, _ := replicas[0].list.Explain(name); why.State != memberlist.StateLeft {
				t.Errorf("%s is %v after its shutdown", name, why.State)
			}
			c.Add(fmt.Sprint("new", i))
			requests.Wait()
		}
		put("pears")
		for _, r := range c.Members() {
			if status, body := request(client, r, "GET", "/cache/pears", ""); body != "ripe" {
				t.Errorf("%v: status %d: %s", r.list, status, body)
			}
		}
	})
}

func request(client *http.Client, r *replica, method, path, body string) (status int, answer string) {
	resp := must(client.Do(must(http.NewRequest(method, "http://"+string(r.list.LocalNode().Meta)+path, strings.NewReader(body)))))
	defer resp.Body.Close()
	return resp.StatusCode, string(must(io.ReadAll(resp.Body)))
}

func TestPartitionGivesAKeyTwoOwners(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := memberlisttest.NewCluster(t, 4, nil)
		first, last := ring.New(c.Member("n1"), ring.Options{}), ring.New(c.Member("n4"), ring.Options{})
		agree := func() bool {
			c.Wait()
			return first.Owner("figs").Name == last.Owner("figs").Name
		}
		c.Network.Partition([]string{"n1", "n2"}, []string{"n3", "n4"})
		if agree() {
			t.Error("one owner during the partition")
		}
		c.Network.Heal()
		if !agree() {
			t.Error("two owners after the partition")
		}
	})
}

// The first replica is not among its own seeds, as it would be in a Cluster.
func TestReplicaIsReadyWhenItHasJoined(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memberlisttest.New(memberlisttest.Options{})
		defer network.Close()
		launch := func(name string) *replica {
			conf, _, _ := parse([]string{"-name", name})
			conf.Transport = network.Transport(name)
			return must(startInMemory(t, conf, "10.0.0.2"))
		}
		expect := func(r *replica, want int) {
			t.Helper()
			time.Sleep(20 * time.Second)
			w := httptest.NewRecorder()
			r.ready(w, nil)
			if w.Code != want {
				t.Errorf("status %d, want %d: %s", w.Code, want, w.Body)
			}
		}
		early := launch("early")
		defer early.stop()
		expect(early, http.StatusServiceUnavailable)
		seed := launch("seed")
		expect(early, http.StatusOK)
		must(0, seed.stop())
		expect(early, http.StatusOK)
	})
}

func TestReplicaHasNoDelegateToPoll(t *testing.T) {
	conf, _, _ := parse([]string{"-port=0"})
	r := must(start(t.Context(), conf, "", must(net.Listen("tcp", "127.0.0.1:0")), http.DefaultTransport))
	defer r.stop()
	if conf.Delegate != nil || len(r.list.LocalNode().Meta) == 0 {
		t.Errorf("the Delegate is %v, and the metadata %q", conf.Delegate, r.list.LocalNode().Meta)
	}
}
