package serf

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

func TestRestartOnAReadOnlyDiskRepeatsNoEvent(t *testing.T) {
	testkit.OnOwnDisk(t, func(disk testkit.Disk) {
		onDisk := func(conf *Config) {
			conf.SnapshotPath = disk.Dir + "/snapshot"
			conf.NoReplay = true
		}
		run(t, func(c cluster) {
			a := c.start("a")
			b := c.start("b", onDisk)
			c.join(b, a)
			pass(10 * time.Second)
			disk.MakeReadOnly()
			c.must(a.UserEvent("old", nil, false))
			pass(10 * time.Second)
			c.equal("events before the restart", b.told("user "), []string{"user old"})

			b.Shutdown()
			b = c.start("b", onDisk)
			pass(10 * time.Second)
			c.must(a.UserEvent("new", nil, false))
			pass(time.Minute)
			c.equal("events after the restart", b.told("user "), []string{"user new"})
		})
	})
}
