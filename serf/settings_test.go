package serf

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	metrics "github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist/internal/test/metertest"
)

// pair returns two members, and the Config of the first one.
func (c cluster) pair(changes ...func(*Config)) (a, b *node, conf *Config) {
	a = c.start("a", append(changes, func(given *Config) { conf = given })...)
	b = c.start("b", changes...)
	c.join(a, b)
	pass(5 * time.Second)
	return a, b, conf
}

// change calls set between two steps of n, as a program does that has no data race.
func (n *node) change(set func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	set()
}

type mergeRefuser struct{ name string }

func (r mergeRefuser) NotifyMerge(members []*Member) error {
	for _, m := range members {
		if m.Name == r.name {
			return fmt.Errorf("not %s", r.name)
		}
	}
	return nil
}

type reapAtOnce struct{}

func (reapAtOnce) ReconnectTimeout(*Member, time.Duration) time.Duration { return 0 }

// The methods read these settings, and no goroutine of the node does. So the changes need no lock.
func TestMethodsReadTheirSettingsAtEachCall(t *testing.T) {
	run(t, func(c cluster) {
		queries := make(chan *Query, 2)
		a, b, conf := c.pair(func(conf *Config) { conf.OnQuery = func(q *Query) { queries <- q } })
		conf.QuerySizeLimit, conf.QueryResponseSizeLimit, conf.UserEventSizeLimit = 4000, 5000, 20_000
		c.equal("a query over the limit", errorOf(a.Query("q", make([]byte, 4000), nil)), "query exceeds limit of 4000 bytes")
		c.equal("a large query", errorOf(a.Query("q", make([]byte, 2000), &QueryParam{FilterNodes: []string{"a"}})), nil)
		pass(time.Second)
		if len(queries) == 1 {
			c.equal("a large answer", (<-queries).Respond(make([]byte, 4500)), nil)
		}
		c.equal("a large event", a.UserEvent("large", make([]byte, 2000), false), nil)
		c.equal("beyond the constant", a.UserEvent("e", make([]byte, 9300), false), "user event exceeds sane limit of 9216 bytes before encoding")
		c.equal("with its envelope", a.UserEvent("e", make([]byte, 9210), false), "encoded user event exceeds reasonable limit of 9216 bytes after encoding")
		pass(time.Second)
		c.equal("events at b", b.told("user"), "[user large]")
		conf.QuerySizeLimit = 0
		c.equal("zero", errorOf(a.Query("q", make([]byte, 2000), nil)), "query exceeds limit of 1024 bytes")

		conf.QueryTimeoutMult = 2
		c.equal("timeout", a.DefaultQueryTimeout(), 400*time.Millisecond)
		conf.Tags = map[string]string{"role": "web"}
		c.must(a.Memberlist().UpdateNode(time.Minute))
		c.equal("tags", a.LocalMember().Tags, conf.Tags)
		conf.DisableCoordinates = true
		c.equal("coordinate", errorOf(a.GetCoordinate()), "Coordinates are disabled")
		conf.ProtocolVersion = 3
		c.equal("version", fmt.Sprint(a.ProtocolVersion(), errorOf(a.Query("q", nil, nil))), "3 Feature not supported")
		conf.BroadcastTimeout = time.Microsecond
		c.equal("SetTags", a.SetTags(nil), "timeout waiting for update broadcast")
		c.equal("RemoveFailedNode", a.RemoveFailedNode("x"), "timed out broadcasting node removal")
		conf.LeavePropagateDelay = 7 * time.Second
		began := time.Now()
		c.must(a.Leave())
		c.equal("Leave took", time.Since(began).Round(time.Second), 7*time.Second)
	})
}

