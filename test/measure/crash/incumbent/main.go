// Command incumbent runs one member of hashicorp/memberlist v0.7.0 with the default
// configuration until it is killed. It prints events as `memberlist agent -json` does.
package main

import (
	"encoding/json"
	"flag"
	"log"
	"net/netip"
	"os"
	"time"

	"github.com/hashicorp/memberlist"
)

type events struct{}

func (events) NotifyJoin(n *memberlist.Node)  { report("joined", n) }
func (events) NotifyLeave(n *memberlist.Node) { report("failed", n) }
func (events) NotifyUpdate(*memberlist.Node)  {}

func report(event string, n *memberlist.Node) {
	json.NewEncoder(os.Stdout).Encode(map[string]any{"time": time.Now(), "event": event, "name": n.Name})
}

func main() {
	c := memberlist.DefaultLANConfig()
	flag.StringVar(&c.Name, "name", c.Name, "`name` of this member")
	bind := flag.String("bind", "127.0.0.1:7946", "listen on this `ip:port`")
	join := flag.String("join", "", "`address` of a member to join")
	flag.IntVar(&c.GossipNodes, "gossip-nodes", c.GossipNodes, "`number` of members that get each round of gossip")
	flag.IntVar(&c.RetransmitMult, "retransmit-mult", c.RetransmitMult, "`number` that scales how often an update is sent")
	flag.Parse()
	addr := netip.MustParseAddrPort(*bind)
	c.BindAddr, c.BindPort, c.Events = addr.Addr().String(), int(addr.Port()), events{}
	list, err := memberlist.Create(c)
	if err == nil && *join != "" {
		_, err = list.Join([]string{*join})
	}
	if err != nil {
		log.Fatal(err)
	}
	select {}
}
