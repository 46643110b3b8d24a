package main

import (
	"context"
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

// listener lets an http.Server accept the streams of a node in memory.
type listener struct {
	node   *memberlisttest.Transport
	closed chan struct{}
}

func (l listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.node.AddrPort()) }
func (l listener) Close() error   { close(l.closed); return nil }

func (l listener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.node.StreamCh():
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// With these two methods, a memberlisttest.Cluster can run replicas.
func (r *replica) Memberlist() *memberlist.Memberlist { return r.list }
func (r *replica) Close() error                       { return r.stop() }

func TestNoRequestFailsInARollingRestart(t *testing.T) {
	defer func(real http.RoundTripper) { http.DefaultTransport = real }(http.DefaultTransport)
	synctest.Test(t, func(t *testing.T) {
		var c *memberlisttest.Cluster[*replica]
		c = memberlisttest.NewClusterWithSeeds(t, 0, func(conf *memberlist.Config, seeds []string) (*replica, error) {
			conf.Label = "shop"
			return start(t.Context(), conf, strings.Join(seeds, ","), listener{c.Network.Transport(conf.Name + "-http"), make(chan struct{})})
		})
		c.Network.SetFaults(memberlisttest.Faults{Latency: time.Millisecond})
		replicas := []*replica{c.Add("a"), c.Add("b"), c.Add("c"), c.Add("d")}
		client := c.Network.Transport("client")
		http.DefaultTransport = &http.Transport{DisableKeepAlives: true, DialContext: func(_ context.Context, _, addr string) (net.Conn, error) {
			return client.DialTimeout(addr, time.Second)
		}}
		put := func(key any) {
			if status, body := request(replicas[0], "PUT", fmt.Sprint("/cache/", key), "ripe"); status != http.StatusOK {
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
			if status, body := request(r, "GET", "/cache/pears", ""); body != "ripe" {
				t.Errorf("%v: status %d: %s", r.list, status, body)
			}
		}
	})
}

func request(r *replica, method, path, body string) (status int, answer string) {
	resp := must(http.DefaultClient.Do(must(http.NewRequest(method, "http://"+string(r.list.LocalNode().Meta)+path, strings.NewReader(body)))))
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
			return must(start(t.Context(), conf, "10.0.0.3", listener{network.Transport(name + "-http"), make(chan struct{})}))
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
	r := must(start(t.Context(), conf, "", must(net.Listen("tcp", "127.0.0.1:0"))))
	defer r.stop()
	if conf.Delegate != nil || len(r.list.LocalNode().Meta) == 0 {
		t.Errorf("the Delegate is %v, and the metadata %q", conf.Delegate, r.list.LocalNode().Meta)
	}
}
