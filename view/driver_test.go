package view

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

// After a pause of the process, one step both revokes the job and releases its key.
func TestJobMayReturnBeforeTheTimerNoticesAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memberlisttest.New(memberlisttest.Options{})
		defer network.Close()
		conf := memberlist.DefaultLANConfig()
		conf.Name, conf.Transport, conf.LogOutput = "a", network.Transport("a"), io.Discard
		list, err := memberlist.Create(conf)
		if err != nil {
			t.Fatal(err)
		}
		defer list.Shutdown()
		g, err := Start(list, Config{Expect: 1})
		if err != nil {
			t.Fatal(err)
		}
		defer g.Shutdown()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		err = g.Lead(ctx, func(context.Context, uint64) error {
			synctest.Wait()
			g.driver.mu.Lock()
			defer g.driver.mu.Unlock()
			g.driver.start = g.driver.start.Add(-time.Minute)
			cancel()
			return nil
		})
		if !errors.Is(err, context.Canceled) {
			t.Errorf("Lead returns %v", err)
		}
	})
}
