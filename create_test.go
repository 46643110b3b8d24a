package memberlist_test

import (
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

func TestCreateReportsWhatValidateDoes(t *testing.T) {
	for _, change := range []func(c *memberlist.Config){
		func(c *memberlist.Config) { c.Name = strings.Repeat("n", 1025) },
		func(c *memberlist.Config) { c.ProtocolVersion = 9 },
		func(c *memberlist.Config) { c.Label = strings.Repeat("l", memberlist.LabelMaxSize+1) },
		func(c *memberlist.Config) { c.SecretKey = []byte("short") },
		func(c *memberlist.Config) { c.LogOutput = io.Discard },
		func(c *memberlist.Config) { c.AdvertiseAddr, c.Transport = "localhost", nil },
		func(c *memberlist.Config) { c.BindPort, c.Transport = -1, nil },
		func(c *memberlist.Config) { c.AdvertiseAddr, c.AdvertisePort, c.Transport = "127.0.0.1", -1, nil },
		func(c *memberlist.Config) { c.ProbeInterval = 200 },
		func(c *memberlist.Config) { c.PauseTolerance = -1 },
		func(c *memberlist.Config) { c.Name, c.Identity = "", &memberlist.Identity{Key: nodetest.OwnKey(1)} },
	} {
		c := nodetest.MockConfig(new(memberlist.MockNetwork), "a")
		change(c)
		want := c.Validate()
		m, err := memberlist.Create(c)
		if m != nil || want == nil || nodetest.ErrorText(err) != want.Error() {
			t.Errorf("got %v, %v, want %v", m, err, want)
		}
	}
	if m, err := memberlist.Create(nil); m != nil || err == nil {
		t.Errorf("without a Config: %v, %v", m, err)
	}
}

// failingTransport is a MockTransport that chooses the address to advertise, or fails to.
type failingTransport struct {
	*memberlist.MockTransport
	advertise func() (net.IP, int, error)
}

func (t *failingTransport) FinalAdvertiseAddr(string, int) (net.IP, int, error) { return t.advertise() }

func TestCreateFailsCleanlyAtEveryStep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network memberlist.MockNetwork
		for what, spoil := range map[string]func(c *memberlist.Config){
			"validation": func(c *memberlist.Config) { c.TCPTimeout = -1 },
			"label":      func(c *memberlist.Config) { c.Label = strings.Repeat("x", memberlist.LabelMaxSize+1) },
			"key":        func(c *memberlist.Config) { c.SecretKey = []byte("short") },
			"metadata": func(c *memberlist.Config) {
				c.Delegate = &nodetest.UserDelegate{Meta: make([]byte, memberlist.MetaMaxSize+1)}
			},
			"transport has no addr":  advertises(&network, nil, 0, errors.New("no address")),
			"transport has bad addr": advertises(&network, net.IP{1, 2, 3}, 7, nil),
			"transport has bad port": func(c *memberlist.Config) {
				advertises(&network, net.IPv4(1, 2, 3, 4), 70000, nil)(c)
				c.Transport = struct{ memberlist.Transport }{c.Transport} // cannot route by name
			},
		} {
			c := nodetest.MockConfig(&network, fmt.Sprint("node for ", what))
			spoil(c)
			if m, err := memberlist.Create(c); m != nil || err == nil {
				t.Errorf("%s: %v, %v", what, m, err)
			}
			synctest.Wait()
			if left := testkit.Goroutines(); left != "" {
				t.Errorf("%s: left\n%s", what, left)
			}
		}
	})
}

func advertises(network *memberlist.MockNetwork, ip net.IP, port int, err error) func(c *memberlist.Config) {
	return func(c *memberlist.Config) {
		c.Transport = &failingTransport{network.NewTransport("failing"), func() (net.IP, int, error) { return ip, port, err }}
	}
}

// R88 (unkey#5139).
func TestFailedCreateLeavesNothingBound(t *testing.T) {
	port := testkit.FreePort(t)
	c := nodetest.Loopback("a")
	c.BindPort = port
	d := &nodetest.UserDelegate{Meta: make([]byte, memberlist.MetaMaxSize+1)}
	c.Delegate = d
	if m, err := memberlist.Create(c); m != nil || !errors.Is(err, memberlist.ErrMetaTooLarge) {
		t.Errorf("got %v, %v", m, err)
	}
	if left := testkit.Goroutines(); left != "" {
		t.Errorf("left:\n%s", left)
	}
	d.Meta = d.Meta[:memberlist.MetaMaxSize]
	m, err := memberlist.Create(c)
	if err != nil {
		t.Fatalf("the port is still bound: %v", err)
	}
	defer m.Shutdown()
	if len(m.LocalNode().Meta) != memberlist.MetaMaxSize {
		t.Errorf("%d bytes of metadata", len(m.LocalNode().Meta))
	}

	taken := nodetest.Loopback("b")
	taken.BindPort = port
	if m, err := memberlist.Create(taken); m != nil || err == nil || !saysAddressInUse(err) {
		t.Errorf("got %v, %v", m, err)
	}
}

