package view_test

import (
	"fmt"
	"io"
	"log"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/view"
)

// The receiver of a request checks Owns, and the sender retries for a bounded time.
// This group has one replica, on a network in memory.
func ExampleGroup_Owns() {
	network := memberlisttest.New(memberlisttest.Options{})
	defer network.Close()
	conf := memberlist.DefaultLANConfig()
	conf.Name = "a"
	conf.Transport = network.Transport("a")
	conf.LogOutput = io.Discard
	list, err := memberlist.Create(conf)
	if err != nil {
		log.Fatal(err)
	}
	defer list.Shutdown()
	group, err := view.Start(list, view.Config{
		Expect: 1,
		Lease:  300 * time.Millisecond, // for a quick example; keep the default in production
	})
	if err != nil {
		log.Fatal(err)
	}
	defer group.Shutdown()

	// A real store refuses a token below the highest that it has seen for the key.
	store := func(key string, token uint64) { fmt.Println("stored", key) }

	handle := func(key string) (accepted bool) {
		token, ok := group.Owns(key)
		if !ok {
			return false // over HTTP, answer with status 421
		}
		store(key, token)
		return true
	}

	// A key has no holder while the group starts, or while the key moves. With more replicas,
	// send each attempt to the member that group.Owners(key, 1) names.
	deadline := time.Now().Add(time.Minute)
	for !handle("apples") {
		if time.Now().After(deadline) {
			fmt.Println("no member holds the key")
			return
		}
		time.Sleep(50 * time.Millisecond)
	}
	// Output: stored apples
}
