package view

import (
	"github.com/swimguard/memberlist/view/internal/core"
	"github.com/swimguard/memberlist/view/internal/wire"
)

// BeforeWrites lets fault delay each write of a group, or make it fail. No write may be under way.
func BeforeWrites(g *Group, fault func() error) {
	g.driver.step(func(*core.Core) {
		g.link.write = func(f *wire.File) error {
			if err := fault(); err != nil {
				return err
			}
			return g.link.dir.Write(f)
		}
	})
}
