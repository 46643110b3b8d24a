// Command members follows the members of a cluster. Three nodes run in this process, on 127.0.0.1.
// Node a prints its events while b and c join, b changes its metadata, and c leaves.
//
//	go run ./examples/members
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"time"

	"github.com/swimguard/memberlist"
)

// join tries until it has reached the cluster, or ctx ends. The address of any member will do.
func join(ctx context.Context, list *memberlist.Memberlist, address string) error {
	return list.JoinUntil(ctx, func(context.Context) ([]string, error) { return []string{address}, nil })
}

func start(name, role string) (*memberlist.Memberlist, error) {
	conf := memberlist.DefaultLANConfig()
	conf.Name = name                              // unique in the cluster
	conf.Meta = []byte(role)                      // the others find it in Node.Meta
	conf.BindAddr, conf.BindPort = "127.0.0.1", 0 // the system chooses a port
	conf.PushPullInterval = time.Second           // repairs what gossip has lost; the default is 30 s
	conf.LogOutput = io.Discard                   // a real program keeps the log
	return memberlist.Create(conf)
}

func run(ctx context.Context) error {
	var nodes []*memberlist.Memberlist
	for _, name := range []string{"a", "b", "c"} {
		n, err := start(name, "follower")
		if err != nil {
			return err
		}
		defer n.Shutdown()
		nodes = append(nodes, n)
	}
	a := nodes[0]
	b := nodes[1]
	c := nodes[2]
	seed := a.LocalNode().Address()

	// No change is lost between the list and the first event.
	members, events := a.Subscribe(ctx)
	for _, member := range members {
		fmt.Printf("member %s (%s)\n", member.Name, member.Meta)
	}

	// Each change waits for the event of the one before it, so that the output has a fixed order.
	if err := join(ctx, b, seed); err != nil {
		return err
	}
	for event, err := range events {
		if err != nil {
			return fmt.Errorf("waiting for an event: %w", err)
		}
		// A node that stops without Leave would be printed as "fail c".
		fmt.Printf("%v (%s), members: %d\n", event, event.Node.Meta, a.NumMembers())

		switch {
		case event.Event == memberlist.NodeJoin && event.Node.Name == "b":
			err = join(ctx, c, seed)
		case event.Event == memberlist.NodeJoin:
			err = b.SetMeta(ctx, []byte("leader"))
		case event.Event == memberlist.NodeUpdate:
			err = c.LeaveContext(ctx)
		case event.Node.State == memberlist.StateLeft:
			return nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	if err := run(ctx); err != nil {
		log.Fatal(err)
	}
}
