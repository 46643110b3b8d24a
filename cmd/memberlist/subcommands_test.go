package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"image/png"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/agent"
)

const anyDuration = `(\d[\d.]*(ms|s|m))+`

func TestTranscriptsOfAHealthyCluster(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		c.show("rtt", exitOK, "a2    0.20ms")
		c.section("rtt to all", `\S+ ago`)
		c.show("rtt b1 c1", exitOK, "b1 reaches c1 in 2.00ms")
		c.section("rtt", `[\d.]+%.*`)
		c.Cut("b1", "c1")
		c.show("rtt b1 c1", exitNo, "b1 cannot reach c1")
		c.Heal()
		c.section("rtt over a cut link", `[\d.]+%.*`)

		begin := time.Now()
		c.check("rtt c2 -rounds 3 b2", exitOK, "in 2.00ms; 30 of 30")
		if time.Since(begin) > time.Second {
			t.Errorf("rtt took %v", time.Since(begin))
		}

		c.show("event deploy v42", exitOK)
		c.show("query uptime -tag zone=a", exitOK, "2 of 2")
		c.section("event and query", anyDuration)
		c.show("query load -member b1 -timeout 2s", exitNo, "b1 got the query", "-query-response-size-limit")
		c.section("query without an answer", anyDuration)

		c.checkWhole("tags -set role=db -set disk=ssd", exitOK, "disk=ssd,role=db,zone=a")
		c.checkWhole("tags -delete disk", exitOK, "role=db,zone=a")
		c.check("members -agent http://c2 -tag role=db -expect 1", exitOK, "  role=db,zone=a", "1 member:")

		view := regexp.MustCompile(`view +[0-9a-f]{16}`).FindString(c.check("info", exitOK, "the same member list on 5 of 5 other members"))
		c.check("info -agent http://c2", exitOK, view)

		c.start("d1", "-profile=local")
		c.checkWhole("join 10.0.0.7", exitOK, "joined through 1 member; the cluster has 7 members")
		if strings.Contains(c.check("info", exitOK, "configuration differs: ProbeTimeout is 200ms on d1, but 500ms on 6 others"), view) {
			t.Errorf("%q before and after a join", view)
		}
		time.Sleep(5 * time.Second)
		c.checkWhole("leave", exitOK, "a1 has left, and its agent stops")
		time.Sleep(time.Second)
		c.check("members -agent http://c2 -state left", exitOK, "a1 ")
	})
}

func TestTranscriptsOfAFailure(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		c.check("map", exitOK, "P50 in the 10m until ", ` probes a cell
from\to  a       b       c
a        0.20ms  2.03ms  2.03ms
b        2.03ms  0.20ms  2.03ms
c        2.03ms  2.03ms  0.20ms
no fault found; read the probe logs of 6 of 6 living members
`)

		time.AfterFunc(1050*time.Millisecond, func() { c.isolate("c2") })
		c.show("watch c2 -for 2s", exitNo, "DOWN  silent 540ms")
		c.section("watch a member")
		time.AfterFunc(40*time.Second, func() { c.exec("event deploy v43 -agent http://b1") })
		c.show("watch -for 1m", exitOK, "failed    c2")
		c.section("watch", `zone=c  ".*`)

		c.show("members", exitOK)
		c.show("members -state failed -names", exitOK)
		c.section("members", `failed +\S+`)
		c.show("members -tag zone=c -expect 2 -json", exitNo)
		c.section("members as JSON", `,"health":\d`)

		c.show("explain c2", exitOK, "cause: ", "suspected by")
		// make golden keeps the old wording of the ignored lines. To renew them, empty the section first.
		c.section("explain", `\(.* ago\)`, `cause: .*`, `\n  \d.*`)

		c.show("map -by member", exitNo)
		c.section("map with a fault", `\d+ to \d+`)
		c.show("map -show loss -png map.png", exitNo)
		c.section("map as a picture", `\d+ to \d+`)
		file, _ := os.ReadFile("map.png")
		if _, err := png.Decode(bytes.NewReader(file)); err != nil {
			t.Error(err)
		}
		if out := c.check("map -every 2s -for 5s", exitNo); strings.Count(out, `from\to`) != 3 || strings.Contains(out, "\x1b") {
			t.Errorf("a pipe got:\n%s", out)
		}

		c.check("watch c2", exitFailed, `"c2" is listed as failed`)
		c.check("watch a1", exitFailed, "cannot watch itself")

		c.checkWhole("forget b1", exitNo, "memberlist forget: b1 is alive; stop it first, or use -force")
		c.checkWhole("forget c2 -dry-run", exitOK, "c2 would be forgotten")
		c.check("members", exitOK, "1 failed")
		c.checkWhole("forget c2", exitOK, "all members are told that c2 has left")
		time.Sleep(time.Second)
		c.check("watch -agent http://b2 -past -for 1s", exitOK, "left      c2")
		c.check("map", exitOK)
		c.check("force-leave c2 -prune", exitOK)
		time.Sleep(10 * time.Second)
		c.check("members -agent http://b2", exitOK, "5 members: 5 alive")
	})
}

