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
	"runtime"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/serf/client"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// patience is how long a test waits for an expected result. Only a failing test waits that long.
const patience = 90 * time.Second

// serfCommand builds Serf's command, and ourCommand builds cmd/memberlist, once for all tests.
var (
	serfCommand = sync.OnceValues(func() (string, error) { return build("github.com/hashicorp/serf/cmd/serf") })
	ourCommand  = sync.OnceValues(func() (string, error) { return build("github.com/swimguard/memberlist/cmd/memberlist") })
)

func build(pkg string) (string, error) {
	path := filepath.Join(binaries, filepath.Base(pkg))
	if runtime.GOOS == "windows" {
		path += ".exe"
	}
	out, err := exec.Command("go", "build", "-o", path, pkg).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%w: %s", err, out)
	}
	return path, nil
}

// binaries is the folder for the two commands.
var binaries string

func TestMain(m *testing.M) {
	os.Exit(func() int {
		var err error
		binaries, err = os.MkdirTemp("", "serfagent")
		if err != nil {
			panic(err)
		}
		defer os.RemoveAll(binaries)
		return m.Run()
	}())
}

// agent is a process: Serf's agent, or the agent of cmd/memberlist.
type agent struct {
	*client.RPCClient
	t       *testing.T
	name    string
	address string // where it gossips
	rpc     string
	command string
	process *exec.Cmd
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
	command, err := serfCommand()
	must(t, err)
	a := &agent{
		t: t, name: name, command: command, ended: make(chan struct{}),
		address: net.JoinHostPort("127.0.0.1", strconv.Itoa(testkit.FreePort(t))),
		rpc:     net.JoinHostPort("127.0.0.1", strconv.Itoa(testkit.FreePort(t))),
	}
	config := map[string]any{"node_name": name, "bind": a.address, "rpc_addr": a.rpc, "rpc_auth": rpcKey, "profile": "local", "log_level": "debug"}
	maps.Copy(config, settings)
	data, _ := json.Marshal(config)
	file := filepath.Join(t.TempDir(), "config.json")
	must(t, os.WriteFile(file, data, 0o600))
	a.process = exec.Command(command, "agent", "-config-file", file)
	if ours {
		command, err := ourCommand()
		must(t, err)
		a.process = exec.Command(command, "agent", "-config", file, "-socket", "off")
	}
	a.process.Stdout, a.process.Stderr = t.Output(), t.Output()
	if err := a.process.Start(); err != nil {
		t.Fatal(err)
	}
	go a.wait()
	t.Cleanup(a.kill)
	a.await("its RPC port", func() (any, bool) {
		select {
		case <-a.ended:
			t.Fatalf("agent %s has ended at once: %v", name, a.process.ProcessState)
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

// wait runs until the process ends. kill waits for this goroutine.
func (a *agent) wait() {
	a.process.Wait()
	close(a.ended)
}

// kill ends the process at once, so that it cannot leave.
func (a *agent) kill() {
	a.process.Process.Kill()
	<-a.ended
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
	return exec.CommandContext(ctx, a.command, slices.Concat([]string{verb, "-rpc-addr=" + a.rpc, "-rpc-auth=" + rpcKey}, args)...)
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
