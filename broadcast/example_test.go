package broadcast_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"sync"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/broadcast"
)

type cache struct {
	bus     *broadcast.Bus
	entries sync.Map
}

func open(conf *memberlist.Config, seeds []string) (*cache, error) {
	c := new(cache)
	conf.Label = "cache" // the same on all members: it keeps these messages out of other clusters
	bus, err := broadcast.Create(conf, broadcast.Options{
		Receive: func(from string, key []byte) { c.entries.Delete(string(key)) },
		Missed:  func(from string) { c.entries.Clear() },
	})
	if err != nil {
		return nil, err
	}
	c.bus = bus
	if _, err := bus.Memberlist().Join(seeds); err != nil {
		log.Print(err) // the library goes on trying
	}
	return c, nil
}

func (c *cache) get(key string, load func() string) string {
	// The entry exists before load runs, so an invalidation during the load removes it too.
	entry, _ := c.entries.LoadOrStore(key, sync.OnceValue(load))
	return entry.(func() string)()
}

func (c *cache) invalidate(key string) error {
	c.entries.Delete(key) // the sender's own Receive is not called
	return c.bus.Send([]byte(key))
}

func (c *cache) stop(drain func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	list := c.bus.Memberlist()
	return errors.Join(
		list.Leave(5*time.Second), // peers stop sending work here
		drain(ctx),                // requests in flight finish, and may still send
		list.Shutdown(),           // the last broadcasts go out, and the gossip port closes
	)
}

// noRequests stands for the Shutdown method of an http.Server.
func noRequests(context.Context) error { return nil }

// Two replicas cache a row of a database. One changes it twice, and invalidates it each time.
func Example() {
	var caches []*cache
	var seeds []string
	for _, name := range []string{"reader", "writer"} {
		conf := memberlist.DefaultLANConfig()
		conf.Name, conf.BindAddr, conf.BindPort, conf.LogOutput = name, "127.0.0.1", 0, io.Discard
		c, err := open(conf, seeds)
		if err != nil {
			log.Fatal(err)
		}
		defer c.stop(noRequests)
		caches, seeds = append(caches, c), append(seeds, c.bus.Memberlist().LocalNode().Address())
	}
	reader, writer := caches[0], caches[1]

	var stock atomic.Int64 // the database
	load := func() string { return fmt.Sprint(stock.Load()) }
	for range 2 {
		old := reader.get("apples", load)
		stock.Add(5)
		if err := writer.invalidate("apples"); err != nil {
			log.Fatal(err)
		}
		for reader.get("apples", load) == old { // the message is on its way
			time.Sleep(time.Millisecond)
		}
		fmt.Println(old, "apples, then", reader.get("apples", load))
	}
	// Output:
	// 0 apples, then 5
	// 5 apples, then 10
}
