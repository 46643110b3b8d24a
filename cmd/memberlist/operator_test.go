package main

import (
	"os"
	"strings"
	"testing"
	"time"
)

func TestSubcommandsThatReadWorkOnAProgram(t *testing.T) {
	withGroup(t, func(t *testing.T, c *cluster, _ *fakeGroup) {
		c.check("info", exitOK, "web-1 at", "healthy", "0 (0 is good)")
		c.check("info -json", exitOK, `"problems"`)
		c.check("members", exitOK, "web-1")
		c.check("explain web-1", exitOK, "alive")
		c.check("watch -for 1s", exitOK)
		c.check("debug -for 0 -o "+t.TempDir()+"/debug.tar.gz", exitOK, "members.json", "profiles: that needs an agent")
		for _, line := range []string{"keys", "tags", "watch -log info -for 1s", "leave"} {
			c.check(line, exitFailed, "that needs an agent")
		}
	})
}

func TestFailedMembersAreCountedUntilTheyAreForgotten(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		c.isolate("c2")
		time.Sleep(15 * time.Second)
		c.check("info", exitOK, "5 members", "1 other member: c2")
		c.check("keys", exitOK, "forget what has failed")
		c.check("forget c2", exitOK)
		time.Sleep(2 * time.Second)
		for _, line := range []string{"info", "keys", "keys -agent http://b1"} {
			if out := c.check(line, exitOK); strings.Contains(out, "failed") {
				t.Errorf("%s still mentions a failed member after forget:\n%s", line, out)
			}
		}
	})
}

func TestKeysSaysHowToGiveAFile(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		os.WriteFile("new.key", []byte(testKeys[1]), 0o600)
		c.check("keys install new.key", exitUsage, "keys install - < new.key")
		if out := c.check("keys use secret123", exitUsage, "keys use - < FILE"); strings.Contains(out, "secret123") {
			t.Errorf("the output reveals the key secret123:\n%s", out)
		}
	})
}

func TestJoinShowsOurSpellingOfADiscoveryPrefix(t *testing.T) {
	for seed, want := range map[string]string{
		"dnssrv+_gossip._tcp.example":    `"srv:_gossip._tcp.example"`,
		"dnssrvnoa+_gossip._tcp.example": `"srv:_gossip._tcp.example"`,
		"dns+example:7946":               `write "example:7946"`,
	} {
		if _, _, errOut := runCaptured("agent", "-print-config", "-join", seed); !strings.Contains(errOut, want) {
			t.Errorf("%s: %s", seed, errOut)
		}
	}
	withCluster(t, func(t *testing.T, c *cluster) { c.check("join dnssrv+example", exitFailed, `"srv:example"`) })
}
