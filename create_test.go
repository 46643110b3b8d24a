package memberlist

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

func TestCreateReportsWhatValidateDoes(t *testing.T) {
	for _, change := range []func(c *Config){
		func(c *Config) { c.Name = "" },
		func(c *Config) { c.ProtocolVersion = 9 },
		func(c *Config) { c.Label = strings.Repeat("l", LabelMaxSize+1) },
		func(c *Config) { c.SecretKey = []byte("short") },
		func(c *Config) { c.LogOutput = io.Discard },
		func(c *Config) { c.BindAddr, c.Transport = "localhost", nil },
	} {
		c := testConfig(new(MockNetwork), "a")
		change(c)
		want := c.Validate()
		m, err := Create(c)
		if m != nil || want == nil || errorText(err) != want.Error() {
			t.Errorf("got %v, %v, want %v", m, err, want)
		}
	}
	if m, err := Create(nil); m != nil || err == nil {
		t.Errorf("without a Config: %v, %v", m, err)
	}
}

func TestRefusedNodeWorksWithoutBeingAMember(t *testing.T) {
	refusals := map[string]func(c *Config, d *userDelegate){
		"by the AliveDelegate": func(c *Config, d *userDelegate) {
			d.refuse = func(call string) error {
				if call == "NotifyAlive a" {
					return errors.New("not you")
				}
				return nil
			}
		},
		"by CIDRsAllowed": func(c *Config, d *userDelegate) { c.CIDRsAllowed, _ = ParseCIDRs([]string{"10.0.0.0/8"}) },
	}
	for name, refuse := range refusals {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var network MockNetwork
				d := &userDelegate{}
				c := testConfig(&network, "a")
				d.listenTo(c)
				refuse(c, d)
				a, b := start(t, c), start(t, testConfig(&network, "b"))
				if a.NumMembers() != 0 || len(a.Members()) != 0 {
					t.Errorf("members: %v", a.Members())
				}
				for _, call := range d.take() {
					if strings.HasPrefix(call, "NotifyJoin") {
						t.Error(call)
					}
				}
				if n := a.LocalNode(); n == nil || n.Name != "a" || n.Port == 0 {
					t.Errorf("LocalNode: %+v", n)
				}
				join(t, a, b)
				time.Sleep(time.Minute)
				if b.NumMembers() != 1 {
					t.Errorf("b has %d members", b.NumMembers())
				}
				// X17: an alive message with the name of the refused node does not change LocalNode.
				self := a.LocalNode()
				a.feed(alive(*testkit.Alive("a", 7, 66)))
				if got := a.LocalNode(); got != self {
					t.Errorf("LocalNode has become %+v", got)
				}
				if err := a.UpdateNode(0); !errors.Is(err, ErrNotMember) {
					t.Error("UpdateNode:", err)
				}
				if err := a.Leave(0); !errors.Is(err, ErrNotMember) {
					t.Error("Leave:", err)
				}
			})
		})
	}
}

// failingTransport is a MockTransport that chooses the address to advertise, or fails to.
type failingTransport struct {
	*MockTransport
	advertise func() (net.IP, int, error)
}

func (t *failingTransport) FinalAdvertiseAddr(string, int) (net.IP, int, error) { return t.advertise() }

func TestCreateFailsCleanlyAtEveryStep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		for what, spoil := range map[string]func(c *Config){
			"validation":             func(c *Config) { c.Name = "" },
			"label":                  func(c *Config) { c.Label = strings.Repeat("x", LabelMaxSize+1) },
			"key":                    func(c *Config) { c.SecretKey = []byte("short") },
			"metadata":               func(c *Config) { c.Delegate = &userDelegate{meta: make([]byte, MetaMaxSize+1)} },
			"transport has no addr":  advertises(&network, nil, 0, errors.New("no address")),
			"transport has bad addr": advertises(&network, net.IP{1, 2, 3}, 7, nil),
			"transport has bad port": advertises(&network, net.IPv4(1, 2, 3, 4), 70000, nil),
		} {
			c := testConfig(&network, fmt.Sprint("node for ", what))
			spoil(c)
			if m, err := Create(c); m != nil || err == nil {
				t.Errorf("%s: %v, %v", what, m, err)
			}
			synctest.Wait()
			if left := testkit.Goroutines(); left != "" {
				t.Errorf("%s: left\n%s", what, left)
			}
		}
	})
}

func advertises(network *MockNetwork, ip net.IP, port int, err error) func(c *Config) {
	return func(c *Config) {
		c.Transport = &failingTransport{network.NewTransport("failing"), func() (net.IP, int, error) { return ip, port, err }}
	}
}

// R88 (unkey#5139).
func TestFailedCreateLeavesNothingBound(t *testing.T) {
	port := testkit.FreePort(t)
	c := loopback("a")
	c.BindPort = port
	d := &userDelegate{meta: make([]byte, MetaMaxSize+1)}
	c.Delegate = d
	if m, err := Create(c); m != nil || !errors.Is(err, ErrMetaTooLarge) {
		t.Errorf("got %v, %v", m, err)
	}
	if left := testkit.Goroutines(); left != "" {
		t.Errorf("left:\n%s", left)
	}
	d.meta = d.meta[:MetaMaxSize]
	m, err := Create(c)
	if err != nil {
		t.Fatalf("the port is still bound: %v", err)
	}
	defer m.Shutdown()
	if len(m.LocalNode().Meta) != MetaMaxSize {
		t.Errorf("%d bytes of metadata", len(m.LocalNode().Meta))
	}

	taken := loopback("b")
	taken.BindPort = port
	if m, err := Create(taken); m != nil || err == nil || !saysAddressInUse(err) {
		t.Errorf("got %v, %v", m, err)
	}
}

func TestFailedCreateLeavesTheCallersTransportAlone(t *testing.T) {
	c, tap := tapConfig("a")
	c.Delegate = &userDelegate{meta: make([]byte, MetaMaxSize+1)}
	if _, err := Create(c); !errors.Is(err, ErrMetaTooLarge) {
		t.Error(err)
	}
	if tap.down {
		t.Error("the transport was shut down")
	}
}

func TestCreateWarnsOfARestartToleranceThatIsCutShort(t *testing.T) {
	for tolerance, want := range map[time.Duration]bool{0: false, 4 * time.Second: false, 30 * time.Second: true} {
		c, _ := tapConfig("a")
		w := &logLines{}
		c.Logger.SetOutput(w)
		c.Wires, c.RestartTolerance = 2, tolerance
		start(t, c)
		if strings.Contains(w.text(), "may be declared dead after 4.0s") != want {
			t.Errorf("with %v: %q", tolerance, w.text())
		}
	}
}
