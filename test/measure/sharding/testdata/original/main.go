// This file takes the place of examples/cache/main.go, to run that service on hashicorp/memberlist.
package main

import (
	"context"
	"flag"
	"log"
	"net"
	"net/http"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/swimguard/memberlist/internal/rendezvous"
)

type metadata string

func (m metadata) NodeMeta(int) []byte           { return []byte(m) }
func (metadata) NotifyMsg([]byte)                {}
func (metadata) GetBroadcasts(int, int) [][]byte { return nil }
func (metadata) LocalState(bool) []byte          { return nil }
func (metadata) MergeRemoteState([]byte, bool)   {}

func main() {
	ctx, cancel := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer cancel()
	conf := memberlist.DefaultLANConfig()
	flag.StringVar(&conf.Name, "name", "", "")
	flag.StringVar(&conf.BindAddr, "ip", "", "")
	join := flag.String("join", "", "")
	flag.Parse()
	c := &cache{self: conf.BindAddr + ":8080"}
	listener, err := net.Listen("tcp", c.self)
	if err != nil {
		log.Fatal(err)
	}
	conf.Delegate = metadata(c.self)
	list, err := memberlist.Create(conf)
	if err != nil {
		log.Fatal(err)
	}
	go list.Join(strings.Split(*join, ","))
	c.ownerOf = func(key string) string {
		owner, highest := c.self, uint64(0)
		for _, n := range list.Members() {
			if w := rendezvous.Weight(rendezvous.Hash(key), rendezvous.Hash(n.Name)); w > highest && n.State == memberlist.StateAlive {
				owner, highest = string(n.Meta), w
			}
		}
		return owner
	}
	http.Handle("/cache/{key}", c)
	server := new(http.Server)
	go server.Serve(listener)
	<-ctx.Done()
	list.Leave(5 * time.Second)
	server.Shutdown(context.Background())
	list.Shutdown()
}
