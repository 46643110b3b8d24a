package main

import (
	"context"
	"io"
	"log"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/memberlisttest"
)

func TestTheJobMovesWhenItsReplicaStops(t *testing.T) {
	lines := new(nodetest.LogLines)
	log.SetOutput(lines)
	defer log.SetOutput(os.Stderr)
	synctest.Test(t, func(t *testing.T) {
		network := memberlisttest.New(memberlisttest.Options{Faults: memberlisttest.Faults{Latency: time.Millisecond}})
		defer network.Close()
		var stops []func()
		ended := make(chan error)
		for _, name := range []string{"a", "b", "c"} {
			conf := memberlist.DefaultLANConfig()
			conf.Name, conf.Transport, conf.LogOutput = name, network.Transport(name), io.Discard
			ctx, stop := context.WithCancel(t.Context())
			stops = append(stops, stop)
			go func() { ended <- run(ctx, conf, "10.0.0.1", t.TempDir()) }()
		}
		for _, stop := range stops {
			time.Sleep(20 * time.Second)
			stop()
			if err := <-ended; err != nil {
				t.Error(err)
			}
		}
	})
	tokens := regexp.MustCompile(`fencing token \d+`).FindAllString(lines.Text(), -1)
	if len(slices.Compact(tokens)) < 2 || strings.Contains(lines.Text(), "aborted") {
		t.Errorf("the log must show at least two fencing tokens, and no aborted job:\n%s", lines.Text())
	}
}
