package serf_test

import (
	"context"
	"fmt"
	"log"
	"log/slog"

	"github.com/swimguard/memberlist/serf"
)

// start runs a node on a free port of this machine, and joins it to the seeds.
func start(name string, conf *serf.Config, seeds ...*serf.Serf) *serf.Serf {
	conf.NodeName = name
	conf.MemberlistConfig.BindAddr, conf.MemberlistConfig.BindPort = "127.0.0.1", 0
	conf.Slog = slog.New(slog.DiscardHandler)
	s, err := serf.Create(conf)
	if err != nil {
		log.Fatal(err)
	}
	for _, seed := range seeds {
		if _, err := s.Join([]string{seed.Memberlist().LocalNode().Address()}, true); err != nil {
			log.Fatal(err)
		}
	}
	return s
}

// Tell every member to deploy a version.
func ExampleSerf_UserEvent() {
	deployed := make(chan string)
	conf := serf.DefaultConfig()
	conf.OnUserEvent = func(e serf.UserEvent) {
		if e.Name == "deploy" {
			deployed <- string(e.Payload)
		}
	}
	web := start("web-1", conf)
	defer web.Shutdown()
	operator := start("operator", serf.DefaultConfig(), web)
	defer operator.Shutdown()

	if err := operator.UserEvent("deploy", []byte("v42"), false); err != nil {
		log.Fatal(err)
	}
	fmt.Println("web-1 deploys", <-deployed)
	// Output: web-1 deploys v42
}

// Ask all web servers for their load.
func ExampleSerf_Query() {
	conf := serf.DefaultConfig()
	conf.Tags = map[string]string{"role": "web"}
	conf.OnQuery = func(q *serf.Query) {
		if q.Name == "load" {
			q.Respond([]byte("0.42"))
		}
	}
	web := start("web-1", conf)
	defer web.Shutdown()
	operator := start("operator", serf.DefaultConfig(), web)
	defer operator.Shutdown()

	replies, err := operator.Query("load", nil, &serf.QueryParam{FilterTags: map[string]string{"role": "^web$"}})
	if err != nil {
		log.Fatal(err)
	}
	for answer := range replies.Answers(context.Background()) {
		fmt.Printf("%s has load %s\n", answer.From, answer.Payload)
	}
	fmt.Println("no answer from", replies.Missing())
	// Output:
	// web-1 has load 0.42
	// no answer from []
}

// Find a service by the tags of its members.
func ExampleSerf_Members() {
	conf := serf.DefaultConfig()
	conf.Tags = map[string]string{"role": "db", "port": "5432"}
	db := start("db-1", conf)
	defer db.Shutdown()
	web := start("web-1", serf.DefaultConfig(), db)
	defer web.Shutdown()

	for _, m := range web.Members() {
		if m.Status == serf.StatusAlive && m.Tags["role"] == "db" {
			fmt.Printf("a database is at %s:%s\n", m.Addr, m.Tags["port"])
		}
	}
	// Output: a database is at 127.0.0.1:5432
}
