package main

import (
	"context"
	"flag"
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
)

// misplaced has a key in each of its forms, and a token as an agent makes it.
var misplaced = []string{
	"5d41402abc4b2a76b9719d911017c592",
	"e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855",
	"XUFAKrxLKna5cZ2REBfFkg==",
	"47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU=",
	"QJ5WZK3MNX7RT2VBHC4YDL6PGA",
}

// checkHidden fails if a command line fails, and prints the beginning or the end of secret.
func (c *cluster) checkHidden(line, secret string) {
	c.t.Helper()
	out, status := c.exec(line)
	text := strings.ToLower(out)
	lower := strings.ToLower(strings.TrimRight(secret, "="))
	if status != exitOK && (strings.Contains(text, lower[:10]) || strings.Contains(text, lower[len(lower)-10:])) {
		c.t.Errorf("memberlist %s prints the secret:\n%s", line, out)
	}
}

func TestErrorsOfTheAgentShowNoMisplacedSecret(t *testing.T) {
	t.Chdir(t.TempDir())
	withoutDNS(t)
	c := &cluster{t: t}
	fs, _ := agentSubcommand.flags(new(client))
	const line = "agent -print-config -socket off -bind 127.0.0.1:0 "
	for _, secret := range misplaced {
		fs.VisitAll(func(f *flag.Flag) { c.checkHidden(line+"-"+f.Name+"="+secret, secret) })
		for _, form := range []string{"%s", "-%s", "-key%s", "-bind 127.0.0.1:%s"} {
			c.checkHidden(line+fmt.Sprintf(form, secret), secret)
		}
		for _, form := range []string{`{"%s": 1}`, `{"seal": "%s"}`, `{"key_file": "%s"}`} {
			os.WriteFile("a.json", fmt.Appendf(nil, form, secret), 0o600)
			c.checkHidden(line+"-config a.json", secret)
		}
	}
}

func TestErrorsOfSubcommandsShowNoMisplacedSecret(t *testing.T) {
	withEmptyCluster(t, func(c *cluster) {
		c.start("a")
		for _, secret := range misplaced {
			for _, form := range []string{
				"%s", "-%s", "help %s", "version %s", "members %s", "members -%s", "members -agent %s", "members -timeout %s",
				"members -state %s", "members -tag %s", "explain %s", "rtt %s", "watch %s", "forget %s", "map -open %s", "map -by %s",
				"keys %s", "keys %s install", "tags -set %s", "query x -tag %s", "completion %s", "authority -private-key k a %s",
				"authority -private-key %s a " + testKeys[0], "simulate %s", "advise -for %s", "view %s",
			} {
				c.checkHidden(fmt.Sprintf(form, secret), secret)
			}
		}
	})
}

// Containers have names and folders that look like keys.
func TestErrorsKeepPathsAndMembersReadable(t *testing.T) {
	id := misplaced[1]
	withEmptyCluster(t, func(c *cluster) {
		c.start("a")
		c.start(id, "-join=10.0.0.1")
		c.check("query uptime -agent http://"+id, exitOK, "2 of 2")
		c.check("forget "+id, exitNo, id+" is alive")
		c.check("explain productionwebserverfrankfurt01", exitFailed, "productionwebserverfrankfurt01")
		c.check("agent -print-config -config 東京データセンター一号機", exitUsage, "東京データセンター一号機")
		for _, path := range []string{"containers/" + id + "/a.json", "./" + id, id + ".json"} {
			c.check("agent -print-config -config "+path, exitUsage, path)
		}
	})
}

// withoutDNS makes all DNS queries fail, until the test ends.
func withoutDNS(t *testing.T) {
	before := net.DefaultResolver
	t.Cleanup(func() { net.DefaultResolver = before })
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return nil, syscall.ENETUNREACH
	}}
}
