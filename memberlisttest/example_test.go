package memberlisttest_test

import (
	"context"
	"fmt"
	"io"
	"log"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

// Without testing/synctest the network runs in real time.
func Example() {
	network := memberlisttest.New(memberlisttest.Options{})
	defer network.Close()

	create := func(name string) *memberlist.Memberlist {
		conf := memberlist.DefaultLANConfig()
		conf.Name = name
		conf.Transport = network.Transport(name)
		conf.LogOutput = io.Discard
		m, err := memberlist.Create(conf)
		if err != nil {
			log.Fatal(err)
		}
		return m
	}
	a, b, c := create("a"), create("b"), create("c")
	defer a.Shutdown()
	defer b.Shutdown()
	defer c.Shutdown()
	join := []string{a.LocalNode().Address()}

	_, err := b.Join(join)
	fmt.Println("b joined:", err == nil, "and sees", b.NumMembers(), "members")

	network.Cut("a", "c") // a still receives packets of c, but c gets no answer
	ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
	defer cancel()
	_, err = c.JoinContext(ctx, join)
	fmt.Println("c joined:", err == nil, "and sees", c.NumMembers(), "member")

	network.Heal()
	_, err = c.Join(join)
	fmt.Println("c joined:", err == nil, "and sees", c.NumMembers(), "members")

	// Output:
	// b joined: true and sees 2 members
	// c joined: false and sees 1 member
	// c joined: true and sees 3 members
}

func ExampleEvents() {
	network := memberlisttest.New(memberlisttest.Options{})
	defer network.Close()

	var events memberlisttest.Events
	for _, name := range []string{"a", "b"} {
		conf := memberlist.DefaultLANConfig()
		conf.Name = name
		conf.Transport = network.Transport(name)
		conf.LogOutput = io.Discard
		if name == "b" {
			conf.Events = &events
		}
		m, err := memberlist.Create(conf)
		if err != nil {
			log.Fatal(err)
		}
		defer m.Shutdown()
		if _, err := m.Join([]string{"10.0.0.1:7946"}); err != nil { // the address of a
			log.Fatal(err)
		}
	}
	fmt.Println(events.All())
	fmt.Println(events.About("a"))

	// Output:
	// [join b join a]
	// [join a]
}
