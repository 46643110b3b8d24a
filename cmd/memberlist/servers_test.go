package main

import (
	"flag"
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

var servers = flag.Bool("servers", false, "run 200 agents in eight racks, and print the transcript")

func TestTwoHundredServers(t *testing.T) {
	if !*servers {
		t.Skip("takes a minute; run it with -servers")
	}
	t.Chdir(t.TempDir())
	t.Setenv("MEMBERLIST_AGENT", "http://a1-01")
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 500*time.Microsecond)
		var all []string
		for i := range 200 {
			name := fmt.Sprintf("%c%d-%02d", 'a'+i/100, 1+i%100/25, 1+i%25)
			c.start(name, "-tag=zone="+name[:1], "-tag=rack=r"+name[1:2], "-join=10.0.0.1")
			for _, other := range all {
				if other[:2] == name[:2] {
					c.link(name, other, 50*time.Microsecond)
				} else if other[0] == name[0] {
					c.link(name, other, 150*time.Microsecond)
				}
			}
			all = append(all, name)
		}
		time.Sleep(2 * time.Minute)
		c.check("members -expect 200", exitOK)
		c.check("map", exitOK)
		c.check("rtt a3-07 b2-19", exitOK)
		c.Partition(all[:175], all[175:])
		time.Sleep(40 * time.Second)
		c.show("map", exitNo, "b/r4 ")
		fmt.Print(&c.transcript)
	})
}
