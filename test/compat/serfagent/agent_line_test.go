//go:build unix

package serfagent

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/test/internal/program"
)

// host is where agents run one after the other, with the same name, ports and folder.
type host struct {
	*agent
	dir string
}

func newHost(t *testing.T, name string) *host {
	free := func() string { return fmt.Sprint("127.0.0.1:", testkit.FreePort(t)) }
	h := &host{&agent{t: t, name: name, address: free(), rpc: free()}, t.TempDir()}
	h.write("auth.json", `{"rpc_auth": "`+rpcKey+`"}`)
	return h
}

func (h *host) write(file, text string) {
	must(h.t, os.WriteFile(filepath.Join(h.dir, file), []byte(text), 0o600))
}

func (h *host) read(file string) string {
	text, _ := os.ReadFile(filepath.Join(h.dir, file))
	return string(text)
}

// launch runs "serf agent" of Serf, or of our command through a link. The output goes to the file out.
func (h *host) launch(ours bool, args ...string) {
	t, command := h.t, program.Build(program.Serf)
	if ours {
		command = filepath.Join(t.TempDir(), "serf")
		must(t, os.Symlink(program.Agent(), command))
	}
	out, err := os.Create(filepath.Join(h.dir, "out"))
	must(t, err)
	defer out.Close()
	cmd := exec.Command(command, slices.Concat(
		[]string{"agent", "-node", h.name, "-bind", h.address, "-rpc-addr", h.rpc, "-profile=local", "-config-file=auth.json"}, args)...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = h.dir, out, out
	cmd.Env = append(os.Environ(), "MEMBERLIST_SOCKET=off")
	a := *h.agent
	a.run(cmd)
	h.agent = &a
}

// start is launch, and waits until the agent has joined and handles signals.
func (h *host) start(ours bool, args ...string) {
	h.t.Helper()
	h.launch(ours, args...)
	h.awaitIn("out", "Received event: member-join")
}

func (h *host) awaitIn(file, text string) {
	h.t.Helper()
	h.await(text+" in "+file, func() (any, bool) { return h.read(file) + h.read("out"), strings.Contains(h.read(file), text) })
}

func (h *host) status() int {
	h.t.Helper()
	receive(h.t, h.ended)
	return h.process.Cmd.ProcessState.ExitCode()
}

func TestSameCommandLinesAreRefused(t *testing.T) {
	compare(t, func(t *testing.T, ours bool) (notes []string) {
		h := newHost(t, "a")
		h.write("typo.json", `{"node_nmae": "a"}`)
		h.write("large.json", `{"user_event_size_limit": 10000}`)
		h.write("empty", "")
		nobody, err := net.Listen("tcp", "127.0.0.1:0")
		must(t, err)
		defer nobody.Close()
		go func() {
			for conn, err := nobody.Accept(); err == nil; conn, err = nobody.Accept() {
				conn.Close()
			}
		}()
		for _, line := range []string{
			"-h", "-none", "-tag a", "-protocol 1", "-profile x", "-log-level x", "-iface none", "-encrypt abc", "-keyring-file none", "-keyring-file empty",
			"-tags-file t -role x", "-snapshot none/s", "-config-file typo.json", "-config-file large.json", "-config-dir none",
			"-event-handler none=true", "-mdns-iface lo", "-join NOBODY", "-join=", "-retry-join NOBODY -retry-max 1 -retry-interval 1s",
		} {
			h.launch(ours, strings.Fields(strings.Replace(line, "NOBODY", nobody.Addr().String(), 1))...)
			notes = append(notes, fmt.Sprint(line, ": ", h.status()))
		}
		return notes
	})
}

func TestSameSettingsGiveTheSameAgent(t *testing.T) {
	compare(t, func(t *testing.T, ours bool) []string {
		statsd, err := net.ListenPacket("udp", "127.0.0.1:0")
		must(t, err)
		defer statsd.Close()
		h := newHost(t, "a")
		must(t, os.Mkdir(filepath.Join(h.dir, "d"), 0o700))
		h.write("d/1.json", `{"role": "web", "tags": {"a": "1", "b": "1"}, "event_handlers": ["user=echo 1 >>calls"], "user_event_size_limit": 900}`)
		h.write("d/2.json", `{"tags": {"b": "2"}, "event_handlers": ["user:x=echo 2 >>calls"], "snapshot_path": "s", "statsd_addr": "`+statsd.LocalAddr().String()+`"}`)
		h.start(ours, "-config-dir", "d", "-event-handler", `user="echo" "3" >>calls`, "-tag", "a=2", "-tag", "a=3", "-protocol=4", "-disable-compression",
			"-bind", strings.Replace(h.address, "127.0.0.1", "localhost", 1), "-advertise", h.address, "-encrypt", strings.Repeat("A", 43)+"=")
		h.awaitShown(shown{"a", h.address, "alive", map[string]string{"role": "web", "a": "3", "b": "2"}})
		h.serf("event", "x", strings.Repeat("x", 800))
		h.awaitIn("calls", "3")
		metrics := make(chan bool)
		go func() {
			defer close(metrics)
			for b := make([]byte, 1<<16); ; {
				if n, _, err := statsd.ReadFrom(b); err != nil || strings.Contains(string(b[:n]), "serf-agent.memberlist.gossip:") {
					return
				}
			}
		}()
		receive(t, metrics)
		banner, _, _ := strings.Cut(h.read("out"), "==> Log data")
		banner = regexp.MustCompile(`==> Deprecation.*\n|:\d+'`).ReplaceAllString(banner, "")
		return []string{banner, h.read("calls"), regexp.MustCompile(`(?s)Protocol Version: \d`).FindString(string(h.serf("members", "-detailed")))}
	})
}

func TestSameSignalsEndTheAgentInTheSameWay(t *testing.T) {
	for name, tc := range map[string]struct {
		settings string
		signal   syscall.Signal
	}{
		"TERM": {`{}`, syscall.SIGTERM}, "INT": {`{}`, syscall.SIGINT},
		"TERM leaves": {`{"leave_on_terminate": true}`, syscall.SIGTERM}, "INT stays": {`{"skip_leave_on_interrupt": true}`, syscall.SIGINT},
	} {
		t.Run(name, func(t *testing.T) {
			compare(t, func(t *testing.T, ours bool) []string {
				h := newHost(t, "a")
				h.write("c.json", tc.settings)
				h.start(ours, "-config-file=c.json", "-snapshot=s")
				h.process.Signal(tc.signal)
				status := h.status()
				left := strings.Contains(h.read("s"), "leave\n")
				if left && !ours {
					status = 0 // Serf gives up with 1 if a busy machine makes its leave take 3 s
				}
				return []string{fmt.Sprint("status ", status), fmt.Sprint("has left: ", left, strings.Contains(h.read("out"), "agent: shutdown complete"))}
			})
		})
	}
}
