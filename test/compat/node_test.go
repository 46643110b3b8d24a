package compat

import (
	"net/netip"
	"time"

	"github.com/swimguard/memberlist"
)

// kind is which library a node runs.
type kind int

const (
	ours kind = iota
	theirs
)

func (k kind) String() string { return [...]string{"ours", "theirs"}[k] }
func (k kind) other() kind    { return 1 - k }

// node is a member of a cluster, whatever library it runs, so that each check
// is written once.
type node interface {
	kind() kind
	name() string
	addr() netip.AddrPort
	book() *book
	config() setup

	join(addr netip.AddrPort) error
	leave(timeout time.Duration) error
	shutdown()
	updateNode(timeout time.Duration) error
	members() map[string]string // name → "address metadata"
	sendPacket(to node, msg string) error
	sendStream(to node, msg string) error
	health() int

	addKey(key []byte) error
	useKey(key []byte) error
	removeKey(key []byte) error
	verify(incoming, outgoing bool)
}

// setup is the configuration of a node, for either library.
type setup struct {
	name      string
	meta      string
	certified bool // this library: each process has a new key and a certificate
	label     string
	skipLabel bool
	compress  bool
	protocol  uint8
	addr      netip.AddrPort // where it listens; zero: the medium chooses
	keys      [][]byte       // the first is primary
	keyFile   string         // this library: in place of keys
	keyring   bool           // the node has a Keyring, even without keys
	verifyIn  bool
	verifyOut bool
	policy    memberlist.SealPolicy // only this library
	wires     int                   // only this library; in memory, 0 means no wires and no short records
	tellsAll  int                   // only the incumbent; if not 0, one round of gossip reaches that many members
	refuses   string                // only this library; its AliveDelegate refuses the member of that name
	pace      pace
}

// pace holds the intervals and timeouts of a cluster.
type pace struct {
	probe, probeTimeout, gossip, pushPull, gossipToDead, stream time.Duration
	heal                                                        time.Duration // only this library; 0: the default
	suspicionMult                                               int
	patience                                                    time.Duration // how many times longer than expected something may take
}

// exact reports whether the clock is fake. Then a late result is a bug, and cannot come from a busy machine.
func (p pace) exact() bool { return p.patience == 1 }

// fakePace is for a fake clock. It has the defaults for a LAN, with three changes. The probe
// timeout lets even the incumbent's nacks arrive in time. A suspicion lasts long enough for
// checkRefute to heal the links. Push/pulls are more frequent, so that the checks wait less.
var fakePace = pace{
	probe: time.Second, probeTimeout: 250 * time.Millisecond, gossip: 200 * time.Millisecond,
	pushPull: 10 * time.Second, gossipToDead: 30 * time.Second, stream: 10 * time.Second,
	suspicionMult: 8, patience: 1,
}

// realPace is for real sockets on a machine that may be busy. A false failure needs a pause of
// suspicionMult·probe. Shorter pauses only need patience, which costs no time in a run without
// pauses.
var realPace = pace{
	probe: 400 * time.Millisecond, probeTimeout: 200 * time.Millisecond, gossip: 100 * time.Millisecond,
	pushPull: 2 * time.Second, gossipToDead: 3 * time.Second, stream: time.Minute,
	heal: 2 * time.Second, suspicionMult: 12, patience: 20,
}

// lasts is how long a suspicion can last in a cluster of n, if nobody confirms.
func (p pace) lasts(n int) time.Duration {
	shortest := time.Duration(p.suspicionMult) * p.probe * 11 / 10 // 1.08 for twelve nodes
	if n-2 < p.suspicionMult-2 {
		return shortest
	}
	return 6 * shortest
}
