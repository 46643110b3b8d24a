//go:build unix

package main

import (
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

// withAgents runs test with an empty cluster. The subcommands ask the agent a.
func withAgents(t *testing.T, test func(t *testing.T, c *cluster)) {
	t.Chdir(t.TempDir())
	t.Setenv("MEMBERLIST_AGENT", "http://a")
	synctest.Test(t, func(t *testing.T) { test(t, newCluster(t, time.Millisecond)) })
}

func TestAdviceToForgetWorksAfter30Hours(t *testing.T) {
	testkit.Long(t)
	for _, mode := range []string{"-plain=false", "-plain"} {
		withAgents(t, func(t *testing.T, c *cluster) {
			c.start("a", mode)
			c.start("b", mode, "-join=10.0.0.1")
			time.Sleep(time.Minute)
			c.Partition([]string{"a"}, []string{"b"})
			c.exec("leave -agent http://b") // a does not hear it
			time.Sleep(30 * time.Hour)
			c.start("c", mode, "-join=10.0.0.1")
			c.Heal()
			time.Sleep(time.Minute)
			c.check("keys", exitOK, "forget what has failed", ": b.")
			c.check("forget b", exitOK)
			if out := c.check("keys", exitOK); strings.Contains(out, "forget") {
				t.Errorf("%s: the advice stays:\n%s", mode, out)
			}
			if out, _ := c.exec("forget typo"); !strings.Contains(out, "no member has the name") {
				t.Errorf(`forget with an unknown name does not say "no member has the name": %s`, out)
			}
		})
	}
}

func TestAdviceForALockedMemberNamesItsFile(t *testing.T) {
	withAgents(t, func(t *testing.T, c *cluster) {
		c.start("a")
		c.start("b", "-join=10.0.0.1", "-lock-keys")
		time.Sleep(5 * time.Second)
		old, next := testKeys[0]+"\n", testKeys[1]+"\n"
		for _, step := range []struct{ command, advice, file string }{
			{"install " + next, ": append it to the key files", old + next},
			{"use " + next, "rotate by file", next + old},
			{"remove " + old, "rotate by file", next},
		} {
			out := c.check("keys "+step.command, exitNo, step.advice, "reload", "-lock-keys")
			if strings.Contains(out, `run "keys`) || strings.Contains(out, "run this again") {
				t.Errorf("advises what b has just refused:\n%s", out)
			}
			for _, name := range []string{"a", "b"} {
				os.WriteFile(name+".keys", []byte(step.file), 0o600)
				c.check("reload -agent http://"+name, exitOK)
			}
		}
		c.check("keys -agent http://b", exitOK, "no rotation is under way")
	})
}

func TestAdviceForAPrivateKeyThatAllCanRead(t *testing.T) {
	withAgents(t, func(t *testing.T, c *cluster) {
		public := c.check("identity private.key", exitOK)
		for mode, want := range map[os.FileMode]bool{0o600: false, 0o644: true} {
			os.Chmod("private.key", mode)
			for _, line := range []string{"identity private.key", "authority -private-key private.key a " + public} {
				if out := c.check(line, exitOK); strings.Contains(out, "chmod 600") != want {
					t.Errorf("%s with mode %o: advises chmod 600 = %v, want %v; the output:\n%s", line, mode, !want, want, out)
				}
			}
		}
	})
}
