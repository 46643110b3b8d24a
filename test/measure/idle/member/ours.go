//go:build !incumbent

package main

import (
	"fmt"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/serf"
)

func setNoBroadcasts(c *memberlist.Config) { c.NoBroadcasts = true }

func startSerf(list *memberlist.Config, seed string) error {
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
