// Command member runs one member with the default settings, and joins its arguments. It leaves after SIGTERM. The test builds
// it on both libraries. It prints these lines, with the time in nanoseconds since 1970:
//
//	TIME joined ADDRESS    Join has succeeded; the address is that of this member
//	TIME converged         it lists -size members
//	TIME gone NAME         NotifyLeave
//	TIME back NAME         NotifyJoin of a member that was gone
//	TIME collected         it has freed its garbage, which SIGINT asks for
package main

import (
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"runtime/debug"
	"syscall"
	"time"

	"github.com/swimguard/memberlist"
)

// events needs no lock, because both libraries make one call at a time.
type events struct {
	size   int
	listed int
	gone   map[string]bool
}

func (e *events) NotifyJoin(n *memberlist.Node) {
	e.listed++
	if e.gone[n.Name] {
		delete(e.gone, n.Name)
		say("back " + n.Name)
	}
	if e.listed == e.size {
		say("converged")
	}
}

func (e *events) NotifyLeave(n *memberlist.Node) {
	e.listed--
	e.gone[n.Name] = true
	say("gone " + n.Name)
}

func (*events) NotifyUpdate(*memberlist.Node) {}

func say(line string) { fmt.Println(time.Now().UnixNano(), line) }

func collectOnInterrupt() {
	interrupted := make(chan os.Signal, 1)
	signal.Notify(interrupted, os.Interrupt)
	for range interrupted {
		debug.FreeOSMemory()
		say("collected")
	}
}

func main() {
	name := flag.String("name", "", "`name` of the member")
	bind := flag.String("bind", "127.0.0.1", "its `address`")
	size := flag.Int("size", 1, "`number` of members in the whole cluster")
	logs := flag.Bool("log", false, "write the library's log to the standard error")
	stateSize := flag.Int("state", 0, "`bytes` of shared state")
	random := flag.Bool("random", false, "the shared state cannot be compressed")
	flag.Parse()

	terminated := make(chan os.Signal, 1)
	signal.Notify(terminated, syscall.SIGTERM)
	go collectOnInterrupt()
	conf := memberlist.DefaultLANConfig()
	conf.Name = *name
	conf.BindAddr, conf.BindPort = *bind, 0
	conf.Events = &events{size: *size, gone: map[string]bool{}}
	if *stateSize > 0 {
		conf.Delegate = newState(*stateSize, *random)
	}
	if !*logs {
		conf.LogOutput = io.Discard
	}
	list, err := memberlist.Create(conf)
	if err != nil {
		log.Fatal(err)
	}
	for flag.NArg() > 0 {
		if _, err := list.Join(flag.Args()); err == nil {
			break
		}
		time.Sleep(time.Second)
	}
	say("joined " + list.LocalNode().Address())

	<-terminated
	if err := list.Leave(10 * time.Second); err != nil {
		log.Print(err)
	}
	list.Shutdown()
}
