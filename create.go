package memberlist

import (
	"context"
	crand "crypto/rand"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
)

// Create starts a node. Its cluster has no other member until Join connects it with
// others.
//
// Create refuses a Config about which Config.Validate complains. It returns
// ErrMetaTooLarge if Delegate.NodeMeta returns too much. Other errors come from
// KeySource, the transport and its address. When Create fails, it leaves nothing running or bound. A
// Transport that the caller supplied stays open and belongs to the caller.
//
// Create keeps conf and reads it as long as the node runs. See Config for the changes
// that are possible meanwhile. Create itself sets Keyring if SecretKey or KeySource is set. If
// BindPort is 0 and Transport is nil, it sets BindPort, and AdvertisePort unless
// AdvertiseAddr is set and AdvertisePort is neither 0 nor 7946.
//
// Before Create returns, Delegate.NodeMeta, the AliveDelegate and NotifyJoin have been
// called about this node. If the AliveDelegate or CIDRsAllowed refuses this node, Create
// succeeds nevertheless: the node then takes part without being a member itself.
func Create(conf *Config) (*Memberlist, error) {
	if err := conf.Validate(); err != nil {
		return nil, err
	}
	if err := installKey(conf); err != nil {
		return nil, err
	}
	log := newLogger(conf)
	keys, err := openKeySource(conf, log)
	if err != nil {
		return nil, err
	}
	transport, own, err := openTransport(conf, log)
	if err != nil {
		return nil, err
	}
	m, err := create(conf, log, transport, keys)
	if err != nil && own {
		err = errors.Join(err, transport.Shutdown())
	}
	return m, err
}

// create starts a node on a transport.
func create(conf *Config, log *logs.Logger, transport Transport, keys *keySource) (*Memberlist, error) {
	ip, port, err := advertised(conf, transport)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancelCause(context.Background())
	m := &Memberlist{
		config:      conf,
		name:        conf.Name,
		label:       []byte(conf.Label),
		labelHeader: labelHeader(conf.Label),
		transport:   transport,
		keySource:   keys,
		created:     time.Now(),
		log:         log,
		meter:       meter.New(conf.MetricLabels),
		swim:        core.New(conf.coreParams(), unpredictable()),
		waits:       make(map[swim.Ticket]chan<- swim.Completion),
		wires:       make(map[swim.DialID]context.CancelFunc),
		view:        new(view),
		wakeup:      newWakeup(),
		ctx:         ctx,
		cancel:      cancel,
		stop:        make(chan struct{}),
		done:        make(chan struct{}),
	}
	m.swim.SetClusterID(rand.Uint64())
	m.reader.m = m
	m.callbacks.timer = time.AfterFunc(time.Hour, m.reportBlocked)
	m.callbacks.timer.Stop()
	m.streams.init()
	m.netTransport, _ = transport.(*NetTransport)
	if m.aware, _ = transport.(NodeAwareTransport); m.aware == nil {
		m.log.Write(logs.TransportUnaware)
	}
	meta, err := m.nodeMeta()
	if err != nil {
		return nil, err
	}
	self := m.selfNode(ip, port, meta)
	m.self.Store(self)
	if t, ok := transport.(attachable); !ok || !t.Attach(m.name, m.log, m.meter) {
		m.warnIfPublic(self)
	}
	m.warnIfToleranceIsCut()
	member := self
	if err := m.approveSelf(self); err != nil {
		m.log.Write(logs.SelfRefused, err)
		member = nil
	}
	if err := m.introduce(self); err != nil {
		return nil, err
	}
	m.step(func(s *core.Core, now time.Time) { s.Start(now, (*swim.Node)(member)) })
	m.awaitEvents(context.Background(), 0, 0) // for as long as NotifyJoin takes
	// The loops begin after Start, because before it this node could not answer.
	for _, loop := range []func(){m.packetLoop, m.streamLoop, m.timerLoop} {
		m.loops.Enter()
		go loop()
	}
	if keys != nil && m.loops.Enter() {
		go m.keyLoop()
	}
	if m.netTransport != nil {
		m.netTransport.deliverTo(m.receive)
	}
	return m, nil
}

// attachable is a transport of package tlstransport or quictransport. These report the connections
// that they refuse in the log and the metrics of the node.
type attachable interface {
	Attach(name string, log *logs.Logger, meter *meter.Meter) (keepsStrangersOut bool)
}

// unpredictable returns a source of random numbers that an attacker cannot predict from the
// numbers that this node sends.
func unpredictable() *rand.Rand {
	var seed [32]byte
	crand.Read(seed[:]) // never returns an error: it ends the process instead
	return rand.New(rand.NewChaCha8(seed))
}