func TestFailedCreateLeavesTheCallersTransportAlone(t *testing.T) {
	c, tap := nodetest.TapConfig("a")
	c.Delegate = &nodetest.UserDelegate{Meta: make([]byte, memberlist.MetaMaxSize+1)}
	if _, err := memberlist.Create(c); !errors.Is(err, memberlist.ErrMetaTooLarge) {
		t.Error(err)
	}
	if tap.Down {
		t.Error("the transport was shut down")
	}
}

func TestCreateWarnsOfARestartToleranceThatIsCutShort(t *testing.T) {
	for tolerance, want := range map[time.Duration]bool{0: false, 4 * time.Second: false, 30 * time.Second: true} {
		c, _ := nodetest.TapConfig("a")
		w := &nodetest.LogLines{}
		c.Logger.SetOutput(w)
		c.Wires, c.RestartTolerance = 2, tolerance
		nodetest.Start(t, c)
		if strings.Contains(w.Text(), "may be declared dead after 4.0s") != want {
			t.Errorf("with %v: %q", tolerance, w.Text())
		}
	}
}

func TestPauseToleranceThatCutsRestartToleranceIsLogged(t *testing.T) {
	for wires, want := range map[int]bool{2: true, -1: false} {
		c, _ := nodetest.TapConfig("a")
		c.ProbeInterval, c.Wires, c.RestartTolerance, c.PauseTolerance = time.Second, wires, 3*time.Second, 2*time.Second
		lines := nodetest.RecordLog(c)
		nodetest.Start(t, c)
		if strings.Contains(lines.Text(), "declared dead after 2.0s") != want {
			t.Errorf("Wires = %d:\n%s", wires, lines.Text())
		}
	}
}

func TestCreateWarnsOfAForgottenAdvertisePort(t *testing.T) {
	for _, test := range []struct {
		advertise    string
		setsPort     bool
		ownTransport bool
		want         bool
	}{
		{advertise: "127.0.0.1", want: true},
		{advertise: "127.0.0.1", ownTransport: true, want: true},
		{advertise: "127.0.0.1", setsPort: true},
		{advertise: ""},
		{advertise: "192.0.2.1"}, // behind NAT
	} {
		c := nodetest.Loopback("a")
		lines := nodetest.RecordLog(c)
		c.BindPort = testkit.FreePort(t)
		c.AdvertiseAddr = test.advertise
		if test.setsPort {
			c.AdvertisePort = c.BindPort
		}
		if test.ownTransport {
			transport, err := memberlist.NewNetTransport(&memberlist.NetTransportConfig{BindAddrs: []string{c.BindAddr}})
			if err != nil {
				t.Fatal(err)
			}
			c.Transport = transport
		}
		nodetest.Start(t, c)
		_, warnings, _ := strings.Cut(lines.Text(), "[WARN]")
		first, _, _ := strings.Cut(warnings, "\n")
		if got := strings.Contains(first, "AdvertisePort"); got != test.want {
			t.Errorf("%+v: the first warning names AdvertisePort: %v, want %v\n%s", test, got, test.want, lines.Text())
		}
	}
}

func TestCreateWarnsOfAnAdvertisedAddressThatItDoesNotBind(t *testing.T) {
	addrs, err := net.InterfaceAddrs()
	if err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(addrs, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.To4() != nil && !network.IP.IsLoopback()
	})
	if i < 0 {
		t.Skip("this host has no IPv4 address beyond loopback")
	}
	own := addrs[i].(*net.IPNet).IP.String()
	for _, test := range []struct {
		bind, advertise string
		want            bool
	}{
		{"127.0.0.1", own, true},
		{"127.0.0.1", "127.0.0.1", false},
		{"127.0.0.1", "203.0.113.77", false}, // behind NAT
		{"0.0.0.0", own, false},
		{own, own, false},
	} {
		c := nodetest.Loopback("a")
		lines := nodetest.RecordLog(c)
		c.BindAddr = test.bind
		c.AdvertiseAddr = test.advertise
		c.BindPort = testkit.FreePort(t)
		c.AdvertisePort = c.BindPort
		nodetest.Start(t, c)
		if got := strings.Contains(lines.Text(), "Check BindAddr"); got != test.want {
			t.Errorf("%+v: a warning names BindAddr: %v, want %v\n%s", test, got, test.want, lines.Text())
		}
	}
}
