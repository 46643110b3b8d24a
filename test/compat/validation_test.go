package compat

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"reflect"
	"strings"
	"testing"
	"time"

	incumbent "github.com/hashicorp/memberlist"
	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/test/internal/theirnet"
)

// configValues are fields of a Config by name, for either library.
type configValues map[string]any

func (v configValues) setIn(config any) {
	for name, value := range v {
		field := reflect.ValueOf(config).Elem().FieldByName(name)
		field.Set(reflect.ValueOf(value).Convert(field.Type()))
	}
}

// anyList is a Memberlist of either library.
type anyList interface {
	Join([]string) (int, error)
	NumMembers() int
	Ping(string, net.Addr) (time.Duration, error)
	Shutdown() error
}

type configuredNode struct {
	anyList
	name string
	addr *net.UDPAddr
}

// createWith starts a node until the test ends. Without a transport it uses sockets.
func createWith(t *testing.T, k kind, name string, transport memberlist.NodeAwareTransport, changes configValues) (n configuredNode, err error) {
	values := configValues{"Name": name, "LogOutput": io.Discard, "EnableCompression": false}
	if transport == nil {
		maps.Copy(values, configValues{"BindAddr": "127.0.0.1", "BindPort": 0, "ProbeTimeout": 30 * time.Second, "ProbeInterval": time.Minute})
	} else {
		values["Transport"] = transport
		if k == theirs {
			values["Transport"] = theirnet.Adapt(transport)
		}
	}
	maps.Copy(values, changes)
	if k == ours {
		c := memberlist.DefaultLANConfig()
		values.setIn(c)
		m, err := memberlist.Create(c)
		if err != nil {
			return n, err
		}
		n = configuredNode{m, c.Name, &net.UDPAddr{IP: m.LocalNode().Addr, Port: int(m.LocalNode().Port)}}
	} else {
		c := incumbent.DefaultLANConfig()
		values.setIn(c)
		m, err := incumbent.Create(c)
		if err != nil {
			return n, err
		}
		n = configuredNode{m, c.Name, &net.UDPAddr{IP: m.LocalNode().Addr, Port: int(m.LocalNode().Port)}}
	}
	t.Cleanup(func() { n.Shutdown() })
	return n, nil
}

// inEachPairing checks that try succeeds, or fails, with each library on either side.
func inEachPairing(t *testing.T, what any, works bool, try func(t *testing.T, seed, joiner kind) error) {
	for _, seed := range []kind{theirs, ours} {
		for _, joiner := range []kind{theirs, ours} {
			t.Run(fmt.Sprintf("%.60s/%v joins %v", fmt.Sprint(what), joiner, seed), func(t *testing.T) {
				if err := try(t, seed, joiner); (err == nil) != works {
					t.Errorf("should work: %v; error: %v", works, err)
				}
			})
		}
	}
}

// staysTogether returns an error unless both nodes list each other for 20 s after a join.
func staysTogether(seed, joiner configuredNode, arg string) error {
	if _, err := joiner.Join([]string{arg}); err != nil {
		return err
	}
	for range 200 {
		time.Sleep(100 * time.Millisecond)
		if seed.NumMembers() != 2 || joiner.NumMembers() != 2 {
			return errors.New("a member is missing")
		}
	}
	return nil
}

// pairInMemory gives the values to the seed only.
func pairInMemory(t *testing.T, seed, joiner kind, values configValues) (err error) {
	bubble(t, func(t *testing.T) {
		network := newMemory().network
		t.Cleanup(network.Close)
		a, errA := createWith(t, seed, "a", network.Transport("a"), values)
		b, errB := createWith(t, joiner, "b", network.Transport("b"), nil)
		err = errors.Join(errA, errB)
		if err == nil {
			err = staysTogether(a, b, a.addr.String())
		}
	})
	return err
}

// The table has no tiny intervals and no negative QueueCheckInterval: v0.7.0 loops without a pause
// with them, so virtual time would stand still. TestValidationOnSockets has them.
func TestValidationOfNumbers(t *testing.T) {
	everywhere := net.IPNet{IP: net.ParseIP("0.0.0.0"), Mask: net.CIDRMask(0, 32)} // 16 and 4 bytes
	for works, cases := range map[bool][]configValues{
		true: {
			{"IndirectChecks": -1}, {"RetransmitMult": -1}, {"SuspicionMult": -1}, {"SuspicionMaxTimeoutMult": -1},
			{"AwarenessMaxMultiplier": -1}, {"GossipNodes": -1}, {"HandoffQueueDepth": -1},
			{"UDPBufferSize": -1}, {"UDPBufferSize": 40},
			{"PushPullInterval": -1}, {"ProbeInterval": -1}, {"GossipInterval": -1}, {"ProbeTimeout": -1}, {"ProbeTimeout": 200},
			{"GossipToTheDeadTime": -1}, {"GossipToTheDeadTime": 30}, {"DeadNodeReclaimTime": -1}, {"DeadNodeReclaimTime": 1},
			{"CIDRsAllowed": []net.IPNet{everywhere}}, {"CIDRsAllowed": []net.IPNet{everywhere, {}}},
			{"BindAddr": "gateway", "BindPort": -1, "AdvertisePort": 70000},
		},
		false: {{"TCPTimeout": -1}, {"DelegateProtocolVersion": 3}, {"DelegateProtocolMin": 1, "DelegateProtocolMax": 2}},
	} {
		for _, values := range cases {
			inEachPairing(t, values, works, func(t *testing.T, seed, joiner kind) error { return pairInMemory(t, seed, joiner, values) })
		}
	}
}

