package netns

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

const (
	dayHosts = 8         // seven with agents, and the DNS server
	dayDisk  = 256 << 10 // bytes in the directory of an agent; four pages of the largest size

	// dayStuck is the limit for what takes milliseconds: a program starts, ends or answers.
	dayStuck = time.Minute
)

// daySite is seven servers with agents, and a DNS server. The first two servers are the seeds. The
// last one gets its streams through haproxy.
type daySite struct {
	t       *testing.T
	dir     string
	record  *dayRecord
	servers []*dayServer
	moves   int // how many addresses were given out after the first ones

	dnsHost    *dayServer
	dns, proxy *dayProcess // dns is nil while that server is down
}

// dayServer is a host and its disk.
type dayServer struct {
	*host
	ip    string
	dir   string
	agent *dayAgent // the newest process
}

// dayProcess is a program that runs on a server.
type dayProcess struct {
	cmd   *exec.Cmd
	ended chan struct{}

	ready   string // a part of the line that the program prints when it has read its configuration
	readies int    // how often it has printed that line; guarded by the record
}

func newDaySite(nw *network, record *dayRecord) *daySite {
	for _, tool := range []string{"dnsmasq", "haproxy", "nsenter"} {
		if _, err := exec.LookPath(tool); err != nil {
			fmt.Println("netns: SKIPPED: the day of operations:", err)
			nw.t.Skipf("%s is not installed (Debian: apt-get install dnsmasq-base haproxy util-linux)", tool)
		}
	}
	d := &daySite{t: nw.t, dir: nw.t.TempDir(), record: record}
	d.enterMountNamespace()
	key := d.newKey()
	for _, h := range nw.hosts[:dayHosts-1] {
		s := &dayServer{host: h, ip: ip4(h.number), dir: filepath.Join(d.dir, h.name())}
		d.servers = append(d.servers, s)
		d.check(os.Mkdir(s.dir, 0o700))
		d.mount("tmpfs", s.dir, "tmpfs", 0, fmt.Sprintf("size=%d,mode=700", dayDisk))
		d.write(s.path("keys"), key+"\n")
		s.run(dayRules)
	}

	d.dnsHost = &dayServer{host: nw.hosts[dayHosts-1], ip: ip4(dayHosts)}
	d.write(d.path("resolv.conf"), "nameserver "+d.dnsHost.ip+"\n")
	d.mount(d.path("resolv.conf"), "/etc/resolv.conf", "", syscall.MS_BIND, "")
	d.startDNS()

	// The timeouts are those that Debian ships.
	d.write(d.path("haproxy.cfg"), `global
	maxconn 200
	nbthread 1
listen agent
	mode tcp
	timeout connect 5s
	timeout client 50s
	timeout server 50s
	bind :7947
	server agent 127.0.0.1:7946
`)
	d.proxied().run(`nft add table ip sidecar ; add chain ip sidecar in { type nat hook prerouting priority 0 ; }
		; add rule ip sidecar in tcp dport 7946 redirect to 7947`)
	d.startProxy()
	return d
}

// enterMountNamespace gives the calling goroutine mounts of its own. Only this goroutine, and the
// processes that it starts, see them.
func (d *daySite) enterMountNamespace() {
	runtime.LockOSThread() // and never unlocked: the thread ends with the goroutine
	d.check(os.NewSyscallError("unshare", syscall.Unshare(syscall.CLONE_NEWNS)))
	d.check(os.NewSyscallError("mount", syscall.Mount("", "/", "", syscall.MS_REC|syscall.MS_PRIVATE, "")))
}

func (d *daySite) mount(source, target, kind string, flags uintptr, options string) {
	d.check(os.NewSyscallError("mount "+target, syscall.Mount(source, target, kind, flags, options)))
	d.t.Cleanup(func() { syscall.Unmount(target, syscall.MNT_DETACH) })
}

