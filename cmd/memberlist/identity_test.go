package main

import (
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestAgentsMoveToRequiredCertificates(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("MEMBERLIST_AGENT", "http://a")
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, time.Millisecond)
		printed := func(line string) string { return strings.TrimSpace(c.check(line, exitOK)) }
		authority := printed("identity authority.key")
		start := func(name string, flags ...string) {
			certificate := printed("authority -private-key authority.key " + name + " " + printed("identity "+name+".identity"))
			c.start(name, append(flags, "-join=10.0.0.1", "-identity", name+".identity", "-certificate", certificate, "-authority", authority)...)
			time.Sleep(5 * time.Second)
		}
		start("a")
		c.start("b", "-join=10.0.0.1")
		time.Sleep(5 * time.Second)
		c.check("keys", exitOK, "identity: Before -require-identity, restart b with -identity and -certificate.")
		c.check("leave -agent http://b", exitOK)
		next := printed("identity next.key")
		start("b", "-require-identity", "-authority", next)
		c.check("keys -agent http://b", exitOK, authority[:8]+" has certified a, b.", next[:8]+" has certified no running member.")
		c.check("keys", exitOK, "identity: All members are ready for -require-identity.")
		c.check("keys -agent http://b", exitOK, "identity: This agent refuses members without -identity and -certificate.")

		c.start("stranger", "-identity=stranger.identity")
		c.check("join 10.0.0.2 -agent http://stranger", exitFailed, "b refuses stranger", "(no identity)")

		c.check("authority -private-key mistyped.key a "+authority, exitFailed, syscall.ENOENT.Error())
		c.check("authority -private-key a.keys a "+authority, exitFailed, "holds no Ed25519 private key")
		c.check("authority -private-key authority.key a a.identity", exitUsage, "64 hexadecimal digits")
		c.check("authority -private-key authority.key -for 0s a "+authority, exitUsage, "must be at least 1s")
		inDays := printed("authority -private-key authority.key -for 90d a " + authority)
		if inHours := printed("authority -private-key authority.key -for 2160h a " + authority); inDays[:6] != inHours[:6] {
			t.Errorf("90 days end at %s, and 2160 hours at %s", inDays[:8], inHours[:8])
		}
		c.check("authority -private-key authority.key -for 1y a "+authority, exitUsage, "or 90d")
		c.check("authority a", exitUsage)
		c.check("identity", exitUsage)
		if _, err := os.Stat("mistyped.key"); err == nil {
			t.Error("a second authority was made")
		}
		forB := printed("authority -private-key authority.key b " + printed("identity a.identity"))
		for flags, want := range map[string]string{
			"-require-identity":                                                      "need -identity",
			"-identity=":                                                             "is empty",
			"-identity a.identity -authority=":                                       "is empty",
			"-identity a.identity -certificate a.cert":                               "not a file",
			"-identity a.identity -authority authority.key":                          "64 hexadecimal digits",
			"-identity a.identity -require-identity -authority " + authority:         "needs -certificate",
			"-identity a.identity -certificate " + forB + " -authority " + authority: `not for the name "a"`,
		} {
			c.check("agent -print-config -name a "+flags, exitUsage, want)
		}
		c.check("agent -print-config -bind 127.0.0.1:0 -identity new.identity", exitOK)
		c.check("agent -print-config -identity new.identity -certificate "+forB, exitUsage, "new.identity is missing, and -certificate fits no other key")
		if _, err := os.Stat("new.identity"); err == nil {
			t.Error("an agent that has not started has made a key")
		}
	})
}