// The libraries differ in names, because members of this one accept only 1 to 1,024 bytes from the network.
func TestValidationOfNames(t *testing.T) {
	for _, tc := range []struct {
		length       int
		seed, joiner kind
		works        bool
	}{
		{0, theirs, theirs, true}, {0, ours, theirs, true}, {0, ours, ours, true}, {0, theirs, ours, false},
		{1024, theirs, ours, true}, {1024, ours, theirs, true},
		{1025, theirs, theirs, true}, {1025, ours, theirs, false}, {1025, theirs, ours, false},
	} {
		if err := pairInMemory(t, tc.seed, tc.joiner, configValues{"Name": strings.Repeat("n", tc.length)}); (err == nil) != tc.works {
			t.Errorf("%+v: %v", tc, err)
		}
	}
}

// routedByName advertises an address that nobody needs.
type routedByName struct {
	*memberlist.MockTransport
	ip   net.IP
	port int
}

func (r routedByName) FinalAdvertiseAddr(string, int) (net.IP, int, error) { return r.ip, r.port, nil }

func TestValidationOfATransportsAddress(t *testing.T) {
	for works, addr := range map[bool]net.UDPAddr{false: {Port: 7946}, true: {IP: net.IPv4(127, 0, 0, 1), Port: 70000}} {
		inEachPairing(t, addr, works, func(t *testing.T, seed, joiner kind) (err error) {
			bubble(t, func(t *testing.T) {
				var network memberlist.MockNetwork
				a, errA := createWith(t, seed, "a", routedByName{network.NewTransport("a"), addr.IP, addr.Port}, nil)
				b, errB := createWith(t, joiner, "b", routedByName{network.NewTransport("b"), addr.IP, addr.Port}, nil)
				err = errors.Join(errA, errB)
				if err == nil {
					err = staysTogether(a, b, "a/127.0.0.1:1")
				}
			})
			return err
		})
	}
}

func TestValidationOnSockets(t *testing.T) {
	table := map[bool][]configValues{
		true: {
			{"BindAddr": "localhost"}, {"BindAddr": "127.0.0.1:7946"}, {"BindAddr": " 127.0.0.1"},
			{"AdvertiseAddr": "0.0.0.0"}, {"AdvertisePort": -1},
			{"GossipInterval": 200}, {"QueueCheckInterval": -1}, {"QueueCheckInterval": 30}, {"PushPullInterval": 30},
		},
		false: {{"BindPort": -1}, {"BindPort": 70000}, {"TCPTimeout": 10}},
	}
	for _, text := range []string{"localhost", "host.invalid", "[::]", "[", "host.invalid:7946", ":7946", "<nil>", " "} {
		// With an AdvertiseAddr nobody asks DNS, and the traffic stays on loopback.
		table[true] = append(table[true], configValues{"BindAddr": text, "AdvertiseAddr": "127.0.0.1"})
		table[false] = append(table[false], configValues{"AdvertiseAddr": text})
	}
	for works, cases := range table {
		for _, values := range cases {
			inEachPairing(t, values, works, func(t *testing.T, seed, joiner kind) error {
				a, errA := createWith(t, seed, "a", nil, values)
				b, errB := createWith(t, joiner, "b", nil, values)
				if err := errors.Join(errA, errB); err != nil {
					return err
				}
				if _, err := b.Join([]string{fmt.Sprint("127.0.0.1:", a.addr.Port)}); err != nil {
					return err
				}
				if b.NumMembers() != 2 {
					return errors.New("the seed is missing")
				}
				if a.addr.IP.Equal(net.IPv6unspecified) || b.addr.IP.Equal(net.IPv6unspecified) {
					l, err := net.Listen("tcp", "[::1]:0")
					if err != nil {
						t.Skip("v0.7.0 advertises ::, and this host has no IPv6")
					}
					l.Close()
				}
				_, err := b.Ping(a.name, a.addr)
				return err
			})
		}
	}
}
