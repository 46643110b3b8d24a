package main

import (
	"strings"
	"testing"
)

// No host has the address 192.0.2.1, so an agent that gets as far as listening fails with status 1.
func TestAgentNeedsAKeyExceptOnLoopback(t *testing.T) {
	const refusal = "-key-file is missing"
	c := &cluster{t: t}
	c.check("agent -socket off -bind 192.0.2.1", exitUsage, refusal, "memberlist keygen > keys", "-plaintext send")
	c.check("agent -socket off -bind 192.0.2.1 -plaintext send", exitFailed, "-bind: listen")
	for _, flags := range []string{"-bind :0", "-bind :0 -plain", "-bind 192.0.2.1 -plaintext refuse", "-bind 127.0.0.1:0 -advertise 192.0.2.1"} {
		c.check("agent -print-config -socket off "+flags, exitUsage, refusal)
	}
	for _, flags := range []string{
		"-bind 127.0.0.1:0", "-bind localhost:0", "-bind [::1]:0", "-bind 127.0.0.1:0 -advertise 127.0.0.2",
		"-bind 192.0.2.1 -plaintext send", "-bind 192.0.2.1 -key " + testKeys[0],
	} {
		c.check("agent -print-config -socket off "+flags, exitOK)
	}
	var out strings.Builder
	args := strings.Fields("-print-config -socket off -bind 192.0.2.1 -rpc-addr 127.0.0.1:0")
	if status := serfAgent(args, streams{out: &out, err: &out}); status != exitOK {
		t.Errorf("serf agent without a key: status %d, want 0:\n%s", status, &out)
	}
}

func TestMissingKeyHidesNoOtherMistake(t *testing.T) {
	c := &cluster{t: t}
	for flags, want := range map[string]string{
		"-log loud":         "-log",
		"-http 7980":        "-http",
		"-on nothing=true":  "-on #1",
		"-seal required":    "-seal required needs",
		"-plaintext accept": "-plaintext accept needs",
		"-print-config -bind 192.0.2.1:7980 -http 192.0.2.1:7980": "both have the port",
	} {
		c.check("agent -socket off -bind 192.0.2.1 "+flags, exitUsage, "agent: ", want)
	}
}
