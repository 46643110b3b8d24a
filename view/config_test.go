package view

import (
	"context"
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
)

func TestDrainWithoutAUnitIsRefused(t *testing.T) {
	for drain, ok := range map[time.Duration]bool{-1: false, 0: true, 30: false, time.Millisecond: true} {
		if _, err := (&Config{Drain: drain}).forCore("a"); (err == nil) != ok {
			t.Errorf("%v: %v", drain, err)
		}
	}
}

func TestStartLogsTheLimitOfExpectOnlyWhereItApplies(t *testing.T) {
	roster := func(context.Context) ([]string, error) { return nil, nil }
	for i, conf := range []Config{{Expect: 3}, {}, {Expect: 3, Roster: roster}} {
		synctest.Test(t, func(t *testing.T) {
			c, lines := memberlist.DefaultLANConfig(), new(strings.Builder)
			c.Name, c.Transport, c.LogOutput = "a", new(memberlist.MockNetwork).NewTransport("a"), io.Discard
			list, err := memberlist.Create(c)
			if err != nil {
				t.Fatal(err)
			}
			defer list.Shutdown()
			conf.Slog = slog.New(slog.NewTextHandler(lines, nil))
			g, err := Start(list, conf)
			if err != nil {
				t.Fatal(err)
			}
			g.Shutdown()
			synctest.Wait()
			if strings.Contains(lines.String(), "no second group") != (i == 0) {
				t.Errorf("case %d:\n%s", i, lines)
			}
		})
	}
}
