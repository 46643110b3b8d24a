// Command service is an HTTP service whose replicas find each other and divide keys among themselves.
// docs/guide.md explains it, and docs/kubernetes.md deploys it.
//
//	go run ./examples/service -name a -port 7001 -http 8001
//	go run ./examples/service -name b -port 7002 -http 8002 -join 127.0.0.1:7001
//	curl 127.0.0.1:8001/owner/apples
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/seeds"
)

type options struct {
	name, ip, join, label, keyFile, httpPort string
	gossipPort                               int
}

func parse(args []string) (o options) {
	fs := flag.NewFlagSet("service", flag.ExitOnError)
	fs.StringVar(&o.name, "name", "a", "unique name of this replica")
	fs.StringVar(&o.ip, "ip", "127.0.0.1", "IP address at which the other replicas reach this one")
	fs.IntVar(&o.gossipPort, "port", 7946, "gossip port, UDP and TCP")
	fs.StringVar(&o.httpPort, "http", "8080", "HTTP port")
	fs.StringVar(&o.join, "join", "", "seeds: host[:port], srv:NAME or file:PATH, separated by commas")
	fs.StringVar(&o.label, "label", "shop", "name of the cluster")
	fs.StringVar(&o.keyFile, "key-file", "", "file with the encryption keys")
	fs.Parse(args)
	return o
}

// replica is one instance of the service.
type replica struct {
	list   *memberlist.Memberlist
	server *http.Server
}

// metadata tells the other members the HTTP address of this one.
type metadata struct {
	memberlist.NopDelegate
	httpAddr string
}

func (m metadata) NodeMeta(limit int) []byte { return []byte(m.httpAddr) }

// join starts a member, and keeps it joined to the seeds until ctx ends.
func join(ctx context.Context, o options, httpAddr string) (*memberlist.Memberlist, error) {
	source, err := seeds.Parse(o.join)
	if err != nil {
		return nil, err
	}
	conf := memberlist.DefaultLANConfig()
	conf.Name = o.name   // unique in the cluster
	conf.Label = o.label // keeps other clusters apart
	conf.BindAddr, conf.BindPort = o.ip, o.gossipPort
	conf.Delegate = metadata{httpAddr: httpAddr}
	conf.Slog = slog.Default()
	if o.keyFile != "" {
		conf.KeySource = memberlist.KeyFile(o.keyFile)
	}
	list, err := memberlist.Create(conf)
	if err != nil {
		return nil, err
	}
	go seeds.Follow(ctx, list, source)
	return list, nil
}

// start listens before it joins, so the port is open when the others learn of it.
func start(ctx context.Context, o options) (*replica, error) {
	listener, err := net.Listen("tcp", net.JoinHostPort(o.ip, o.httpPort))
	if err != nil {
		return nil, err
	}
	list, err := join(ctx, o, listener.Addr().String())
	if err != nil {
		listener.Close()
		return nil, err
	}
	mux := http.NewServeMux()
	r := &replica{list, &http.Server{Handler: mux, ReadHeaderTimeout: 10 * time.Second}}
	mux.HandleFunc("GET /owner/{key}", r.showOwner)
	mux.HandleFunc("GET /readyz", r.ready)
	mux.HandleFunc("GET /healthz", func(http.ResponseWriter, *http.Request) {})
	go r.server.Serve(listener)
	return r, nil
}

// showOwner only names the owner. A real service would forward the request to the address in Node.Meta.
func (r *replica) showOwner(w http.ResponseWriter, req *http.Request) {
	if node := owner(r.list.Members(), req.PathValue("key")); node != nil {
		fmt.Fprintf(w, "%s at %s\n", node.Name, node.Meta)
	} else {
		http.Error(w, "no members", http.StatusServiceUnavailable)
	}
}

// ready answers the readiness probe. A replica that is alone is ready, because it may be the first.
func (r *replica) ready(w http.ResponseWriter, _ *http.Request) {
	if s := r.list.Status(); s.NotMember != "" || s.NameTakenBy != "" || s.Unreachable {
		http.Error(w, s.String(), http.StatusServiceUnavailable)
	}
}

// stop drains the replica.
func (r *replica) stop() error {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	return errors.Join(
		r.list.Leave(5*time.Second), // peers stop sending work here
		r.server.Shutdown(ctx),      // requests in flight finish
		r.list.Shutdown(),           // the gossip port closes
	)
}

func main() {
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	r, err := start(ctx, parse(os.Args[1:]))
	if err != nil {
		log.Fatal(err)
	}
	printEvents(ctx, r.list)
	if err := r.stop(); err != nil {
		log.Fatal(err)
	}
}

// printEvents prints the members and each change, until ctx ends.
func printEvents(ctx context.Context, list *memberlist.Memberlist) {
	for {
		members, events := list.Subscribe(ctx)
		fmt.Println("members:", members)
		for event, err := range events {
			if errors.Is(err, memberlist.ErrFellBehind) {
				break // this loop was too slow: start again from the current members
			} else if err != nil {
				return
			}
			fmt.Println(event) // "join b", "update b", "leave b" or "fail b"
		}
	}
}
