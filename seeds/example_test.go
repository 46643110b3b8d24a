package seeds_test

import (
	"context"
	"fmt"
	"io"
	"log"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/seeds"
)

func Example() {
	network := memberlisttest.New(memberlisttest.Options{}) // a real program has the default transport
	defer network.Close()
	start := func(name string) *memberlist.Memberlist {
		conf := memberlist.DefaultLANConfig()
		conf.Name, conf.Transport, conf.LogOutput = name, network.Transport(name), io.Discard
		list, err := memberlist.Create(conf)
		if err != nil {
			log.Fatal(err)
		}
		return list
	}
	seed, list := start("seed"), start("web-1")
	defer seed.Shutdown()
	defer list.Shutdown()

	// The text may come from a flag: "10.0.0.1,srv:_gossip._tcp.example.org,file:/etc/seeds".
	source, err := seeds.Parse("10.0.0.1")
	if err != nil {
		log.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	if err := list.JoinUntil(ctx, source); err != nil { // only if the program must wait for another member
		log.Fatal(err)
	}
	go seeds.Follow(ctx, list, source)

	fmt.Println(list.NumMembers(), "members")
	// Output: 2 members
}