func TestKeysAreRotatedAndSurviveARestart(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		if key := c.check("keygen", exitOK); !regexp.MustCompile(`^[\w+/]{43}=\n$`).MatchString(key) {
			t.Errorf("keygen prints %q, want 32 bytes in base64", key)
		}
		if first := c.check("keygen", exitOK); first == c.check("keygen", exitOK) {
			t.Error("keygen repeats its key")
		}

		os.WriteFile("new.key", []byte(testKeys[1]+"\n"), 0o600)
		c.check("keys use - < new.key", exitNo, "a1 lacks it", `first run "keys install"`)
		c.show("keys", exitOK)
		c.section("keys before a rotation")
		c.show("keys install - < new.key", exitOK)
		c.section("install a key")
		c.show("keys remove 8659c6c6", exitNo)
		c.show("keys use 83eea98a", exitOK)
		c.show("keys remove 8659c6c6", exitOK)
		c.section("finish a rotation")

		c.check("leave -agent http://c2", exitOK)
		c.start("c2", "-join=10.0.0.1")
		time.Sleep(5 * time.Second)
		c.check("keys -json", exitOK, `"keys":[{"id":"83eea98a","installed":6,"primary":6}]`)
		c.isolate("c2")
		c.check("keys", exitNo, "c2: no answer")

		for _, line := range []string{"keys KEY", "keys KEY install", "keys use KEY KEY", "keys use KEY0"} {
			if out := c.check(strings.ReplaceAll(line, "KEY", testKeys[1]), exitUsage); strings.Contains(out, testKeys[1]) {
				t.Errorf("an error shows the key: %s", out)
			}
		}
	})
}

func TestAgentsMoveFromPlaintextToEncryption(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("MEMBERLIST_AGENT", "http://a")
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, time.Millisecond)
		restart := func(name, plaintext string) {
			if c.listeners[name] != nil {
				c.check("leave -agent http://"+name, exitOK)
			}
			if flags := []string{"-join=10.0.0.1,10.0.0.2", "-plaintext=" + plaintext}; plaintext == "" {
				c.startWithoutKeys(name, flags[0])
			} else {
				c.start(name, flags...)
			}
			time.Sleep(time.Minute)
			c.check("members -expect "+fmt.Sprint(len(c.listeners)), exitOK)
		}
		restart("a", "")
		restart("b", "")
		c.check("keys", exitFailed, "with -key-file and -plaintext send")
		restart("a", "send")
		c.check("info", exitOK, "/s, not encrypted", "a stranger can join")
		c.check("keys", exitNo, "b: no answer", "plaintext: Before -plaintext accept, restart b with")
		restart("b", "send")
		c.check("keys", exitOK, "8659c6c6  2 of 2     0 of 2", "All members have the key. Restart a, b with -plaintext accept.")
		c.check("keys install "+testKeys[1], exitFailed, "only with -plaintext refuse")
		restart("a", "accept")
		c.check("info", exitOK, "/s, encrypted", "a stranger can join")
		c.check("keys", exitOK, "8659c6c6  2 of 2     1 of 2", "Restart b with -plaintext accept.")
		restart("b", "accept")
		c.check("keys", exitOK, "All members are ready for -plaintext refuse.")
		restart("a", "refuse")
		c.check("keys", exitNo, "b: this member accepts or sends plaintext") // b refuses key requests, because a non-member could send them
		restart("b", "refuse")
		c.check("keys", exitOK, "8659c6c6  2 of 2     2 of 2")
	})
}

