package netns

import (
	"context"
	"encoding/json"
	"flag"
	"log"
	"os"
	"slices"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/ring"
)

var (
	grayMemberFlag = flag.Int("gray.member", 0, "internal: run the member of TestGrayFailures on the host with this number")
	grayKeepFlag   = flag.Bool("gray.keep", false, "internal: that member sets KeepLossyMembers")
	grayNoTCPFlag  = flag.Bool("gray.no-tcp-pings", false, "internal: that member sets DisableTcpPings")
)

// printedEvents prints events as program.Member does.
type printedEvents struct{}

func (printedEvents) NotifyJoin(n *memberlist.Node)  { printEvent("joined", n.Name, n.Address()) }
func (printedEvents) NotifyLeave(n *memberlist.Node) { printEvent("failed", n.Name, n.Address()) }
func (printedEvents) NotifyUpdate(*memberlist.Node)  {}

func printEvent(kind, name, addr string) {
	json.NewEncoder(os.Stdout).Encode(event{Event: kind, Name: name, Addr: addr})
}

// printHidden prints "hidden" in every second about each member that runs and is not listed.
func printHidden(list *memberlist.Memberlist) {
	for range time.Tick(time.Second) {
		before := list.Members()
		running := list.RunningMembers()
		listed := slices.Concat(before, list.Members()) // a member may join or fail between the calls
		for _, n := range running {
			if !slices.ContainsFunc(listed, func(l *memberlist.Node) bool { return l.Name == n.Name }) {
				printEvent("hidden", n.Name, "")
			}
		}
	}
}

// runGrayMember is program.Member with a ring. After each change of the ring it prints "routed" or "avoided"
// about the last host. It never returns.
func runGrayMember(number int) {
	c := memberlist.DefaultLANConfig()
	c.Name, c.BindAddr = (&host{number: number}).name(), ip4(number)
	c.Events = printedEvents{}
	c.KeepLossyMembers = *grayKeepFlag
	c.DisableTcpPings = *grayNoTCPFlag
	list, err := memberlist.Create(c)
	if err != nil {
		log.Fatal(err)
	}
	for _, address := range flag.Args() {
		for {
			if _, err := list.Join([]string{address}); err == nil {
				break
			}
			time.Sleep(50 * time.Millisecond)
		}
	}
	go printHidden(list)
	sick := (&host{number: grayMembers}).name()
	for shards, err := range ring.New(list, ring.Options{}).Changes(context.Background()) {
		if err != nil {
			log.Fatal(err)
		}
		kind := "avoided"
		if slices.ContainsFunc(shards.Owners("key", grayMembers), func(n *memberlist.Node) bool { return n.Name == sick }) {
			kind = "routed"
		}
		printEvent(kind, sick, "")
	}
}
