package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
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

func TestNoRequestFailsInARollingRestart(t *testing.T) {
	defer func(real http.RoundTripper) { http.DefaultTransport = real }(http.DefaultTransport)
	synctest.Test(t, func(t *testing.T) {
		network := memberlisttest.New(memberlisttest.Options{Faults: memberlisttest.Faults{Latency: time.Millisecond}})
		defer network.Close()
		launch := func(name string) *replica {
			conf, _, _ := parse([]string{"-name", name})
			conf.Transport, conf.Wires = network.Transport(name), 2
			return must(start(t.Context(), conf, "10.0.0.1", listener{network.Transport(name + "-http"), make(chan struct{})}))
		}
		replicas := []*replica{launch("a"), launch("b"), launch("c"), launch("d")}
		client := network.Transport("client")
		http.DefaultTransport = &http.Transport{DisableKeepAlives: true, DialContext: func(_ context.Context, _, addr string) (net.Conn, error) {
			return client.DialTimeout(addr, time.Second)
		}}
		put := func(key any) {
			if status, body := request(replicas[0], "PUT", fmt.Sprint("/cache/", key), "ripe"); status != http.StatusOK {
				t.Errorf("%v: status %d: %s", key, status, body)
			}
		}
		for i := 1; i < len(replicas); i++ {
			time.Sleep(5 * time.Second)
			next := make(chan *replica, 1)
			go func() { must(0, replicas[i].stop()); next <- launch(fmt.Sprint("new", i)) }()
			for key := range 100 {
				put(key)
			}
			replicas[i] = <-next
		}
		put("pears")
		for _, r := range replicas {
			defer r.stop()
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
		network := memberlisttest.New(memberlisttest.Options{Seed: 1})
		defer network.Close()
		var rings []*ring.Ring
		for _, name := range []string{"a", "b", "c", "d"} {
			conf := memberlist.DefaultLANConfig()
			conf.Name, conf.LogOutput = name, t.Output()
			conf.Transport = network.Transport(name)
			conf.Wires = 2 // fast crash detection, as with real sockets
			list, err := memberlist.Create(conf)
			if err != nil {
				t.Fatal(err)
			}
			defer list.Shutdown()
			list.Join([]string{"10.0.0.1:7946"}) // the address of the first node
			rings = append(rings, ring.New(list, ring.Options{}))
		}
		agree := func() bool {
			time.Sleep(2 * time.Minute) // virtual time
			return rings[0].Owner("figs").Name == rings[3].Owner("figs").Name
		}
		network.Partition([]string{"a", "b"}, []string{"c", "d"})
		if agree() {
			t.Error("one owner during the partition")
		}
		network.Heal()
		if !agree() {
			t.Error("two owners after the partition")
		}
	})
}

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
