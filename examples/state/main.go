// Command state shares a counter through a delegate. Three nodes in this process, on 127.0.0.1, count
// at the same time. A fourth joins later, and gets the counts with its join.
//
//	go run ./examples/state
//
// counter.go has the delegate, which is the part to copy.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"sync"
	"time"

	"github.com/swimguard/memberlist"
)

// start runs a node. If there are seeds, it tries until it has joined one, or ctx ends.
func start(ctx context.Context, name string, seeds []string) (*counter, *memberlist.Memberlist, error) {
	c := newCounter(name)
	conf := memberlist.DefaultLANConfig()
	conf.Name = name                              // unique in the cluster
	conf.BindAddr, conf.BindPort = "127.0.0.1", 0 // the system chooses a port
	conf.PushPullInterval = time.Second           // repairs what gossip has lost; the default is 30 s
	conf.LogOutput = io.Discard                   // a real program keeps the log
	conf.Delegate = c
	list, err := memberlist.Create(conf)
	if err != nil {
		return nil, nil, err
	}
	c.list.Store(list)
	if len(seeds) > 0 {
		if err := list.JoinUntil(ctx, func(context.Context) ([]string, error) { return seeds, nil }); err != nil {
			list.Shutdown()
			return nil, nil, err
		}
	}
	return c, list, nil
}

// report waits until the node has heard of all increments, and prints its counts.
func report(ctx context.Context, c *counter, want int) error {
	for {
		counts, total := c.Read()
		if total >= want {
			fmt.Printf("%s has %d: %v\n", c.name, total, counts)
			return nil
		}
		select {
		case <-c.changed:
		case <-ctx.Done():
			return fmt.Errorf("%s has %d of %d: %w", c.name, total, want, ctx.Err())
		}
	}
}

func run(ctx context.Context) error {
	var counters []*counter
	var seeds []string
	for _, name := range []string{"a", "b", "c"} {
		c, list, err := start(ctx, name, seeds)
		if err != nil {
			return err
		}
		defer list.Shutdown()
		counters = append(counters, c)
		seeds = append(seeds, list.LocalNode().Address())
	}

	const each = 100
	var counting sync.WaitGroup
	for _, c := range counters {
		for range each {
			counting.Go(c.Increment)
		}
	}
	counting.Wait()
	for _, c := range counters {
		if err := report(ctx, c, each*len(counters)); err != nil {
			return err
		}
	}

	fmt.Println("d joins")
	late, list, err := start(ctx, "d", seeds)
	if err != nil {
		return err
	}
	defer list.Shutdown()
	return report(ctx, late, each*len(counters))
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	if err := run(ctx); err != nil {
		log.Fatal(err)
	}
}