// installKey makes SecretKey the primary key of Keyring.
func installKey(conf *Config) error {
	if len(conf.SecretKey) == 0 {
		return nil
	}
	ring := conf.Keyring
	if ring == nil {
		ring = new(Keyring)
	}
	if err := ring.AddKey(conf.SecretKey); err != nil {
		return err
	}
	if err := ring.UseKey(conf.SecretKey); err != nil {
		return err
	}
	conf.Keyring = ring
	return nil
}

func newLogger(c *Config) *logs.Logger { return logs.New(c.Slog, c.Logger, c.LogOutput) }

// openTransport returns the transport of the caller, or opens a NetTransport. own reports
// that it has opened one.
func openTransport(conf *Config, log *logs.Logger) (t Transport, own bool, err error) {
	if conf.Transport != nil {
		return conf.Transport, false, nil
	}
	nc := &NetTransportConfig{
		BindAddrs:    []string{conf.bindAddr()},
		BindPort:     conf.BindPort,
		MetricLabels: conf.MetricLabels,
	}
	nt, err := newNetTransport(nc, log)
	if err != nil {
		return nil, false, fmt.Errorf("could not set up network transport: failed to obtain an address: %w", err)
	}
	if conf.BindPort == 0 {
		conf.BindPort = nt.GetAutoBindPort()
		if conf.AdvertiseAddr == "" || conf.AdvertisePort == 0 || conf.AdvertisePort == defaultPort {
			conf.AdvertisePort = conf.BindPort
		}
		log.Write(logs.PortChosen, conf.BindPort)
	}
	return nt, true, nil
}

// advertised asks the transport which address to announce.
func advertised(conf *Config, transport Transport) (net.IP, uint16, error) {
	port := conf.AdvertisePort
	if port == 0 {
		port = conf.BindPort
	}
	ip, port, err := transport.FinalAdvertiseAddr(conf.AdvertiseAddr, port)
	if err != nil {
		return nil, 0, fmt.Errorf("failed to get final advertise address: %w", err)
	}
	if _, ok := netip.AddrFromSlice(ip); !ok {
		return nil, 0, fmt.Errorf("failed to get final advertise address: the transport returned %q, which is not an IP address", ip)
	}
	if port < 0 || port > 65535 {
		return nil, 0, fmt.Errorf("failed to get final advertise address: the transport returned port %d", port)
	}
	return slices.Clone(ip), uint16(port), nil
}

// selfNode returns this node as it announces itself.
func (m *Memberlist) selfNode(ip net.IP, port uint16, meta []byte) *Node {
	n := &Node{Name: m.name, Addr: ip, Port: port, Meta: meta}
	n.setVersions(m.config.BuildVsnArray())
	return n
}

// setVersions fills in the six version bytes. It ignores vsn if it has fewer.
func (n *Node) setVersions(vsn []byte) { (*swim.Node)(n).SetVersions(vsn) }

// approveSelf returns an error if CIDRsAllowed or the AliveDelegate refuses this node.
func (m *Memberlist) approveSelf(n *Node) error {
	if err := m.config.IPAllowed(n.Addr); err != nil {
		return err
	}
	d := m.config.Alive
	if d == nil {
		return nil
	}
	private := *n
	private.State = StateAlive
	private.Addr, private.Meta = slices.Clone(n.Addr), slices.Clone(n.Meta)
	return m.notifyAlive(d, &private)
}

// sharedAddresses are not public: providers use them behind their own NAT (RFC 6598).
var sharedAddresses = netip.MustParsePrefix("100.64.0.0/10")

// warnIfPublic logs a warning if this node has a public address and no encryption.
func (m *Memberlist) warnIfPublic(n *Node) {
	ip, _ := netip.AddrFromSlice(n.Addr)
	ip = ip.Unmap()
	if ip.IsGlobalUnicast() && !ip.IsPrivate() && !sharedAddresses.Contains(ip) && !m.config.EncryptionEnabled() {
		m.log.Write(logs.Unencrypted)
	}
}

// warnIfToleranceIsCut logs that a suspicion may end before RestartTolerance. That is no error,
// because suspicions last longer in larger clusters.
func (m *Memberlist) warnIfToleranceIsCut() {
	p := m.config.coreParams()
	_, shortest, _ := p.SuspicionTimes(1)
	if shortest = min(shortest, positive(p.PauseTolerance, shortest)); p.Wires > 0 && p.RestartTolerance > shortest && m.config.toleranceIsChosen() {
		m.log.Write(logs.ToleranceCut, p.RestartTolerance, shortest)
	}
}
