package clustertest

import (
	"errors"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

func TestBetween(t *testing.T) {
	for _, tt := range []struct{ a, b, cutFrom, cutTo, want string }{
		{a: "m01", b: "m02", want: "m01 reaches m02 in 6.00ms; 10 of 10 pings answered"},
		{a: "m00", b: "m02", want: "m00 reaches m02 in 2.00ms; 10 of 10 pings answered"},
		{a: "m02", b: "m00", want: "m02 reaches m00 in 2.00ms; 10 of 10 pings answered"},
		{"m01", "m02", "m02", "m01", "m01 cannot reach m02"},
		{"m00", "m02", "m00", "m02", "m00 cannot reach m02"},
		{"m01", "m02", "m00", "m01", "this node cannot reach m01, but m02 can"},
		{"m01", "m02", memberlisttest.Any, "m01", "this node cannot reach m01"},
	} {
		inCluster(t, 3, nil, func(t *testing.T, c *cluster) {
			c.network.SetFaults(faults{Latency: time.Millisecond})
			c.network.SetLink("m01", "m02", faults{Latency: 5 * time.Millisecond})
			c.network.Cut(tt.cutFrom, tt.cutTo)
			p, err := c.members[0].Between(t.Context(), tt.a, tt.b)
			if err != nil || p.String() != tt.want || !p.Unreachable && p.Answered+p.Lost != p.Sent {
				t.Errorf("%#v, %v; want %s", p, err, tt.want)
			}
			if _, err := c.members[0].Between(t.Context(), tt.a, "nobody"); !errors.Is(err, memberlist.ErrUnknownMember) {
				t.Error(err)
			}
		})
	}
}

func TestProbesTellHowTheyEnded(t *testing.T) {
	for want, fault := range map[memberlist.ProbeResult]func(*cluster){
		memberlist.ProbeFirst:    func(*cluster) {},
		memberlist.ProbeReceived: func(*cluster) {},
		memberlist.ProbeAgain:    func(c *cluster) { c.network.SetLink("m00", "m01", faults{Loss: 0.5}) },
		memberlist.ProbeHelper:   func(c *cluster) { c.network.Cut("m00", "m01") },
		memberlist.ProbeStream:   func(c *cluster) { c.network.SetLink(memberlisttest.Any, "m01", faults{Loss: 1}) },
		memberlist.ProbeNone:     func(c *cluster) { c.crash(1) },
	} {
		inCluster(t, 3, nil, func(t *testing.T, c *cluster) {
			_, cursor := c.members[0].Probes(0)
			fault(c)
			for range 300 {
				c.settle(time.Second)
				var log []memberlist.Probe
				log, cursor = c.members[0].Probes(cursor)
				for _, p := range log {
					if time.Since(p.At) > 1100*time.Millisecond || (p.RTT > 0) != (p.Result == memberlist.ProbeFirst) {
						t.Fatalf("%+v at %v", p, time.Now())
					}
					if p.Node == "m01" && p.Result == want {
						return
					}
				}
			}
			t.Errorf("no probe has the result %v", want)
		})
	}
}
