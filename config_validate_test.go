package memberlist_test

import (
	"fmt"
	"log"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/layer"
	"github.com/swimguard/memberlist/internal/test/nodetest"
)

func TestCreateWarnsAboutToleratedMistakes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.MockConfig(new(memberlist.MockNetwork), "")
		c.BindPort, c.GossipInterval, c.DeadNodeReclaimTime, c.GossipNodes, c.UDPBufferSize = -1, 200, -1, -1, 40
		lines := nodetest.RecordLog(c)
		if c.Validate() == nil || c.Name != "" {
			t.Error("Validate has accepted or changed the Config")
		}
		m := nodetest.Start(t, c)
		if got := fmt.Sprintln(m.LocalNode().Name, c.Name, c.GossipInterval, c.UDPBufferSize); got != "unnamed unnamed 10ms 1400\n" {
			t.Errorf("after Create: %s", got)
		}
		got := lines.Text()
		for _, want := range []string{
			"Name is empty", "BindPort -1", "GossipInterval 200ns", "DeadNodeReclaimTime -1ns", "UDPBufferSize 40",
			"Invalid setting: GossipNodes -1 is negative: must be 0 or more (it counts as 0)",
		} {
			if strings.Count(got, want) != 1 {
				t.Errorf("want %q once in:\n%s", want, got)
			}
		}
	})
}

func TestToleratedMistakeHidesNoOther(t *testing.T) {
	c := nodetest.MockConfig(new(memberlist.MockNetwork), "")
	c.SecretKey, c.GossipNodes = []byte("short"), -1
	if _, err := memberlist.Create(c); nodetest.ErrorText(err) != "key size must be 16, 24 or 32 bytes" || c.Name != "" {
		t.Errorf("error %v, name %q", err, c.Name)
	}
}

func TestMalformedCIDRAllowsNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network memberlist.MockNetwork
		c := nodetest.MockConfig(&network, "a")
		c.CIDRsAllowed = []net.IPNet{{}}
		a, b := nodetest.Start(t, c), nodetest.Start(t, nodetest.MockConfig(&network, "b"))
		a.Join([]string{nodetest.Address(b)})
		time.Sleep(time.Second)
		if got := a.Members(); len(got) != 0 {
			t.Errorf("members: %v", got)
		}
	})
}

// The drop-in and NewNetTransport keep the meaning of hashicorp/memberlist: all interfaces.
func TestBindAddrThatIsNoIPAddress(t *testing.T) {
	for _, bind := range []string{"localhost", "127.0.0.1:7946", " 127.0.0.1"} {
		c := nodetest.Loopback("a")
		c.BindAddr = bind
		c.UseDropInDefaults()
		lines := nodetest.RecordLog(c)
		if got := nodetest.Start(t, c).LocalNode().Addr.String(); got != "127.0.0.1" {
			t.Errorf("%q: advertises %s", bind, got)
		}
		if got := lines.Text(); strings.Count(got, "[WARN]") != 1 || !strings.Contains(got, "listens on all interfaces") {
			t.Errorf("%q: warnings %q", bind, got)
		}
		other := "127.0.0.1"
		if hasIPv6() {
			other = "[::1]"
		}
		if _, err := nodetest.Start(t, nodetest.Loopback("b")).Join([]string{fmt.Sprint(other, ":", c.BindPort)}); err != nil {
			t.Errorf("%q: %v", bind, err)
		}

		var out strings.Builder
		tr, err := memberlist.NewNetTransport(&memberlist.NetTransportConfig{BindAddrs: []string{bind}, Logger: log.New(&out, "", 0)})
		if err != nil {
			t.Fatal(err)
		}
		tr.Shutdown()
		if !strings.Contains(out.String(), "listens on all interfaces") {
			t.Errorf("%q: NewNetTransport logs %q", bind, &out)
		}
	}
}

func TestBindAddrThatNamesLoopback(t *testing.T) {
	for _, tt := range []struct{ bind, advertise, want string }{
		{"localhost", "", "loopback"},
		{"localhost:7946", "", "loopback"},
		{"127.0.0.1:7946", "", "loopback"},
		{" 127.0.0.1", "127.0.0.1", "loopback"},
		{"localhost", "127.0.0.2", "all"},
		{"[::1]:7946", "127.0.0.1", "all"},
		{":7946", "127.0.0.1", "all"},
	} {
		c := nodetest.Loopback("a")
		c.BindAddr = tt.bind
		c.AdvertiseAddr = tt.advertise
		lines := nodetest.RecordLog(c)
		m := nodetest.Start(t, c)
		if got := layer.Of(m).AdmitsAnyHost(); got != (tt.want == "all") {
			t.Errorf("%q, advertised as %q: listens beyond loopback: %v; want it on %s", tt.bind, tt.advertise, got, tt.want)
		}
		if got := lines.Text(); !strings.Contains(got, "listens on "+tt.want) {
			t.Errorf("%q, advertised as %q: the log is %q, want a warning that it listens on %s", tt.bind, tt.advertise, got, tt.want)
		}
	}
}

func TestBadAdvertisePortIsRefusedOnlyWhereItIsUsed(t *testing.T) {
	for _, tt := range []struct {
		config  *memberlist.Config
		addr    string
		refused bool
	}{
		{nodetest.Loopback("used"), "127.0.0.1", true},
		{nodetest.Loopback("no-address"), "", false},
		{nodetest.MockConfig(new(memberlist.MockNetwork), "custom-transport"), "127.0.0.1", false},
	} {
		c := tt.config
		c.AdvertiseAddr, c.AdvertisePort = tt.addr, 70000
		m, err := memberlist.Create(c)
		if err == nil {
			m.Shutdown()
		}
		if (err != nil) != tt.refused || err != nil && !strings.Contains(err.Error(), "AdvertisePort 70000") {
			t.Errorf("%s: %v", c.Name, err)
		}
	}
}
