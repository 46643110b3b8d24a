package memberlist_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

type message struct {
	From string // the sender's Config.Name
	ID   int    // a reply has the ID of its request
	Text string
}

func reply(list *memberlist.Memberlist, request message, text string) error {
	msg, err := json.Marshal(message{From: list.LocalNode().Name, ID: request.ID, Text: text})
	if err != nil {
		return err
	}
	node, ok := list.Member(request.From)
	if !ok {
		return fmt.Errorf("%q is not a member", request.From)
	}
	return list.SendReliable(node, msg)
}

func waitForMembers(ctx context.Context, list *memberlist.Memberlist, n int) error {
	for members, err := range list.FollowMembers(ctx) {
		if err != nil {
			return err
		}
		if len(members) >= n {
			break
		}
	}
	return nil
}

// receiver is a Delegate that passes messages on to a channel.
type receiver struct {
	memberlist.NopDelegate
	messages chan message
}

func (m receiver) NotifyMsg(msg []byte) {
	var decoded message
	if json.Unmarshal(msg, &decoded) == nil {
		m.messages <- decoded
	}
}

// NotifyMsg does not name the sender, so a request that needs a reply contains the sender's name.
func ExampleMemberlist_SendReliable_reply() {
	network := memberlisttest.New(memberlisttest.Options{})
	defer network.Close()
	start := func(name string) (*memberlist.Memberlist, <-chan message) {
		box := receiver{messages: make(chan message, 1)}
		conf := memberlist.DefaultLANConfig()
		conf.Name, conf.Transport = name, network.Transport(name)
		conf.Delegate, conf.LogOutput = box, io.Discard
		list, err := memberlist.Create(conf)
		if err != nil {
			log.Fatal(err)
		}
		return list, box.messages
	}
	server, requests := start("server")
	defer server.Shutdown()
	client, replies := start("client")
	defer client.Shutdown()
	if _, err := client.Join([]string{server.LocalNode().Address()}); err != nil {
		log.Fatal(err)
	}
	if err := waitForMembers(context.Background(), server, 2); err != nil {
		log.Fatal(err)
	}

	if err := client.SendReliable(server.LocalNode(), []byte(`{"From":"client","ID":7,"Text":"ping"}`)); err != nil {
		log.Fatal(err)
	}
	if err := reply(server, <-requests, "pong"); err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%+v\n", <-replies)
	// Output: {From:server ID:7 Text:pong}
}