// An agent that has missed a rotation must not advise from its own keys alone.
func TestKeysAdvisesNoStepWithoutTheOthers(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		c.isolate("c1")
		time.Sleep(time.Minute)
		c.check("keys", exitOK, "first start or forget what has failed, because it would return with its old keys: c1.")
		c.check("keys -agent http://c1", exitOK, "change no key yet: this agent has no other member")

		c.check("leave -agent http://c2", exitOK)
		os.WriteFile("c2.keys", []byte(testKeys[1]), 0o600)
		c.start("c2", "-join=10.0.0.1")
		time.Sleep(5 * time.Second)
		c.check("keys -agent http://c2", exitOK, "change no key yet: this agent has no other member")
	})
}

func TestKeysNamesAMemberThatReboots(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		c.check("leave -agent http://c2", exitOK)
		time.Sleep(5 * time.Minute)
		for _, line := range []string{"keys", "keys install " + testKeys[1], "keys use 83eea98a", "keys remove 8659c6c6"} {
			c.check(line, exitOK, "left: c2.")
		}
		c.check("forget -prune c2", exitOK)
		time.Sleep(time.Minute)
		if out := c.check("keys", exitOK); strings.Contains(out, "c2") {
			t.Errorf("a pruned member is still named:\n%s", out)
		}
	})
}

func TestKeysNamesTheNextStep(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		restart := func(name string, keys ...string) {
			c.check("leave -agent http://"+name, exitOK)
			os.WriteFile(name+".keys", []byte(strings.Join(keys, "\n")), 0o600)
			c.start(name, "-join=10.0.0.1")
			time.Sleep(5 * time.Second)
		}
		restart("c2", testKeys...)
		c.check("keys", exitOK, "83eea98a  1 of 6     0 of 6   ?", "other members have 83eea98a")
		c.check("keys -agent http://c2", exitOK, "if 8659c6c6 is the new key, remove 83eea98a", "if 83eea98a is the new key, install 83eea98a on a1, a2, b1, b2, c1")
		c.check("keys install 83eea98a", exitOK, "next: use 83eea98a on a1, a2, b1, b2, c1 and 1 more")
		restart("c2", testKeys[1], testKeys[0])
		c.check("keys", exitOK, "next: use 83eea98a on a1, a2, b1, b2, c1:")

		c.isolate("c1")
		c.check("keys", exitNo, "change no key yet: no answer from c1. Such a member may be")
		time.Sleep(time.Minute)
		c.check("keys", exitOK, "first start or forget what has failed, because it would return with its old keys: c1.")
		c.check("forget c1", exitOK)
		time.Sleep(5 * time.Second)
		if out := c.check("keys", exitOK, "5 of 5"); strings.Contains(out, "c1") {
			t.Errorf("a forgotten member still holds up the rotation:\n%s", out)
		}

		os.WriteFile("both.keys", []byte(strings.Join(testKeys, "\n")), 0o600)
		c.start("p1", "-plain", "-key-file=both.keys", "-seal=preferred")
		c.start("p2", "-plain")
		c.check("join 10.0.0.7 -agent http://p2", exitOK)
		c.check("keys -agent http://p1", exitOK, "83eea98a  1 of 2     0 of 2   p2", "install 83eea98a on p2: append it to the key files.",
			"seal: preferred here. Before -seal required, set -seal preferred on p2.")
		c.check("keys use 83eea98a -agent http://p1", exitFailed, "only lists keys")
	})
}

