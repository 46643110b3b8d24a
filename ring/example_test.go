package ring_test

import (
	"fmt"
	"io"
	"log"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/ring"
)

func Example() {
	var list *memberlist.Memberlist
	var seeds []string
	for _, name := range []string{"red", "green", "blue"} {
		conf := memberlist.DefaultLANConfig()
		conf.Name, conf.BindAddr, conf.BindPort, conf.LogOutput = name, "127.0.0.1", 0, io.Discard
		var err error
		list, err = memberlist.Create(conf)
		if err != nil {
			log.Fatal(err)
		}
		defer list.Shutdown()
		if _, err := list.Join(seeds); err != nil {
			log.Fatal(err)
		}
		seeds = append(seeds, list.LocalNode().Address())
	}

	shards := ring.New(list, ring.Options{})
	for _, key := range []string{"apples", "figs"} {
		if owner := shards.Owner(key); owner != nil {
			fmt.Println(key, "belong to", owner.Name, "and have the replicas", shards.Owners(key, 2))
		}
	}
	// Output:
	// apples belong to green and have the replicas [green red]
	// figs belong to red and have the replicas [red green]
}
