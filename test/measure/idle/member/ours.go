//go:build !incumbent

package main

import (
	"fmt"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/serf"
)

type (
	config = memberlist.Config
	node   = memberlist.Node
)

var create, defaultConfig = memberlist.Create, memberlist.DefaultLANConfig

func setNoBroadcasts(c *config) { c.NoBroadcasts = true }

func startSerf(list *config, seed string) error {
	c := serf.DefaultConfig()
	c.MemberlistConfig, c.NodeName, c.LogOutput = list, list.Name, list.LogOutput
	c.OnMemberEvent = func(e serf.MemberEvent) {
		for _, m := range e.Members {
			fmt.Println(e.Type, m.Name)
		}
	}
	s, err := serf.Create(c)
	if err == nil && seed != "" {
		_, err = s.Join([]string{seed}, false)
	}
	return err
}