func TestSubcommandsOnTheirEdges(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		c.start("plain", "-plain", "-map=off")
		c.check("event x -agent http://plain", exitFailed, "without -plain")
		c.check("map -agent http://plain", exitFailed, "-map on-demand")
		c.check("explain plain -agent http://plain", exitOK, "alive since")
		c.check("debug -for 0 -agent http://plain", exitOK, "missing: map.json")
		c.check("rtt -agent http://plain", exitNo, "no other member")
		c.check("join 10.0.0.1 -agent http://plain", exitFailed, "without -plain")
		for _, line := range []string{"members", "watch", "query x", "debug", "explain a1"} {
			c.check(line+" -agent http://silent", exitNoAgent, "-timeout has passed")
		}
		for _, line := range []string{"rtt", "explain", "watch", "forget"} {
			c.check(line+" nobody", exitFailed, "nobody")
		}
		for _, line := range []string{
			"explain", "rtt a b c", "rtt a2 -rounds 0", "members -state dead", "members -timeout 0", "map -since 25h", "map -every 1ms",
			"watch -phi 3", "watch a2 -past", "watch a2 -every 1ms", "query _serf_ping", "query x -timeout 1h", "forget a1", "join file:a1.keys",
			"event x " + strings.Repeat("x", 600), "tags -set x=" + strings.Repeat("x", 600), "debug -for 61s", "completion csh",
		} {
			c.check(line, exitUsage, "See: memberlist help")
		}
		c.check("map -open a", exitOK, "a2")
		c.check("map -open moon", exitUsage, `no group "moon"; it has a, b`)
		c.start("stranger", "-key-file=", "-key="+testKeys[1])
		c.check("join 10.0.0.1 -agent http://stranger", exitFailed, "join: failed to join 10.0.0.1", "the same keys in -key-file")
		c.check("query x -tag zone=moon", exitNo, "no member has")
		c.check("members -sort rtt -names", exitOK, "c2\na2\na1\n")
		c.check("event -json -- x -1", exitOK, `{"text":`)
		c.check("watch -past -log debug -for 1m", exitOK, `x  "-1"`, "log       DEBUG")

		c.checkWhole("completion -- ma", exitOK, "map")
		c.checkWhole("completion -- map -show p9", exitOK, "p90", "p99")
		c.checkWhole("completion -- explain b", exitOK, "b1", "b2")
		c.check("completion -- rtt -agent http://plain p", exitOK, "plain")

		const hostile = "e\x1b[2J$(x)"
		c.start(hostile, "-tag=zone="+hostile, "-join=10.0.0.1", "-profile=local", "-key-file=a1.keys")
		time.Sleep(time.Minute)
		for _, line := range []string{
			"members", "members -names", "map", "map -by member", "rtt " + hostile, "explain " + hostile, "watch -for 1s " + hostile,
			"watch -past -for 1s", "query uptime", "info", "tags -set x=" + hostile, "forget -force -dry-run " + hostile,
		} {
			if out := c.check(line, exitOK, `e\x1b[2J`); strings.Contains(out, "\x1b") {
				t.Errorf("%q lets a member steer the terminal: %q", line, out)
			}
			for object := range strings.Lines(c.check(strings.TrimSuffix(line, " -names")+" -json", exitOK, `1b[2J`)) {
				if !json.Valid([]byte(object)) {
					t.Errorf("%q with -json prints %q", line, object)
				}
			}
		}
		if out := c.check("completion -- explain \"", exitOK); out != "" {
			t.Errorf("the shell is offered %q", out)
		}

		c.start("-force", "-join=10.0.0.1")
		time.Sleep(time.Second)
		c.check("members -names", exitOK, `"-force"`) // quoted, so that completion skips the name and $(...) gives no flag

		time.AfterFunc(time.Second, func() { c.exec("leave") })
		c.check("watch -log info", exitNoAgent, "the connection has ended")
	})
}

func TestTranscriptOfTheConfiguration(t *testing.T) {
	t.Chdir(t.TempDir())
	c := &cluster{t: t}
	const file = `{"node_name": "a1", "tags": {"zone": "a"}, "log": "info", "join": ["old.example"]}`
	os.WriteFile("agent.json", []byte(file), 0o600)
	os.WriteFile("typo.json", []byte(`{"retry_jion": []}`), 0o600)
	t.Setenv("MEMBERLIST_JOIN", "members.example")
	t.Setenv("MEMBERLIST_KEY", testKeys[0])
	const line = "agent -config agent.json -tag rack=1 -print-config"
	out := regexp.MustCompile(`.*default\n|warning: .*\n`).ReplaceAllString(c.check(line, exitOK, "(hidden)"), "") // warnings depend on the host
	fmt.Fprintf(&c.transcript, "$ cat agent.json\n%s\n$ export MEMBERLIST_JOIN=members.example MEMBERLIST_KEY=$(cat key)\n$ memberlist %s | grep -v default\n%s", file, line, out)
	c.section("configuration")
	c.check("agent -config typo.json", exitUsage, `"retry_join"`)

	c.show("help", exitOK)
	c.show("version", exitOK)
	c.section("help", `memberlist .*\(go.*`)
}

func TestResultOfAQueryNamesSilentMembers(t *testing.T) {
	var out strings.Builder
	c := client{streams: streams{out: &out}}
	c.printResult(agent.Line{Missing: []string{"a", "b"}, Acked: []string{"b"}})
	if !strings.Contains(out.String(), "missing: a\nb got the query") {
		t.Errorf("output = %q, want a as missing, and b as having got the query", &out)
	}
}
