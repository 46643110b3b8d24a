package view_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/view"
)

// Every replica calls Lead, and one at a time runs the job. This group has one replica, on a network in memory.
func Example() {
	network := memberlisttest.New(memberlisttest.Options{})
	defer network.Close()
	conf := memberlist.DefaultLANConfig()
	conf.Name, conf.Transport, conf.LogOutput = "a", network.Transport("a"), io.Discard
	list, err := memberlist.Create(conf) // with more replicas, call list.Join too
	if err != nil {
		log.Fatal(err)
	}
	defer list.Shutdown()

	group, err := view.Start(list, view.Config{
		Expect: 1,                      // the number of replicas
		Lease:  300 * time.Millisecond, // for a quick example; keep the default in production
	})
	if err != nil {
		log.Fatal(err)
	}
	defer group.Shutdown()
	defer group.Leave(context.Background())

	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	err = group.Lead(ctx, func(ctx context.Context, token uint64) error {
		// A real job works until ctx ends, and passes the fencing token to its store with each write.
		fmt.Println(conf.Name, "is the leader")
		stop()
		return nil
	})
	if err != nil && !errors.Is(err, context.Canceled) {
		log.Print(err)
	}
	// Output: a is the leader
}

// This is how a program tests its singleton: on a network in memory, and in virtual time.
func TestSingletonInVirtualTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memberlisttest.New(memberlisttest.Options{Faults: memberlisttest.Faults{Latency: time.Millisecond}})
		defer network.Close()

		began, ended := make(chan string, 3), make(chan string, 3)
		for _, name := range []string{"a", "b", "c"} {
			conf := memberlist.DefaultLANConfig()
			conf.Name, conf.Transport, conf.LogOutput = name, network.Transport(name), t.Output()
			list, err := memberlist.Create(conf)
			if err != nil {
				t.Fatal(err)
			}
			defer list.Shutdown()
			if _, err := list.Join([]string{"10.0.0.1:7946"}); err != nil { // the address of a
				t.Fatal(err)
			}
			group, err := view.Start(list, view.Config{Expect: 3})
			if err != nil {
				t.Fatal(err)
			}
			defer group.Shutdown()
			go group.Lead(t.Context(), func(ctx context.Context, token uint64) error {
				began <- name
				<-ctx.Done()
				ended <- name
				return nil
			})
		}

		first := <-began
		network.Partition([]string{first})
		if second := <-began; second == first || len(ended) != 1 {
			t.Errorf("%s leads while %s still does", second, first)
		}
	})
}
