package status_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/status"
)

// A program serves the page and its JSON below a path of its own server.
func Example() {
	conf := memberlist.DefaultLANConfig()
	conf.Name, conf.BindAddr, conf.BindPort, conf.LogOutput = "web-1", "127.0.0.1", 0, io.Discard
	list, err := memberlist.Create(conf)
	if err != nil {
		log.Fatal(err)
	}
	defer list.Shutdown()

	page := status.New(list, status.Options{Title: "shop"})
	mux := http.NewServeMux()
	mux.Handle("/memberlist/", page)
	server := &http.Server{Handler: mux}
	server.RegisterOnShutdown(page.Close) // or Shutdown waits for clients such as "memberlist watch"
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	go server.Serve(listener)
	defer server.Shutdown(context.Background())

	// A browser opens /memberlist/. A program can read the same JSON as the page.
	answer, err := http.Get("http://" + listener.Addr().String() + "/memberlist/v1/members")
	if err != nil {
		log.Fatal(err)
	}
	defer answer.Body.Close()
	var members []status.Member
	if err := json.NewDecoder(answer.Body).Decode(&members); err != nil {
		log.Fatal(err)
	}
	for _, m := range members {
		fmt.Println(m.Name, "in", m.Group, "is", m.State)
	}
	// Output: web-1 in 127.0.0.x is alive
}
