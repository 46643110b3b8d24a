package netns

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

const haproxyPort = "15001"

// haproxy is a real haproxy that passes each stream on to the address that its client has dialled.
type haproxy struct {
	site        *site
	bindOptions string
	source      string   // of its streams
	settings    []string // more lines for the section "listen"

	process *os.Process
	ended   chan struct{} // closed when process has ended
}

func (p *haproxy) start() { p.launch() }

// launch starts a process, and waits until a haproxy listens.
func (p *haproxy) launch(args ...string) {
	t := p.site.net.t
	t.Helper()
	p.site.requires("haproxy")
	file := filepath.Join(t.TempDir(), "haproxy.cfg")
	config := fmt.Sprintf(`global
		maxconn 100
		nbthread 1
	defaults
		mode tcp
		retries 0
		timeout connect 5s
		timeout client 1h
		timeout server 1h
	listen members
		bind :%s %s
		%s
		server dialled 0.0.0.0 source %s
`, haproxyPort, p.bindOptions, strings.Join(p.settings, "\n"), p.source)
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("haproxy", append([]string{"-db", "-f", file}, args...)...)
	var said tail
	cmd.Stderr = &said
	if err := p.site.ns.start(cmd); err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	p.process, p.ended = cmd.Process, ended
	go func() {
		cmd.Wait()
		close(ended)
	}()
	t.Cleanup(func() { cmd.Process.Kill() }) // stop does not know the process after a reload
	late := time.After(failTime)
	for {
		if out, _ := p.site.ns.run("ss -Hltn sport " + haproxyPort); out != "" {
			return
		}
		select {
		case <-time.After(50 * time.Millisecond):
		case <-ended:
			t.Fatalf("haproxy has ended: %s", &said)
		case <-late:
			t.Fatalf("haproxy does not listen: %s", &said)
		}
	}
}

// stop kills the process. The kernel ends its streams with FIN.
func (p *haproxy) stop() {
	p.process.Kill()
	<-p.ended
}

// reload starts a new process, which tells the old one to end after its last stream. The channel is
// closed when the old process has ended.
func (p *haproxy) reload() <-chan struct{} {
	old := p.ended
	p.launch("-sf", strconv.Itoa(p.process.Pid))
	return old
}
