package serf

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/layer"
	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/testprocess"
	"github.com/swimguard/memberlist/serf/internal/core"
	"github.com/swimguard/memberlist/serf/internal/pool"
)

// Create starts a node. It has no other member until Join, unless its snapshot names some: then it
// looks for them in the background. Create fails for an invalid setting, a snapshot that it cannot
// open, or an error of [memberlist.Create]. It then leaves nothing running or bound.
//
// Create writes into conf.MemberlistConfig, where the program finds the port if it has asked for
// any free one. The same conf may be used again, but not by two nodes that call SetTags. The
// earlier node then keeps the settings that it had at its Create.
func Create(conf *Config) (*Serf, error) {
	if conf == nil {
		return nil, errors.New("serf: no configuration")
	}
	conf.Init()
	conf.MemberlistConfig = unshared(conf.MemberlistConfig)
	settings := conf.withDefaults()
	if err := settings.validate(); err != nil {
		return nil, err
	}
	settings.NodeName = cmp.Or(conf.NodeName, swim.Unnamed)
	s := newSerf(conf, settings)
	if conf.NodeName == "" {
		conf.NodeName = swim.Unnamed
		s.log.Write(logs.SettingTolerated, "NodeName is empty", "this node is called "+swim.Unnamed)
	}
	defer close(s.created)
	previous, err := s.openSnapshot()
	if err != nil {
		s.stop()
		return nil, fmt.Errorf("Failed to setup snapshot: %w", err)
	}
	remembersNothing := len(previous.Alive) == 0 && previous.Clocks.Event == 0
	if settings.NoReplay && (remembersNothing || s.snapshot.MayBeStale()) {
		s.step(func(c *core.Core, _ time.Time) { c.ExpectRestart() })
	}
	s.installDelegates()
	s.list, err = memberlist.Create(conf.MemberlistConfig)
	if err != nil {
		s.stop()
		return nil, fmt.Errorf("Failed to create memberlist: %w", err)
	}
	records := layer.Of(s.list).FollowRecords(s.ctx)
	s.step(func(*core.Core, time.Time) { s.records = records })
	s.meter.BelongTo(layer.Of(s.list).Meter)
	s.log.BelongTo(layer.Of(s.list).Problems)
	s.list.GossipSoon() // the delegates are ready, so skip the startup grace period
	s.callbacks.Enter()
	go s.maintenanceLoop()
	if s.snapshot != nil {
		s.fileWriters.Enter()
		go s.snapshotLoop()
		s.step(func(c *core.Core, now time.Time) { c.Rejoin(now, previous.Alive, previous.Failed) })
	}
	testprocess.RunsOn(conf.MemberlistConfig.Transport, s)
	return s, nil
}

// unshared returns conf, or a copy of it if a running node still uses it.
func unshared(conf *memberlist.Config) *memberlist.Config {
	if conf == nil {
		return memberlist.DefaultLANConfig()
	}
	if d, ok := conf.Delegate.(delegate); ok && d.State() != SerfShutdown {
		return conf.Clone()
	}
	return conf
}

func newSerf(original *Config, conf Config) *Serf {
	s := &Serf{
		conf: conf, callersConf: original,
		log: logs.New(conf.Slog, conf.Logger, logs.OrFallback(conf.LogOutput, conf.MemberlistConfig.LogOutput)), meter: meter.New(conf.MetricLabels),
		waits: map[core.Ticket]chan<- bool{}, asked: map[core.QueryID]*QueryResponse{}, dropped: map[string]uint64{},
		created: make(chan struct{}), closed: make(chan struct{}), joinLock: make(ctxLock, 1),
	}
	s.follow(original)
	s.log.Layer = "serf"
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.core = core.New(time.Now(), conf.coreParams(), rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())))
	s.meta, _ = encodeTags(conf.Tags, conf.ProtocolVersion) // validate has ruled out an error
	s.timer = time.AfterFunc(time.Hour, s.expire)
	s.keys = &KeyManager{s: s, changeLock: make(ctxLock, 1)}
	if !conf.DisableCoordinates {
		s.coordinates = newCoordinates(&conf)
	}
	s.sends = pool.Pool{Gate: &s.callbacks, Goroutines: 8, Backlog: 4096}
	s.dials = pool.Pool{Gate: &s.callbacks, Goroutines: 32}
	s.handlers = pool.Pool{Gate: &s.callbacks, Goroutines: 64, Backlog: 4096}
	s.builtins = pool.Pool{Gate: &s.fileWriters, Goroutines: 1, Backlog: 256}
	s.conflicts = pool.Pool{Gate: &s.callbacks, Goroutines: 1, Backlog: 16}
	s.nameCheck = pool.Pool{Gate: &s.callbacks, Goroutines: 1}
	return s
}

// maintenanceLoop runs from Create to Shutdown. It reaps members, measures the queues, and runs a
// step when a hidden member changes, because that causes no event.
func (s *Serf) maintenanceLoop() {
	defer s.callbacks.Leave()
	<-s.created
	reap := time.After(s.conf.ReapInterval)
	measure := time.After(s.conf.QueueCheckInterval)
	for {
		select {
		case <-reap:
			s.renewParams()
			s.reap()
			reap = time.After(setting(s.live().ReapInterval, defaults.ReapInterval))
		case <-s.records.Ready():
			s.step(func(*core.Core, time.Time) {})
		case <-measure:
			s.renewParams()
			s.measureQueues()
			s.reportStall()
			s.log.FlushSuppressed(false)
			measure = time.After(setting(s.live().QueueCheckInterval, defaults.QueueCheckInterval))
		case <-s.ctx.Done():
			return
		}
	}
}
