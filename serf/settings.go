package serf

import (
	"sync"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/serf/internal/core"
)

// Programs may change their Config after Create, because hashicorp/serf reads most fields at each
// use, without a lock. To add no data races, this package reads each field only where
// hashicorp/serf does. If that reads a field only in API methods, no background goroutine reads it
// here, and a running node never copies the Config as a whole.

var (
	defaults    = Config{}.withDefaults()
	lanDefaults = sync.OnceValue(memberlist.DefaultLANConfig)
)

// live returns the Config for the settings that are read at each use. Its numbers may be zero, so
// pass them through setting to get the default.
func (s *Serf) live() *Config { return s.liveConf.Load() }

// follow makes s read its live settings from conf. An earlier node that was reading conf goes back
// to the settings of its own Create, because the program has changed conf for s.
func (s *Serf) follow(conf *Config) {
	if earlier := conf.reader; earlier != nil {
		earlier.liveConf.CompareAndSwap(conf, &earlier.conf) // no effect if conf is a copy
	}
	conf.reader, s.conf.reader = s, nil
	s.liveConf.Store(conf)
}

// setting returns value, or def if value is zero or less.
func setting[T ~int | ~int64 | ~uint8](value, def T) T {
	orDefault(&value, def)
	return value
}

func (s *Serf) broadcastTimeout() time.Duration {
	return setting(s.live().BroadcastTimeout, defaults.BroadcastTimeout)
}

func (s *Serf) responseSizeLimit() int {
	return setting(s.live().QueryResponseSizeLimit, defaults.QueryResponseSizeLimit)
}

func (s *Serf) gossipInterval() time.Duration {
	return setting(s.conf.MemberlistConfig.GossipInterval, lanDefaults().GossipInterval)
}

// renewParams passes to the core the current values of the settings that hashicorp/serf rereads in
// its timers.
func (s *Serf) renewParams() {
	s.step(func(c *core.Core, _ time.Time) {
		conf := s.live()
		p := c.Params()
		p.MaxQueueDepth = setting(conf.MaxQueueDepth, defaults.MaxQueueDepth)
		p.MinQueueDepth = conf.MinQueueDepth
		p.IntentTimeout = setting(conf.RecentIntentTimeout, defaults.RecentIntentTimeout)
		p.ReconnectInterval = setting(conf.ReconnectInterval, defaults.ReconnectInterval)
		c.Configure(p)
	})
}
