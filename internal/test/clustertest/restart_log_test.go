package clustertest

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/nodetest"
)

func TestCleanRestartIsLoggedAsARejoin(t *testing.T) {
	for _, untilJoin := range []time.Duration{0, 15 * time.Second} {
		inSite(t, 3, func(s *site) {
			s.must(s.lists[0].Leave(time.Minute))
			s.must(s.lists[0].Shutdown())
			time.Sleep(time.Second)
			records := new(nodetest.LogLines)
			s.create(0, func(c *memberlist.Config) {
				c.LogOutput = nil
				c.Slog = slog.New(slog.NewTextHandler(records, nil))
			})
			time.Sleep(untilJoin)
			s.follow(0)
			s.staysHealthy(time.Minute, s.lists...)
			log := records.Text()
			if !strings.Contains(log, "rejoined after a restart") || strings.Contains(log, "accus") {
				s.Errorf("after a join %v after the start:\n%s", untilJoin, log)
			}
			if why, _ := s.lists[0].Explain("m0"); len(why.Evidence) > 0 {
				s.Error(why)
			}
		})
	}
}

func TestLineOfARejoinBeginsAsProgramsExpect(t *testing.T) {
	inSite(t, 3, func(s *site) {
		s.restart(0, time.Second, nil)
		const want = "[INFO] memberlist: Refuting a dead message (from: m0). This node has rejoined"
		if log := s.logs[0].Text(); !strings.Contains(log, want) {
			s.Errorf("the log lacks %q:\n%s", want, log)
		}
		for _, log := range s.logs {
			if warnings := nodetest.Warnings(log); len(warnings) > 0 {
				s.Errorf("warnings = %q, want none for a restart", warnings)
			}
		}
	})
}
