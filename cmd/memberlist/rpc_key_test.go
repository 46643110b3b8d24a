package main

import (
	"os"
	"testing"
)

func TestSerfRPCNeedsAKeyEvenOnLoopback(t *testing.T) {
	t.Chdir(t.TempDir())
	os.WriteFile("rpc.key", []byte(testKeys[1]), 0o600)
	const line = "agent -print-config -socket off -bind 127.0.0.1:0 -serf-rpc 127.0.0.1:0"
	c := &cluster{t: t}
	c.check(line, exitUsage, "-serf-rpc needs -serf-rpc-key-file", "memberlist keygen")
	c.check(line+" -serf-rpc-key-file rpc.key", exitOK)
}
