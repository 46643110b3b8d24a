package main

import (
	"io/ioutil"
	"log"
	"time"

	"github.com/hashicorp/memberlist"
)

func init() { checks = append(checks, twoMembers) }

func twoMembers() {
	var seeds []string
	for i, name := range []string{"a", "b"} {
		conf := memberlist.DefaultLocalConfig()
		conf.Name, conf.BindAddr, conf.BindPort, conf.LogOutput = name, "127.0.0.1", 0, ioutil.Discard
		list, err := memberlist.Create(conf)
		must(err)
		defer list.Leave(time.Second)
		_, err = list.Join(seeds)
		must(err)
		if list.NumMembers() != i+1 {
			log.Fatalf("%s lists %v", name, list.Members())
		}
		seeds = []string{list.LocalNode().Address()}
	}
}
