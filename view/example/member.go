package main

import (
	"context"
	"fmt"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/view"
)

// replicas is the number of all members. If Expect is that number, no partition can found a second group.
const replicas = 3

// member runs one replica until ctx ends. It keeps its state in dir.
func member(ctx context.Context, conf *memberlist.Config, dir string, seeds []string) error {
	list, err := memberlist.Create(conf)
	if err != nil {
		return err
	}
	defer list.Shutdown()
	defer list.Leave(time.Second)
	if len(seeds) > 0 {
		if err := list.JoinUntil(ctx, func(context.Context) ([]string, error) { return seeds, nil }); err != nil {
			return err
		}
	}

	group, err := view.Start(list, view.Config{Expect: replicas, Dir: dir})
	if err != nil {
		return err
	}
	defer group.Shutdown()
	defer group.Leave(context.Background()) // the next leader need not wait for the lease
	go func() {
		for v, err := range group.Views(ctx) {
			if err == nil {
				fmt.Println("sees", v.Number, len(v.Members))
			}
		}
	}()

	// Lead calls the job each time this member becomes the leader. The job must end with its context.
	return group.Lead(ctx, func(ctx context.Context, token uint64) error {
		for {
			// Owns is right even after a pause of the process, when ctx may not have ended yet. But a pause
			// can also follow Owns. So give the token to your store, and let the store refuse a token
			// below the highest that it has seen.
			now := time.Now()
			if _, ok := group.Owns(view.Leadership); ok && ctx.Err() == nil {
				fmt.Println("works", token, now.UnixMicro())
			}
			select {
			case <-ctx.Done():
				return nil
			case <-time.After(50 * time.Millisecond):
			}
		}
	})
}