func TestGoroutinesReadTheirSettingsAtEachUse(t *testing.T) {
	for name, set := range map[string]func(*Config){
		"ReconnectTimeout":         func(conf *Config) { conf.ReconnectTimeout = time.Second },
		"TombstoneTimeout":         func(conf *Config) { conf.TombstoneTimeout = time.Second },
		"ReconnectTimeoutOverride": func(conf *Config) { conf.ReconnectTimeoutOverride = reapAtOnce{} },
		"ReapInterval":             func(conf *Config) { conf.ReconnectTimeout, conf.ReapInterval = time.Second, 2*time.Minute },
	} {
		run(t, func(c cluster) {
			a, b, conf := c.pair()
			a.change(func() { set(conf) })
			pass(15 * time.Second)
			if name == "TombstoneTimeout" {
				c.must(b.Leave())
			}
			b.Shutdown()
			pass(time.Minute)
			c.equal(name+": reaped", a.NumNodes() == 1, name != "ReapInterval")
			pass(time.Minute)
			c.equal(name+": members a minute later", a.NumNodes(), 1)
		})
	}
	run(t, func(c cluster) {
		a, _, conf := c.pair(withOldKey, func(conf *Config) { conf.Merge = mergeRefuser{"nobody"} })
		file := filepath.Join(c.TempDir(), "keys")
		a.change(func() { conf.KeyringFile, conf.Merge, conf.ValidateNodeNames = file, mergeRefuser{"c"}, true })
		c.must(errorOf(a.KeyManager().InstallKey(newKey)))
		c.equal("KeyringFile", errorOf(os.Stat(file)), nil)
		for name, want := range map[string]string{"c": "not c", "d d": "invalid characters"} {
			if _, err := a.Join(c.start(name, withOldKey).address(), false); !strings.Contains(fmt.Sprint(err), want) {
				c.Errorf("joining %s: %v, want %q", name, err, want)
			}
		}

		a.change(func() { conf.MaxQueueDepth, conf.QueueDepthWarning, conf.QueueCheckInterval = 16, 1, time.Millisecond })
		pass(30 * time.Second)
		var err error
		for range 100 {
			err = a.UserEvent("e", nil, false)
		}
		c.equal("MaxQueueDepth", err, ErrBacklog)
		a.change(func() { conf.QueueCheckInterval = time.Hour })
		pass(time.Millisecond)
		c.equal("QueueDepthWarning", a.logged("Event queue depth"), 1)
	})
}

func TestReturnOfAMemberUsesThePresentSettings(t *testing.T) {
	sink := metertest.NewSink(t)
	run(t, func(c cluster) {
		a, b, conf := c.pair(noHealing, func(conf *Config) { conf.MetricLabels = []metrics.Label{sink.Label} })
		a.change(func() { conf.ReconnectInterval, conf.FlapTimeout = 10*time.Minute, time.Hour })
		pass(30 * time.Second)
		b.Shutdown()
		pass(2 * time.Minute) // until gossip to the dead has ended
		c.start("b")
		pass(5 * time.Minute)
		c.equal("before the attempt", a.status("b"), StatusFailed)
		pass(5 * time.Minute)
		c.equal("after it", a.status("b"), StatusAlive)
		c.equal("flaps", strings.Count(strings.Join(sink.Lines(), "\n"), "serf.member.flap"), 1)
	})
}

// A member of hashicorp/serf sends whatever its own limits allow, and its packets can carry.
func TestLimitsOfTheReceiverDoNotStopLargeMessages(t *testing.T) {
	for _, size := range []struct{ packet, query int }{{1400, 100}, {30_000, 20_000}} {
		run(t, func(c cluster) {
			roomy := func(conf *Config) { conf.MemberlistConfig.UDPBufferSize = size.packet }
			var conf *Config
			a := c.start("a", roomy, func(given *Config) { conf, given.OnQuery = given, nil })
			c.join(a, c.start("b", roomy, func(conf *Config) {
				conf.QueryResponseSizeLimit = 0
				conf.OnQuery = func(q *Query) {
					conf.QueryResponseSizeLimit = 50_000
					q.Respond(make([]byte, 40_000))
				}
			}))
			pass(5 * time.Second)
			conf.QuerySizeLimit = 50_000
			r, err := a.Query("q", make([]byte, size.query), nil)
			c.must(err)
			c.equal("bytes in the answer", len((<-r.ResponseCh()).Payload), 40_000)
		})
	}
}

func TestSecondNodeTakesOverAConfig(t *testing.T) {
	run(t, func(c cluster) {
		var conf *Config
		a := c.start("a", func(given *Config) { conf = given })
		conf.NodeName, conf.MemberlistConfig, conf.QueryTimeoutMult = "b", c.config("b").MemberlistConfig, 1
		b, err := Create(conf)
		c.must(err)
		defer b.Shutdown()
		c.equal("timeouts", fmt.Sprint(a.DefaultQueryTimeout(), b.DefaultQueryTimeout()), "3.2s 200ms")
	})
}
