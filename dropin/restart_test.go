package memberlist

import (
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/memberlisttest"
)

type leaveCounter struct{ leaves atomic.Int32 }

func (*leaveCounter) NotifyJoin(*Node)    {}
func (*leaveCounter) NotifyUpdate(*Node)  {}
func (c *leaveCounter) NotifyLeave(*Node) { c.leaves.Add(1) }

func TestDefaultsHideRestarts(t *testing.T) {
	for _, c := range []*Config{DefaultLANConfig(), DefaultWANConfig(), DefaultLocalConfig()} {
		if c.RestartTolerance != 4*c.ProbeInterval || c.FlapHold >= 0 {
			t.Errorf("ProbeInterval %v: RestartTolerance %v, FlapHold %v", c.ProbeInterval, c.RestartTolerance, c.FlapHold)
		}
	}
}

func TestKilledMemberThatIsBackSoonIsNotReported(t *testing.T) {
	slower := func() *Config { c := DefaultLANConfig(); c.ProbeInterval = 3 * time.Second; return c }
	literal := func() *Config {
		return &Config{ProtocolVersion: 2, ProbeInterval: time.Second, IndirectChecks: 3, GossipInterval: 200 * time.Millisecond, GossipNodes: 3, RetransmitMult: 4}
	}
	atOnce := func() *Config { c := DefaultLANConfig(); c.RestartTolerance = 0; return c }
	for _, tt := range []struct {
		name     string
		config   func() *Config
		down     time.Duration
		reported bool
	}{
		{"LAN", DefaultLANConfig, 3 * time.Second, false},
		{"Local", DefaultLocalConfig, 2 * time.Second, false},
		{"ProbeInterval changed later", slower, 9 * time.Second, false},
		{"literal", literal, 3 * time.Second, false},
		{"for too long", DefaultLANConfig, 6 * time.Second, true},
		{"switched off", atOnce, time.Second, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := memberlisttest.New(memberlisttest.Options{})
				defer network.Close()
				var events leaveCounter
				var log strings.Builder
				start := func(name string, out io.Writer, seed *Memberlist) (*Memberlist, *memberlisttest.Transport) {
					c, transport := tt.config(), network.Transport(name)
					c.Name, c.Transport, c.Wires, c.Events, c.LogOutput = name, transport, 2, &events, out
					m, err := Create(c)
					if err == nil && seed != nil {
						_, err = m.Join([]string{seed.LocalNode().Address()})
					}
					if err != nil {
						t.Fatal(err)
					}
					t.Cleanup(func() { m.Shutdown() })
					return m, transport
				}
				seed, _ := start("a", &log, nil)
				start("b", io.Discard, seed)
				killed, transport := start("c", io.Discard, seed)
				time.Sleep(30 * time.Second)
				transport.Shutdown() // first, so that no close notification leaves the node
				killed.Shutdown()
				time.Sleep(tt.down)
				start("c", io.Discard, seed)
				time.Sleep(30 * time.Second)
				if n := events.leaves.Load(); (n > 0) != tt.reported {
					t.Errorf("NotifyLeave was called %d times", n)
				}
				seed.Shutdown()
				if strings.Contains(log.String(), "RestartTolerance") {
					t.Errorf("the log names a setting that the program does not know:\n%s", &log)
				}
			})
		})
	}
}
