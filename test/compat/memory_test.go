package compat

import (
	"time"

	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/test/internal/theirnet"
)

// allRelays makes every member a relay of indirect probes, so that a check can choose the relays by
// cutting links.
const allRelays = 12

// medium is what carries a cluster's packets and streams.
type medium interface {
	// start runs a node. A node with the name of an earlier node gets the same address.
	start(k kind, s setup) (node, error)
	// cut stops everything between two nodes, in both directions.
	cut(a, b node)
	// heal undoes all cuts.
	heal()
	// faults reports whether cut works.
	faults() bool
	close()
}

// memory is a network in memory, for a fake clock.
type memory struct{ network *memberlisttest.Network }

func newMemory() *memory {
	return &memory{memberlisttest.New(memberlisttest.Options{Seed: 1,
		Faults: memberlisttest.Faults{Latency: time.Millisecond, Jitter: time.Millisecond}})}
}

func (m *memory) start(k kind, s setup) (node, error) {
	t := m.network.Transport(s.name)
	s.addr = t.AddrPort()
	if k == ours {
		return newOurs(s, t)
	}
	adapted := theirnet.Adapt(t)
	if s.skipLabel {
		adapted = newStripper(adapted)
	}
	return newTheirs(s, adapted)
}

func (m *memory) cut(a, b node) {
	m.network.Cut(a.name(), b.name())
	m.network.Cut(b.name(), a.name())
}
func (m *memory) heal()        { m.network.Heal() }
func (m *memory) faults() bool { return true }
func (m *memory) close()       { m.network.Close() }
