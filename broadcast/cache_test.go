package broadcast_test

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

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func config(network *memberlisttest.Network, name string) *memberlist.Config {
	conf := memberlist.DefaultLANConfig()
	conf.Name, conf.Transport, conf.LogOutput = name, network.Transport(name), io.Discard
	return conf
}

func TestCacheOfTheExampleKeepsNothingStale(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memberlisttest.New(memberlisttest.Options{})
		defer network.Close()
		reader, err := open(config(network, "reader"), nil)
		must(t, err)
		defer reader.stop(noRequests)
		writer, err := open(config(network, "writer"), []string{"10.0.0.1"})
		must(t, err)
		defer writer.bus.Memberlist().Shutdown()
		expectLoad := func(when string) {
			time.Sleep(time.Minute)
			if reader.get("key", func() string { return when }) != when {
				t.Error("stale after an invalidation", when)
			}
		}

		reader.get("key", func() string {
			must(t, writer.invalidate("key"))
			time.Sleep(time.Second)
			return "old"
		})
		expectLoad("during the load")

		network.Partition([]string{"reader"})
		must(t, writer.invalidate("key"))
		time.Sleep(10 * time.Second)
		network.Heal()
		expectLoad("during an outage")

		err = writer.stop(func(ctx context.Context) error {
			<-ctx.Done() // the last request uses up the time of the drain
			for range 200 {
				must(t, writer.invalidate(string(make([]byte, 1000))))
			}
			must(t, writer.invalidate("key"))
			return ctx.Err()
		})
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Error("stop hides the error of the drain:", err)
		}
		expectLoad("at the end of a long queue, during the drain")
	})
}
