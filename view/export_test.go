package view

import (
	"time"

	"github.com/swimguard/memberlist/view/internal/core"
	"github.com/swimguard/memberlist/view/internal/wire"
)

// DelayWrites makes each write of a group take that long. No write may be under way.
func DelayWrites(g *Group, delay time.Duration) {
	g.driver.step(func(*core.Core) {
		g.link.write = func(f *wire.File) error {
			time.Sleep(delay)
			return g.link.dir.Write(f)
		}
	})
}
