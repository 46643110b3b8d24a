package main

import (
	"context"
	"encoding/base32"
	"encoding/base64"
	"encoding/hex"
	"flag"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/promise"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// drawSecrets returns a token as an agent makes it, and keys in hexadecimal and base64.
func drawSecrets(r *promise.Run) []string {
	random := func(size int) []byte {
		b := make([]byte, size)
		for i := range b {
			b[i] = byte(r.Rand.Uint32())
		}
		return b
	}
	return []string{
		base32.StdEncoding.EncodeToString(random(20))[:26],
		hex.EncodeToString(random(promise.OneOf(r, 16, 24, 32))),
		base64.StdEncoding.EncodeToString(random(32)),
		promise.OneOf(r, base64.StdEncoding, base64.URLEncoding).EncodeToString(random(promise.OneOf(r, 16, 24))),
	}
}

// checkHidden runs a command line with secret in place of SECRET. It fails if ten characters of the
// secret are printed, or are in the name of a file.
func (c *cluster) checkHidden(line, secret string) (status int) {
	c.t.Helper()
	out, status := c.exec(strings.ReplaceAll(line, "SECRET", secret))
	files, _ := os.ReadDir(".")
	for i := range len(secret) - 10 {
		part := strings.ToLower(secret[i : i+10])
		if j := slices.IndexFunc(files, func(f os.DirEntry) bool { return strings.Contains(strings.ToLower(f.Name()), part) }); j >= 0 {
			c.t.Errorf("memberlist %s makes the file %s", line, files[j].Name())
			os.Remove(files[j].Name())
			break
		}
		if strings.Contains(strings.ToLower(out), part) {
			c.t.Errorf("memberlist %s prints the secret %s:\n%.500s", line, secret, out[max(0, strings.Index(strings.ToLower(out), part)-200):])
			break
		}
	}
	return status
}

// checkWithSecrets calls test with random secrets, in an empty folder and without DNS.
func checkWithSecrets(t *testing.T, seeds uint64, test func(c *cluster, secret string)) {
	withoutDNS(t)
	t.Setenv("MEMBERLIST_AGENT", "http://a")
	t.Setenv("XDG_RUNTIME_DIR", t.TempDir())
	promise.Check(t, seeds, func(r *promise.Run) {
		r.Chdir(r.TempDir())
		c := newCluster(r.T, time.Millisecond)
		c.start("a")
		for _, secret := range drawSecrets(r) {
			test(c, secret)
		}
	})
}

func TestAgentShowsNoMisplacedSecret(t *testing.T) {
	// The values of these flags are names or tags, which all members see, and any text is a valid one.
	public := []string{"name", "node", "label", "meta", "role", "group"}
	const line = "agent -socket off -bind 127.0.0.1:0 -http 127.0.0.1:0 -token-file token "
	fs, _ := agentSubcommand.flags(new(client))
	checkWithSecrets(t, testkit.Sample[uint64](t, 20, 1), func(c *cluster, secret string) {
		check := func(flags string) {
			if c.checkHidden(line+"-print-config "+flags, secret) != exitOK {
				c.checkHidden(line+flags, secret) // only a real start makes files
			}
		}
		fs.VisitAll(func(f *flag.Flag) {
			if !slices.Contains(public, f.Name) {
				check("-" + f.Name + "=SECRET")
			}
		})
		for _, flags := range []string{"SECRET", "-SECRET", "-bind 127.0.0.1:SECRET", "-join 10.0.0.1,SECRET", "-join file:SECRET"} {
			check(flags)
		}
		if !strings.ContainsAny(secret, "-_") {
			check("-keySECRET")
		}
		for _, form := range []string{`{"%s": 1}`, `{"seal": "%s"}`, `{"key_file": "%s"}`, `{"snapshot_path": "%s"}`} {
			os.WriteFile("a.json", fmt.Appendf(nil, form, secret), 0o600)
			check("-config a.json")
		}
	})
}

func TestSubcommandsShowNoMisplacedSecret(t *testing.T) {
	// What a subcommand needs to do its work, and to end.
	needs := map[string]string{
		"watch": "-for 1s", "debug": "-for 0s", "explain": "a", "event": "e", "query": "q",
		"join": "10.0.0.1", "forget": "b", "identity": "authority.pem", "completion": "bash",
		"authority": "-private-key authority.pem a " + testKeys[0],
	}
	lines := []string{
		"SECRET", "-SECRET", "keys use SECRET", "keys SECRET install", "view owner SECRET", "rtt a SECRET",
		"event e SECRET", "query q SECRET",
		"authority -private-key authority.pem SECRET " + testKeys[0], "authority -private-key authority.pem a SECRET",
		"members -agent a:7980/#token=SECRET", "members -agent http://SECRET@b", "members -agent http://b/#SECRET",
	}
	for _, v := range subcommands() {
		if v.name == "agent" {
			continue
		}
		line := v.name + " " + needs[v.name]
		if v.least == 1 {
			lines = append(lines, v.name+" SECRET")
		}
		lines = append(lines, line+" SECRET", line+" -SECRET")
		fs, _ := v.flags(new(client))
		fs.VisitAll(func(f *flag.Flag) {
			runsTheDemo := v.name == "demo" && (f.Name == "http" || f.Name == "child")
			if !runsTheDemo {
				lines = append(lines, line+" -"+f.Name+"=SECRET")
			}
		})
	}
	checkWithSecrets(t, testkit.Sample[uint64](t, 20, 1), func(c *cluster, secret string) {
		c.check("identity authority.pem", exitOK)
		for _, line := range lines {
			c.checkHidden(line, secret)
		}
	})
}

// A program may choose a token that no rule can recognise.
func TestURLOfTheAgentIsPrintedWithoutUserAndFragment(t *testing.T) {
	withEmptyCluster(t, func(c *cluster) {
		c.start("a")
		for _, url := range []string{"http://SECRET@b/", "http://me:SECRET@b/", "http://b/#token=SECRET", "http://b/#SECRET"} {
			c.check("members -agent "+strings.ReplaceAll(url, "SECRET", "open-sesame"), exitNoAgent, "the agent at http://b/ does not answer")
		}
		c.checkHidden("members -agent http://SECRET@b:port/", "open-sesame-open-sesame")
		c.checkHidden("members -agent b:7980/#token=SECRET", "open-sesame-open-sesame")
		c.check("members -agent http://me@a/#members", exitOK, "alive")
	})
}

func TestLongNamesStayReadable(t *testing.T) {
	words := strings.Fields("enable name conflict resolution production frankfurt cluster authority web node east 01 7946")
	withoutDNS(t)
	promise.Check(t, 1, func(r *promise.Run) {
		r.Chdir(r.TempDir())
		c := &cluster{t: r.T}
		for range 100 {
			parts := promise.SomeOf(r, 3+r.Rand.IntN(5), words)
			separator := promise.OneOf(r, "", "-", "_", "/")
			style := promise.OneOf(r, strings.ToLower, strings.ToUpper, func(word string) string { return strings.ToUpper(word[:1]) + word[1:] })
			for i := range parts {
				parts[i] = style(parts[i])
			}
			name := strings.Join(parts, separator)
			if separator == "" && name == strings.ToUpper(name) {
				continue // that is what a token looks like
			}
			const line = "agent -print-config -socket off -bind 127.0.0.1:0 "
			c.check(line+"-key-file "+name, exitUsage, name)
			c.check(line+"-"+name+"=1", exitUsage, name)
			c.check(line+"-tag "+name, exitUsage, name)
			c.check(line+"-token-file "+name+" -tag "+name+"=", exitOK, name)
		}
	})
}

// Containers have names and folders that look like keys.
func TestErrorsKeepPathsAndMembersReadable(t *testing.T) {
	const id = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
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
