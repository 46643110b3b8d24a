// Command member runs one member with DefaultLANConfig until it is killed, and joins its arguments. It prints
// events as `memberlist agent -json` does. Tests build it on several libraries, so it uses only what all have.
package main

import (
	"encoding/json"
	"flag"
	"log"
	"os"
	"time"

	"github.com/swimguard/memberlist"
)

type events struct{}

func (events) NotifyJoin(n *memberlist.Node)  { report("joined", n) }
func (events) NotifyLeave(n *memberlist.Node) { report("failed", n) }
func (events) NotifyUpdate(*memberlist.Node)  {}

func report(event string, n *memberlist.Node) {
	json.NewEncoder(os.Stdout).Encode(map[string]any{"time": time.Now(), "event": event, "name": n.Name, "addr": n.Address()})
}

// ballast is memory that the kernel must free when the process ends.
var ballast []byte

func main() {
	c := memberlist.DefaultLANConfig()
	c.Events = events{}
	flag.StringVar(&c.Name, "name", c.Name, "`name` of this member")
	flag.StringVar(&c.BindAddr, "bind", "127.0.0.1", "listen on this `ip`")
	flag.IntVar(&c.BindPort, "port", c.BindPort, "listen on this `port`")
	flag.StringVar(&c.AdvertiseAddr, "advertise", "", "`ip` at which the others reach this member")
	flag.BoolVar(&c.DisableTcpPings, "no-tcp-pings", false, "set DisableTcpPings")
	flag.IntVar(&c.GossipNodes, "gossip-nodes", c.GossipNodes, "`number` of members that get each round of gossip")
	flag.IntVar(&c.RetransmitMult, "retransmit-mult", c.RetransmitMult, "`number` that scales how often an update is sent")
	joinOnce := flag.Bool("join-once", false, "exit if a join fails")
	mebibytes := flag.Int("memory", 0, "fill this many `MiB` of memory")
	flag.Parse()

	ballast = make([]byte, *mebibytes<<20)
	for i := 0; i < len(ballast); i += os.Getpagesize() {
		ballast[i] = 1
	}
	list, err := memberlist.Create(c)
	if err != nil {
		log.Fatal(err)
	}
	// The member joins every argument, so that the start of a cluster does not depend on gossip.
	for _, address := range flag.Args() {
		for {
			_, err := list.Join([]string{address})
			if err == nil {
				break
			}
			if *joinOnce {
				log.Fatal(err)
			}
			time.Sleep(50 * time.Millisecond)
		}
	}
	select {}
}
