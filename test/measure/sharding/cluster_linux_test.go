package sharding

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swimguard/memberlist/test/internal/program"
	"github.com/swimguard/memberlist/view"
)

const (
	replicas     = 8
	requestEvery = 10 * time.Millisecond
)

var lastSubnet atomic.Int32

// cluster is eight processes, each on a loopback address of its own.
type cluster struct {
	*testing.T
	command   []string
	ips       []string // also the names
	processes [replicas]*program.Process
	drained   atomic.Int32 // the replica that gets no requests from outside
	client    http.Client
}

// request is what a client has seen.
type request struct {
	began time.Time
	owner string // empty if the request has failed
}

func startCluster(t *testing.T, command ...string) *cluster {
	c, subnet := &cluster{T: t, command: command}, lastSubnet.Add(1)
	c.client = http.Client{Timeout: time.Second, Transport: new(http.Transport)}
	for i := range replicas {
		c.ips = append(c.ips, fmt.Sprintf("127.%d.%d.%d", 1+subnet/256, subnet%256, 1+i))
	}
	for i := range replicas {
		c.start(i)
		time.Sleep(rand.N(500 * time.Millisecond)) // so that the replicas do not tick together
	}
	time.Sleep(12*time.Second + rand.N(time.Second))
	return c
}

func (c *cluster) start(i int) {
	args := append([]string{"-name", c.ips[i], "-ip", c.ips[i], "-join", strings.Join(c.ips, ",")}, c.command[1:]...)
	c.processes[i] = program.Start(c.T, exec.Command(c.command[0], args...))
}

// keyOfFirst returns a key that replica 0 owns.
func (c *cluster) keyOfFirst() string {
	for {
		if key := randomKey(); (&view.View{Members: c.ips}).Owners(key, 1)[0] == c.ips[0] {
			return key
		}
	}
}

func randomKey() string { return fmt.Sprint(rand.Int()) }

// during sends steady requests while f runs, and returns them in the order of their start.
func (c *cluster) during(key func() string, f func()) (all []*request) {
	var done atomic.Bool
	var running sync.WaitGroup
	running.Go(func() {
		for i, tick := 0, time.Tick(requestEvery); !done.Load(); i = (i + 1) % replicas {
			if i != int(c.drained.Load()) {
				r := &request{began: <-tick}
				all = append(all, r)
				running.Go(func() { r.owner = c.get(i, key()) })
			}
		}
	})
	defer running.Wait()
	defer done.Store(true)
	f()
	return
}

func (c *cluster) get(i int, key string) (owner string) {
	resp, err := c.client.Get("http://" + c.ips[i] + ":8080/cache/" + key)
	if err != nil {
		return ""
	}
	defer resp.Body.Close()
	io.Copy(io.Discard, resp.Body)
	return strings.TrimSuffix(resp.Header.Get("Cache-Owner"), ":8080") // a failed forward has no such header
}
