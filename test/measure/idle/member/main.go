// Command member runs members with the default settings until it is killed. It prints the name of each member that
// its first one learns of. The test builds it on both libraries. The build tag incumbent leaves out what v0.7.0 lacks.
package main

import (
	"flag"
	"fmt"
	"io"
	"log"
	"net/netip"

	"github.com/swimguard/memberlist"
)

type events struct{}

func (events) NotifyJoin(n *memberlist.Node)  { fmt.Println("joined", n.Name) }
func (events) NotifyLeave(n *memberlist.Node) { fmt.Println("failed", n.Name) }
func (events) NotifyUpdate(*memberlist.Node)  {}

// delegate has nothing to send.
type delegate struct{}

func (delegate) NodeMeta(int) []byte             { return nil }
func (delegate) NotifyMsg([]byte)                {}
func (delegate) GetBroadcasts(int, int) [][]byte { return nil }
func (delegate) LocalState(bool) []byte          { return nil }
func (delegate) MergeRemoteState([]byte, bool)   {}

func main() {
	name := flag.String("name", "", "`name` of the first member")
	bind := flag.String("bind", "", "`ip:port` of the first member")
	join := flag.String("join", "", "`address` of a member to join")
	underSerf := flag.Bool("serf", false, "use package serf")
	withDelegate := flag.Bool("delegate", false, "set a Delegate that has nothing to send")
	noBroadcasts := flag.Bool("no-broadcasts", false, "set NoBroadcasts")
	more := flag.Int("more", 0, "run this many further members, and give all a key")
	flag.Parse()

	first := netip.MustParseAddrPort(*bind)
	newConfig := func(name string, port uint16) *memberlist.Config {
		c := memberlist.DefaultLANConfig()
		c.Name, c.BindAddr, c.BindPort, c.LogOutput = name, first.Addr().String(), int(port), io.Discard
		if *more > 0 {
			c.SecretKey = []byte("a key of thirty-two bytes, or so")
		}
		if *withDelegate {
			c.Delegate = delegate{}
		}
		if *noBroadcasts {
			setNoBroadcasts(c)
		}
		return c
	}
	c, run := newConfig(*name, first.Port()), start
	c.Events = events{}
	if *underSerf {
		run = startSerf
	}
	err := run(c, *join)
	for i := 1; i <= *more && err == nil; i++ {
		err = start(newConfig(fmt.Sprintf("node-%03d", i), 0), *bind)
	}
	if err != nil {
		log.Fatal(err)
	}
	select {}
}

func start(c *memberlist.Config, seed string) error {
	list, err := memberlist.Create(c)
	if err == nil && seed != "" {
		_, err = list.Join([]string{seed})
	}
	return err
}
