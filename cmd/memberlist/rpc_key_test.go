package main

import (
	"fmt"
	"io"
	"os"
	"runtime"
	"strings"
	"testing"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/agent"
	"github.com/swimguard/memberlist/cmd/memberlist/internal/serfcli"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

func TestSerfRPCNeedsAKeyEvenOnLoopback(t *testing.T) {
	t.Chdir(t.TempDir())
	os.WriteFile("rpc.key", []byte(testKeys[1]), 0o600)
	const line = "agent -print-config -socket off -bind 127.0.0.1:0 -serf-rpc 127.0.0.1:0"
	c := &cluster{t: t}
	c.check(line, exitUsage, "-serf-rpc needs -serf-rpc-key-file", "memberlist keygen", "the agent's user")
	c.check(line+" -serf-rpc-key-file rpc.key", exitOK)
}

// After a restart, an agent without a key file would have only its old key, and could not join.
func TestSerfKeysChangesOnlyKeysThatAreSaved(t *testing.T) {
	if runtime.GOOS == "js" {
		t.Skip("no sockets")
	}
	t.Chdir(t.TempDir())
	os.WriteFile("keys", []byte(testKeys[0]), 0o600)
	const install = "-install=47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU="
	for _, tt := range []struct {
		keyFlag, action string
		refused         bool
	}{
		{"-key=" + testKeys[0], install, true},
		{"-key=" + testKeys[0], "-list", false},
		{"-key-file=keys", install, false},
	} {
		addr := fmt.Sprint("127.0.0.1:", testkit.FreePort(t))
		flags := strings.Fields("-bind 127.0.0.1:0 -socket off -serf-rpc-key k -serf-rpc " + addr + " " + tt.keyFlag)
		o, err := agent.Load(flags, func(string) (string, bool) { return "", false })
		if err != nil {
			t.Fatal(err)
		}
		stop := make(chan os.Signal, 1)
		a, err := agent.Start(o, agent.Process{Out: io.Discard, Err: io.Discard, Stop: stop})
		if err != nil {
			t.Fatal(err)
		}
		var out strings.Builder
		status := serfcli.Run([]string{"keys", "-rpc-addr", addr, "-rpc-auth", "k", tt.action}, &out, &out, nil)
		if (status != exitOK) != tt.refused || strings.Contains(out.String(), "-key-file") != tt.refused {
			t.Errorf("%+v: status %d and %q; want a refusal that names -key-file: %v", tt, status, &out, tt.refused)
		}
		stop <- os.Interrupt
		a.Wait()
	}
}