func (d *daySite) check(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

func (d *daySite) write(path, text string) { d.check(os.WriteFile(path, []byte(text), 0o600)) }

func (d *daySite) path(name string) string   { return filepath.Join(d.dir, name) }
func (s *dayServer) path(name string) string { return filepath.Join(s.dir, name) }
func (s *dayServer) addr() string            { return s.ip + ":7946" }
func (s *dayServer) dnsName() string         { return s.name() + ".day.test" }

func (d *daySite) seeds() []*dayServer { return d.servers[:2] }
func (d *daySite) proxied() *dayServer { return d.servers[len(d.servers)-1] }

func (d *daySite) newKey() string {
	key, err := output(exec.Command(os.Getenv(agentVar), "keygen"))
	d.check(err)
	return strings.TrimSpace(key)
}

// command runs in the server's network and, unlike those of namespace.run, with the caller's mounts.
func (s *dayServer) command(args ...string) *exec.Cmd {
	cmd := exec.Command("nsenter", append([]string{"--net=/proc/self/fd/3"}, args...)...)
	cmd.ExtraFiles = []*os.File{s.ns.file}
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "GODEBUG=netdns=go"} // the C library may ask a daemon of the host
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	return cmd
}

// start runs p until the test ends. It passes on each line that p prints, and calls ended after the last.
func (d *daySite) start(p *dayProcess, stdout, stderr func(string), ended func(error)) {
	out, err := p.cmd.StdoutPipe()
	d.check(err)
	log, err := p.cmd.StderrPipe()
	d.check(err)
	d.check(p.cmd.Start())
	p.ended = make(chan struct{})
	go func() {
		defer close(p.ended)
		var readers sync.WaitGroup
		for from, to := range map[io.Reader]func(string){out: stdout, log: stderr} {
			readers.Go(func() {
				for lines := bufio.NewScanner(from); lines.Scan(); {
					to(lines.Text())
				}
			})
		}
		readers.Wait()
		ended(p.cmd.Wait())
	}()
	d.t.Cleanup(func() {
		p.signal(syscall.SIGKILL)
		<-p.ended
	})
}

// signal sends SIGKILL to the process and its children, and other signals to the process only.
func (p *dayProcess) signal(s syscall.Signal) {
	select {
	case <-p.ended:
	default:
		if s == syscall.SIGKILL {
			syscall.Kill(-p.cmd.Process.Pid, s)
		} else {
			p.cmd.Process.Signal(s)
		}
	}
}

// startDaemon returns when the program has printed a line with the text in ready.
func (d *daySite) startDaemon(s *dayServer, ready string, args ...string) *dayProcess {
	p := &dayProcess{cmd: s.command(args...), ready: ready}
	printed := func(line string) {
		d.record.note(args[0], line)
		if strings.Contains(line, ready) {
			d.record.change(func() { p.readies++ })
		}
	}
	d.awaitLine(p, func() { d.start(p, printed, printed, func(error) {}) })
	return p
}

// awaitLine calls cause, and waits until p has read its configuration once more.
func (d *daySite) awaitLine(p *dayProcess, cause func()) {
	var before int
	d.record.change(func() { before = p.readies })
	cause()
	if !d.record.await(dayStuck, func() bool { return p.readies > before }) {
		d.t.Fatalf("%v does not print %q", p.cmd.Args, p.ready)
	}
}

func (d *daySite) startProxy() {
	d.proxy = d.startDaemon(d.proxied(), "Loading success", "haproxy", "-W", "-db", "-f", d.path("haproxy.cfg"), "-S", d.path("master"))
	d.awaitMaster()
}

// awaitMaster waits for an answer of haproxy's master. After "Loading success" that process executes
// itself again, and meanwhile it loses signals and resets streams.
func (d *daySite) awaitMaster() {
	for deadline := time.Now().Add(dayStuck); ; time.Sleep(20 * time.Millisecond) {
		conn, err := net.Dial("unix", d.path("master"))
		if err == nil {
			conn.SetDeadline(deadline)
			fmt.Fprintln(conn, "show proc")
			_, err = bufio.NewReader(conn).ReadString('\n')
			conn.Close()
		}
		if err == nil || time.Now().After(deadline) {
			d.check(err)
			return
		}
	}
}

