package main

import (
	"io/ioutil"
	"log"

	"github.com/hashicorp/serf/serf"
)

func init() { checks = append(checks, twoAgents) }

func twoAgents() {
	var seeds []string
	for i, name := range []string{"a", "b"} {
		conf := serf.DefaultConfig()
		conf.NodeName, conf.LogOutput = name, ioutil.Discard
		list := conf.MemberlistConfig
		list.BindAddr, list.BindPort, list.LogOutput = "127.0.0.1", 0, ioutil.Discard
		s, err := serf.Create(conf)
		must(err)
		defer s.Shutdown()
		_, err = s.Join(seeds, false)
		must(err)
		if len(s.Members()) != i+1 {
			log.Fatalf("%s lists %v", name, s.Members())
		}
		seeds = []string{s.Memberlist().LocalNode().Address()}
	}
}
