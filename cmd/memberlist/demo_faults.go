package main

import (
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/httpapi"
)

// demoFault is a fault that the user can switch on and off on the demo's status page.
type demoFault struct {
	ID    string `json:"id"`
	Title string `json:"title"`
	On    bool   `json:"on"`

	// A fault either drops or delays the packets between the racks for which hits is true, or it
	// stops host.
	hits  func(from, to string) bool
	loss  float64
	delay time.Duration
	host  string
}

func demoFaults() []demoFault {
	uplink := func(rack string) func(from, to string) bool {
		return func(from, to string) bool { return (from == rack) != (to == rack) }
	}
	return []demoFault{
		{ID: "rack", Title: "Cut off rack b2", loss: 1, hits: uplink("b2")},
		{ID: "loss", Title: "Make rack b1 lossy", loss: 0.15, hits: uplink("b1")},
		{ID: "one-way", Title: "Cut a2 → b1, one way", loss: 1, hits: func(from, to string) bool { return from == "a2" && to == "b1" }},
		{ID: "slow", Title: "Slow down a1 ↔ a2", delay: 15 * time.Millisecond, hits: func(from, to string) bool { return from+to == "a1a2" || from+to == "a2a1" }},
		{ID: "host", Title: "Kill host a2-3", host: "a2-3"},
		{ID: "split", Title: "Split a1, b1 from a2, b2", loss: 1, hits: func(from, to string) bool { return from[1] != to[1] }},
	}
}

// demoNetwork holds the faults, and works out the loss and the delay between two racks.
type demoNetwork struct {
	mu     sync.Mutex
	rackAt map[string]string // by address
	faults []demoFault
}

func (n *demoNetwork) way(from, addr string) (loss float64, delay time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	to, ok := n.rackAt[addr]
	if !ok || to == from {
		return 0, 0
	}
	delay = time.Millisecond
	if from[0] != to[0] {
		delay = 4 * time.Millisecond
	}
	for _, f := range n.faults {
		if f.On && f.hits != nil && f.hits(from, to) {
			loss = max(loss, f.loss)
			delay += f.delay
		}
	}
	return loss, delay
}

func (n *demoNetwork) switches() []demoFault {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.faults)
}

// rackTransport applies the faults to what a member sends. The members and the latency map do not
// know which faults are on, so they have to detect them.
type rackTransport struct {
	memberlist.Transport
	network *demoNetwork
	rack    string
}

func (t rackTransport) WriteTo(b []byte, addr string) (time.Time, error) {
	now := time.Now()
	loss, delay := t.network.way(t.rack, addr)
	if delay == 0 { // the target is in the same rack
		return t.Transport.WriteTo(b, addr)
	}
	if rand.Float64() >= loss {
		// A failed write is just one more lost packet.
		time.AfterFunc(delay, func() { t.Transport.WriteTo(b, addr) })
	}
	return now, nil
}

func (t rackTransport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	if loss, _ := t.network.way(t.rack, addr); loss == 1 {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: os.ErrDeadlineExceeded}
	}
	return t.Transport.DialTimeout(addr, timeout)
}

// serveSwitch switches a fault on or off. It serves POST /v1/faults?id=rack&on=yes.
func (d *pageDemo) serveSwitch(r *http.Request) (any, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	p := httpapi.ParamsOf(r)
	faults := d.network.switches()
	on := p.Choice("on", "yes", "no") == "yes"
	i := slices.IndexFunc(faults, func(f demoFault) bool { return f.ID == p.Get("id") })
	if i < 0 {
		return nil, httpapi.Errorf(http.StatusNotFound, "no fault has the id %.40q", p.Get("id"))
	}
	err := p.Err
	switch f := faults[i]; {
	case err != nil, f.host == "", f.On == on:
	case on:
		err = d.hosts[f.host].Shutdown()
	default:
		err = d.startHost(f.host, int(d.hosts[f.host].LocalMember().Port))
	}
	if err != nil {
		return nil, err
	}
	d.network.mu.Lock()
	defer d.network.mu.Unlock()
	d.network.faults[i].On = on
	return d.network.faults[i], nil
}
