// Command cache is a sharded HTTP cache. docs/guide.md explains it, and docs/kubernetes.md deploys it.
//
//	go run ./examples/cache -name a -port 7001 -http 8001
//	go run ./examples/cache -name b -port 7002 -http 8002 -join 127.0.0.1:7001
//	curl -X PUT -d ripe 127.0.0.1:8001/cache/apples
//	curl 127.0.0.1:8002/cache/apples
package main

import (
	"context"
	"errors"
	"flag"
	"log"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/ring"
	"github.com/swimguard/memberlist/seeds"
)

func main() {
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	conf, join, httpAddr := parse(os.Args[1:])
	listener, err := net.Listen("tcp", httpAddr) // first, so the port is open when the others learn of it
	if err != nil {
		log.Fatal(err)
	}
	r, err := start(ctx, conf, join, listener, http.DefaultTransport)
	if err != nil {
		log.Fatal(err)
	}
	<-ctx.Done()
	if err := r.stop(); err != nil {
		log.Fatal(err)
	}
}

func parse(args []string) (conf *memberlist.Config, join, httpAddr string) {
	conf = memberlist.DefaultLANConfig()
	fs := flag.NewFlagSet("cache", flag.ExitOnError)
	fs.StringVar(&conf.Name, "name", conf.Name, "unique name of this replica")
	fs.StringVar(&conf.Label, "label", "shop", "name of the cluster")
	fs.StringVar(&conf.BindAddr, "ip", "127.0.0.1", "IP address at which the other replicas reach this one")
	fs.IntVar(&conf.BindPort, "port", 7946, "gossip port, UDP and TCP")
	fs.StringVar(&join, "join", "", "seeds: host[:port], srv:NAME or file:PATH, separated by commas")
	port := fs.String("http", "8080", "HTTP port")
	keys := fs.String("key-file", "", "file with the encryption keys")
	hide := fs.Bool("hide-restarts", false, "do not report a killed replica that is back within seconds")
	fs.Parse(args)
	if *keys != "" {
		conf.KeySource = memberlist.KeyFile(*keys)
	}
	if *hide {
		conf.HideRestarts()
	}
	return conf, join, net.JoinHostPort(conf.BindAddr, *port)
}

// replica is one instance of the service.
type replica struct {
	list   *memberlist.Memberlist
	server *http.Server
}

func start(ctx context.Context, conf *memberlist.Config, join string, listener net.Listener, peers http.RoundTripper) (*replica, error) {
	source, err := seeds.Parse(join)
	if err != nil {
		return nil, err
	}
	conf.Meta = []byte(listener.Addr().String())
	conf.Slog = slog.Default()
	list, err := memberlist.Create(conf)
	if err != nil {
		return nil, err
	}
	c := shard(ctx, list, peers)
	mux := http.NewServeMux()
	r := &replica{list: list, server: &http.Server{Handler: mux, ReadHeaderTimeout: 10 * time.Second, MaxHeaderBytes: 8 << 10}}
	go seeds.Follow(ctx, list, source)

	mux.Handle("GET /cache/{key}", c)
	mux.Handle("PUT /cache/{key}", c)
	mux.HandleFunc("GET /readyz", r.ready)
	mux.HandleFunc("GET /healthz", func(http.ResponseWriter, *http.Request) {})
	go r.server.Serve(listener)
	return r, nil
}

// shard returns a cache that shares the keys with the members that serve HTTP.
func shard(ctx context.Context, list *memberlist.Memberlist, peers http.RoundTripper) *cache {
	shards := ring.New(list, ring.Options{Filter: func(n *memberlist.Node) bool { return len(n.Meta) > 0 }})
	c := &cache{self: string(list.LocalNode().Meta), peers: peers}
	c.ownerOf = func(key string) string {
		if owner := shards.Owner(key); owner != nil {
			return string(owner.Meta)
		}
		return c.self // no member takes keys
	}
	go func() {
		for owners, err := range shards.Changes(ctx) {
			if err == nil {
				slog.Info("owners have changed", "members", owners.Members())
				c.dropMoved()
			}
		}
	}()
	return c
}

// ready answers the readiness probe. A replica that has not joined yet would own every key.
func (r *replica) ready(w http.ResponseWriter, _ *http.Request) {
	if err := seeds.Ready(r.list); err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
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
