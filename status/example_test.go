package status_test

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"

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
	defer page.Close()
	mux := http.NewServeMux()
	mux.Handle("/memberlist/", page)
	server := httptest.NewServer(mux) // in a program: http.ListenAndServe("127.0.0.1:8080", mux)
	defer server.Close()

	// A browser opens /memberlist/. A program can read the same JSON as the page.
	answer, err := http.Get(server.URL + "/memberlist/v1/members")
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
