package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/cmd/memberlist/internal/agent"
	"github.com/swimguard/memberlist/internal/httpapi"
	"github.com/swimguard/memberlist/serf"
	"github.com/swimguard/memberlist/status"
)

// In a member name such as b2-5, b is the zone, b2 the rack, and 5 the host.
var demoRacks = []string{"a1", "a2", "b1", "b2"}

const (
	demoRackSize = 6
	demoViewer   = "a1-1" // serves the page, and is the seed
)

// pageDemo is the cluster of `memberlist demo -page`.
type pageDemo struct {
	listen  func(name string, port int) (memberlist.Transport, error)
	logs    io.Writer
	token   string
	network demoNetwork
	page    *status.Server

	mu    sync.Mutex // lock this before network.mu
	hosts map[string]*serf.Serf
}

// runPageDemo starts the cluster, and serves its status page until SIGINT or SIGTERM.
func runPageDemo(addr string, out, logs io.Writer) error {
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	listener, err := net.Listen("tcp", addr)
	if err != nil {
		return fmt.Errorf("%w; choose another address with -http", err)
	}
	defer listener.Close()
	d := &pageDemo{logs: logs, token: rand.Text(), listen: func(_ string, port int) (memberlist.Transport, error) {
		return memberlist.NewNetTransport(&memberlist.NetTransportConfig{BindAddrs: []string{"127.0.0.1"}, BindPort: port, Logger: log.New(logs, "", log.LstdFlags)})
	}}
	defer d.stop()
	if err := d.start(); err != nil {
		return err
	}
	fmt.Fprintf(out, "%d members in %d racks run on 127.0.0.1. Open this page, and break something:\n\n    http://%s/#token=%s\n\nCtrl-C ends the demo.\n",
		len(d.hosts), len(demoRacks), listener.Addr(), d.token)
	server := &http.Server{Handler: d.page, ReadHeaderTimeout: 10 * time.Second}
	context.AfterFunc(ctx, func() { server.Close() })
	if err := server.Serve(listener); ctx.Err() == nil {
		return err
	}
	return nil
}

func (d *pageDemo) start() error {
	d.hosts = map[string]*serf.Serf{}
	d.network.rackAt = map[string]string{}
	d.network.faults = demoFaults()
	for _, rack := range demoRacks {
		for i := range demoRackSize {
			if err := d.startHost(fmt.Sprint(rack, "-", i+1), 0); err != nil {
				return err
			}
		}
	}
	viewer := d.hosts[demoViewer]
	d.page = status.New(viewer.Memberlist(), status.Options{Title: "demo", Serf: viewer, Map: status.MapAlways, Token: d.token})
	d.page.Handle("GET /v1/faults", httpapi.Func(func(*http.Request) (any, error) { return d.network.switches(), nil }))
	d.page.Handle("POST /v1/faults", httpapi.Func(d.serveSwitch))
	return nil
}

func (d *pageDemo) startHost(name string, port int) error {
	transport, err := d.listen(name, port)
	if err != nil {
		return fmt.Errorf("%s could not start: %w", name, err)
	}
	zone, rack := name[:1], name[:2]
	c := demoConfig(name, d.logs)
	c.Transport = rackTransport{transport, &d.network, rack}
	// The intervals are short, so that faults show quickly. FlapHold is off, because the user may
	// switch the same fault on many times.
	c.ProbeInterval = 250 * time.Millisecond
	c.ProbeTimeout = 125 * time.Millisecond
	c.GossipInterval = 50 * time.Millisecond
	c.HealInterval = 2 * time.Second
	c.PushPullInterval = 5 * time.Second
	c.FlapHold = -1
	c.EnableCompression = false // saves CPU time
	host, err := serf.Create(agent.SerfConfig(c, map[string]string{"zone": zone, "rack": rack}))
	if err != nil {
		transport.Shutdown()
		return fmt.Errorf("%s could not start: %w", name, err)
	}
	d.hosts[name] = host
	d.network.mu.Lock()
	d.network.rackAt[host.LocalMember().Address()] = rack
	d.network.mu.Unlock()
	// If a fault makes this join fail, the member retries it every HealInterval.
	host.Join([]string{d.hosts[demoViewer].LocalMember().Address()}, false)
	return nil
}

func (d *pageDemo) stop() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.page != nil {
		d.page.Close()
	}
	for _, host := range d.hosts {
		stopMember(host)
	}
}
