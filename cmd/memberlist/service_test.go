//go:build unix

package main

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

func TestSubcommandsReachAProcess(t *testing.T) {
	t.Chdir(t.TempDir())
	os.WriteFile("agent.json", []byte("{}"), 0o600)
	const webhook = "http://127.0.0.1:1/secret-path"
	address := "127.0.0.1:" + strconv.Itoa(testkit.FreePort(t))
	a := launchMember(t, "a1", "-profile=lan", "-config=agent.json", "-key", testKeys[0], "-http", address, "-token-file=token", "-map=on-demand", "-on=trouble="+webhook)
	c := &cluster{t: t}
	c.check("members", exitOK, "1 member:")
	for name, flag := range map[string]string{"a2": "-restart-tolerance=0", "a3": "-restart-tolerance=5s"} {
		launchMember(t, name, "-profile=lan", "-key", testKeys[0], "-join", a.addr, flag).await(patience, "joined", "a1")
		a.await(patience, "joined", name)
	}
	c.check("members", exitNoAgent, "3 agents run here")
	c.check("members -agent nobody", exitNoAgent, "no agent named nobody")
	c.check("members -agent none.sock", exitNoAgent, "does not answer")

	token, _ := os.ReadFile("token")
	token = bytes.TrimSpace(token)
	for line, want := range map[string]int{
		"members -agent URL": exitFailed, "members -agent URL/#token=" + string(token): exitOK,
		"event x -agent URL": exitFailed, "event x -agent URL/#token=" + string(token): exitOK,
	} {
		if status, _, errOut := runCaptured(strings.Fields(strings.Replace(line, "URL", "http://"+address, 1))...); status != want {
			t.Errorf("%s: status %d, want %d: %s", line, status, want, errOut)
		}
	}

	t.Setenv("MEMBERLIST_AGENT", "a1")
	until(patience, func() bool { // a member answers a1 only after it has heard from a1, and idle connections open within seconds
		out, _ := c.exec("info")
		return strings.Contains(out, "3 of 3") && !strings.Contains(out, "no quick detection")
	})
	c.show("info", exitOK, "is 5s on a3")
	c.section("info", `\nmember .*`, `[0-9a-f]{16}`, `agent .*, up \S+`, `[\d.]+( K?B)?`, `(message|event)s?`)
	c.check("debug -for 1s -o a1.tar.gz", exitOK, "wrote a1.tar.gz, ", "\nleft out: keys, tokens, handlers, webhook addresses, payloads\n",
		"agent.json cpu.pprof explanations.json goroutine.pprof heap.pprof history.json info.json map.json members.json metrics.txt probes.json settings.json")
	unpacked, err := exec.Command("tar", "-xzOf", "a1.tar.gz").Output()
	if err != nil || !bytes.Contains(unpacked, []byte("memberlist_members")) {
		t.Errorf("the archive has no metrics: %v", err)
	}
	key, _ := hex.DecodeString(testKeys[0])
	for _, secret := range []string{testKeys[0], base64.StdEncoding.EncodeToString(key), string(token), webhook} {
		if bytes.Contains(unpacked, []byte(secret)) {
			t.Errorf("the archive has %q", secret)
		}
	}

	os.WriteFile("agent.json", []byte(`{"tag": "role=db"}`), 0o600)
	a.signal(syscall.SIGHUP)
	a.await(patience, "updated", "a1")

	for shell, script := range map[string]string{
		"bash": `eval "$(memberlist completion bash)"; COMP_LINE='memberlist rtt '; COMP_POINT=15; _memberlist memberlist; echo ${COMPREPLY[@]}`,
		"zsh":  `compdef() {}; compadd() { echo ${(P)2} }; eval "$(memberlist completion zsh)"; words=(memberlist rtt ''); CURRENT=3; _memberlist`,
		"fish": `memberlist completion fish | source; echo (complete -C 'memberlist rtt ')`,
	} {
		t.Run(shell, func(t *testing.T) {
			t.Setenv("PATH", filepath.Dir(command)+":"+os.Getenv("PATH"))
			if out, err := exec.Command(shell, "-c", script).Output(); errors.Is(err, exec.ErrNotFound) {
				t.Skip(err)
			} else if string(out) != "a1 a2 a3\n" {
				t.Errorf("completes %q: %v", out, err)
			}
		})
	}

	c.check("leave", exitOK, "a1 has left")
	if status, _ := a.exit(); status != exitOK {
		t.Errorf("the agent ended with status %d", status)
	}
}