// startDNS starts a server that knows the seeds and asks no other server.
func (d *daySite) startDNS() {
	d.writeHosts()
	d.dns = d.startDaemon(d.dnsHost, "read "+d.path("hosts"), "dnsmasq", "--no-daemon", "--conf-file=/dev/null",
		"--no-resolv", "--no-hosts", "--local=/#/", "--addn-hosts="+d.path("hosts"), "--log-facility=-")
}

func (d *daySite) writeHosts() {
	var text strings.Builder
	for _, s := range d.seeds() {
		fmt.Fprintln(&text, s.ip, s.dnsName())
	}
	d.write(d.path("hosts"), text.String())
}

// move gives a server an address that no server has had for a long time, and tells the DNS server.
func (d *daySite) move(s *dayServer) {
	s.ip = ip4(dayHosts + 1 + d.moves%240)
	d.moves++
	s.run("ip -4 addr flush dev eth0")
	// With the old hardware address, the proxy would go on to get the streams for the old IP address.
	s.run(fmt.Sprintf("ip link set eth0 address 02:00:00:00:%02x:%02x", byte(d.moves>>8), byte(d.moves)))
	s.run("ip addr add " + s.ip + "/16 dev eth0")
	if d.dns != nil && slices.Contains(d.seeds(), s) {
		d.writeHosts()
		d.awaitLine(d.dns, func() { d.dns.signal(syscall.SIGHUP) })
	}
}

// startAgent returns when the agent listens. Its settings are those of docs/servers.md.
func (d *daySite) startAgent(s *dayServer, version int, seed func(*dayServer) string) {
	config, err := json.Marshal(map[string]any{
		"label": "prod", "join": []string{seed(d.seeds()[0]), seed(d.seeds()[1])},
		"key-file": s.path("keys"), "token-file": s.path("token"), "http": "127.0.0.1:7980",
		"tags": map[string]string{"zone": "a", "rack": fmt.Sprint("r", s.number%2), "version": fmt.Sprint(version)},
		"name": s.name(), "socket": s.path("socket"), "json": true, "log": "info",
	})
	d.check(err)
	d.write(d.path(s.name()+".json"), string(config))
	a := d.record.add(s.name(), s.addr())
	a.cmd = s.command(os.Getenv(agentVar), "agent", "-config", d.path(s.name()+".json"))
	s.agent = a
	d.start(&a.dayProcess,
		func(line string) { d.record.event(a, line) },
		func(line string) { d.record.log(a, line) },
		func(err error) { d.record.exit(a, err) })
	if !d.record.await(dayStuck, func() bool { return !a.started.IsZero() || len(d.record.faults) > 0 }) {
		d.t.Fatalf("%s does not start", s.name())
	}
}

func (d *daySite) stopAgent(s *dayServer, signal syscall.Signal) {
	d.record.change(func() { s.agent.stopped, s.agent.killed = time.Now(), signal == syscall.SIGKILL })
	s.agent.signal(signal)
}

func (d *daySite) awaitEnd(p *dayProcess) {
	select {
	case <-p.ended:
	case <-time.After(dayStuck):
		d.t.Fatalf("%v does not end", p.cmd.Args)
	}
}

// missingInLists asks each agent for the list that the subcommand members prints. It returns the
// first member that is not there as it should be, or "".
func (d *daySite) missingInLists() string {
	for _, on := range d.servers {
		list, err := on.members()
		if err != nil {
			return fmt.Sprintf("%s does not list its members: %v", on.name(), err)
		}
		for _, s := range d.servers {
			if !slices.Contains(list, dayMember{s.name(), s.addr(), "alive"}) && !slices.Contains(list, dayMember{s.name(), s.addr(), "suspect"}) {
				return fmt.Sprintf("%s runs at %s, but %s lists %v", s.name(), s.addr(), on.name(), list)
			}
		}
	}
	return ""
}

type dayMember struct{ Name, Addr, State string }

// members uses no http.Client, because its goroutines would not see the mount with the socket.
func (s *dayServer) members() (list []dayMember, err error) {
	conn, err := net.Dial("unix", s.path("socket"))
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(dayStuck))
	fmt.Fprint(conn, "GET /v1/members HTTP/1.0\r\n\r\n")
	answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	err = json.NewDecoder(answer.Body).Decode(&list)
	return list, err
}
