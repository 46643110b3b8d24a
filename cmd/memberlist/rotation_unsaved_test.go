package main

import (
	"testing"
	"time"
)

func TestAgentWithoutAKeyFileRefusesARotation(t *testing.T) {
	withEmptyCluster(t, func(c *cluster) {
		c.startWithoutKeys("a", "-key", testKeys[0])
		c.startWithoutKeys("b", "-key", testKeys[0], "-join=10.0.0.1")
		time.Sleep(time.Minute)
		for _, step := range []string{"install " + testKeys[1], "use " + testKeys[1], "remove " + testKeys[0]} {
			c.check("keys "+step, exitNo, "a restart would undo", "-force")
		}
		c.check("keys", exitOK, "no rotation is under way")
		c.check("keys install -force "+testKeys[1], exitOK, "a restart undoes")
	})
}
