package memberlist

import (
	"testing"
	"time"
)

func TestHideRestartsKeepsWhatTheProgramSets(t *testing.T) {
	const s = time.Second
	nothing := func(*Config) {}
	for name, tt := range map[string]struct {
		before, after   func(*Config)
		tolerance, hold time.Duration
	}{
		"defaults":         {nothing, nothing, 4 * s, 0},
		"a later interval": {nothing, func(c *Config) { c.ProbeInterval = s / 10 }, 4 * s / 10, 0},
		"no probing first": {func(c *Config) { c.ProbeInterval = 0 }, func(c *Config) { c.ProbeInterval = 2 * s }, 8 * s, 0},
		"set before":       {func(c *Config) { c.RestartTolerance, c.FlapHold = s, 9*s }, nothing, s, 9 * s},
		"reset afterwards": {nothing, func(c *Config) { c.RestartTolerance, c.FlapHold = 0, 0 }, 0, defaultFlapHold},
	} {
		c := DefaultLANConfig()
		tt.before(c)
		c.HideRestarts()
		tt.after(c)
		c = c.Clone()
		c.HideRestarts()
		if p := c.coreParams(); p.RestartTolerance != tt.tolerance || p.FlapHold != tt.hold {
			t.Errorf("%s: RestartTolerance %v, FlapHold %v", name, p.RestartTolerance, p.FlapHold)
		}
	}
	(*Config)(nil).HideRestarts()
}
