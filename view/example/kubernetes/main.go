// Command kubernetes runs a job on one pod of the Deployment in deploy/kubernetes-view.yml.
// It takes its roster from the Kubernetes API. docs/kubernetes.md says how to deploy it.
package main

import (
	"context"
	"errors"
	"log"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/seeds"
	"github.com/swimguard/memberlist/view"
	"github.com/swimguard/memberlist/view/kubernetes"
)

func main() {
	if err := run(); !errors.Is(err, memberlist.ErrLeft) {
		log.Fatal(err)
	}
}

func run() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	roster, err := kubernetes.Roster(kubernetes.Config{Selector: "app=worker"})
	if err != nil {
		return err
	}
	conf := memberlist.DefaultLANConfig()
	conf.Name = os.Getenv("POD_NAME")
	conf.BindAddr = os.Getenv("POD_IP")
	conf.KeySource = memberlist.KeyFile("/etc/worker/keys")
	conf.SealPolicy = memberlist.SealRequired
	list, err := memberlist.Create(conf)
	if err != nil {
		return err
	}
	defer list.Shutdown()
	defer list.Leave(5 * time.Second)
	go seeds.Follow(ctx, list, seeds.DNS("worker"))

	group, err := view.Start(list, view.Config{Roster: roster, Dir: "/var/lib/worker"})
	if err != nil {
		return err
	}
	defer group.Shutdown()
	leave := sync.OnceFunc(func() { // waits for the job, and hands it over
		if err := group.Leave(context.Background()); err != nil {
			log.Println(err)
		}
	})
	defer leave()
	context.AfterFunc(ctx, leave)

	return group.Lead(context.Background(), func(ctx context.Context, token uint64) error {
		lease := view.Lease(ctx) // outlasts a handover, and ends before another member may start
		for ctx.Err() == nil {   // one member at a time is here
			log.Println("batch with fencing token", token)
			select {
			case <-time.After(200 * time.Millisecond): // your batch: pass it lease as its context
			case <-lease.Done():
				log.Println("batch aborted:", context.Cause(lease))
				return nil
			}
		}
		log.Println("stopped:", context.Cause(ctx))
		return nil
	})
}
