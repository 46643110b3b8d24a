package serfagent

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/hashicorp/serf/client"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/test/internal/program"
)

// patience is how long a test waits for an expected result. Only a failing test waits that long.
const patience = 90 * time.Second

func TestMain(m *testing.M) { program.Main(m) }

// agent is a process: Serf's agent, or the agent of cmd/memberlist.
type agent struct {
	*client.RPCClient
	t       *testing.T
	name    string
	address string // where it gossips
	rpc     string
	process *program.Process
	ended   chan struct{} // closed when the process has ended
}

// rpcKey is the key for the RPC port of each agent.
const rpcKey = "sesame"

// startAgent starts an agent of Serf and waits until it takes commands.
func startAgent(t *testing.T, name string, tags map[string]string) *agent {
	t.Helper()
	return startEither(t, false, name, map[string]any{"tags": tags})
}

// startEither starts our agent or Serf's. Both get the same configuration file, with these further settings.
func startEither(t *testing.T, ours bool, name string, settings map[string]any) *agent {
	t.Helper()
	a := &agent{
		t: t, name: name,
		address: net.JoinHostPort("127.0.0.1", strconv.Itoa(testkit.FreePort(t))),
		rpc:     net.JoinHostPort("127.0.0.1", strconv.Itoa(testkit.FreePort(t))),
	}
	config := map[string]any{"node_name": name, "bind": a.address, "rpc_addr": a.rpc, "rpc_auth": rpcKey, "profile": "local", "log_level": "debug"}
	maps.Copy(config, settings)
	data, _ := json.Marshal(config)
	file := filepath.Join(t.TempDir(), "config.json")
	must(t, os.WriteFile(file, data, 0o600))
	cmd := exec.Command(program.Build(program.Serf), "agent", "-config-file", file)
	if ours {
		cmd = exec.Command(program.Agent(), "agent", "-config", file, "-socket", "off")
	}
	cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
	a.run(cmd)
	a.await("its RPC port", func() (any, bool) {
		select {
		case <-a.ended:
			t.Fatalf("agent %s has ended at once: %v", name, cmd.ProcessState)
		default:
		}
		c, err := client.ClientFromConfig(&client.Config{Addr: a.rpc, AuthKey: rpcKey})
		if err != nil {
			return err, false
		}
		a.RPCClient = c
		t.Cleanup(func() { c.Close() })
		return nil, true
	})
	return a
}

// run starts the agent's process.
func (a *agent) run(cmd *exec.Cmd) {
	a.process = program.Start(a.t, cmd)
	a.ended = make(chan struct{})
	go func() {
		a.process.Wait()
		close(a.ended)
	}()
}

// serf runs a subcommand of serf against the agent.
func (a *agent) serf(verb string, args ...string) []byte {
	a.t.Helper()
	out, err := a.serfProcess(verb, args...).CombinedOutput()
	if err != nil {
		a.t.Fatalf("serf %s %q: %v\n%s", verb, args, err, out)
	}
	return out
}

func (a *agent) serfProcess(verb string, args ...string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	a.t.Cleanup(cancel)
	return exec.CommandContext(ctx, program.Build(program.Serf), slices.Concat([]string{verb, "-rpc-addr=" + a.rpc, "-rpc-auth=" + rpcKey}, args)...)
}

// shown is what `serf members` shows of a member.
type shown struct {
	Name, Addr, Status string
	Tags               map[string]string
}

// awaitShown waits until `serf members` shows exactly these.
func (a *agent) awaitShown(want ...shown) {
	a.t.Helper()
	byName := func(x, y shown) int { return cmp.Compare(x.Name, y.Name) }
	slices.SortFunc(want, byName)
	a.await(fmt.Sprintf("serf members to show %+v", want), func() (any, bool) {
		var out struct{ Members []shown }
		text := a.serf("members", "-format=json")
		if err := json.Unmarshal(text, &out); err != nil {
			a.t.Fatalf("serf members: %v\n%s", err, text)
		}
		slices.SortFunc(out.Members, byName)
		return out.Members, slices.EqualFunc(out.Members, want, func(x, y shown) bool {
			return x.Name == y.Name && x.Addr == y.Addr && x.Status == y.Status && maps.Equal(x.Tags, y.Tags)
		})
	})
}

// await calls ask until it returns true.
func (a *agent) await(what string, ask func() (got any, ok bool)) {
	a.t.Helper()
	testkit.Await(a.t, a.name+": "+what, 100*time.Millisecond, patience, ask)
}
