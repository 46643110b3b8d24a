package netns

import (
	"fmt"
	"net/netip"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// fault happens to a site whose member is healthy, and lasts for d. It may return sooner.
type fault func(s *site, d time.Duration)

// inTurn begins faults one after the other.
func inTurn(faults ...fault) fault {
	return func(s *site, d time.Duration) {
		for _, f := range faults {
			f(s, d)
		}
	}
}

// during applies statements of nft to TCP and UDP at some hooks of the host. The kernel ends the
// rules after d, so a busy machine does not make the outage longer.
func (s *site) during(d time.Duration, hooks []string, statements ...string) {
	s.net.t.Helper()
	s.ruleSets++
	rules := fmt.Sprintf("nft table inet outage%d { set hit { type inet_proto ; timeout %dms ; elements = { tcp, udp } ; } ; ", s.ruleSets, d.Milliseconds())
	for _, hook := range hooks {
		rules += fmt.Sprintf("chain %s { type filter hook %[1]s priority 0 ; ", hook)
		for _, statement := range statements {
			rules += "meta l4proto @hit " + statement + " ; "
		}
		rules += "} ; "
	}
	s.run(rules + "}")
}

// Statements for during. Resets and the ends of streams pass, because they are what members notice.
var (
	rejections = []string{"tcp flags & (rst|fin) != 0 accept", "meta l4proto tcp reject with tcp reset", "reject"}
	drops      = []string{"tcp flags & (rst|fin) != 0 accept", "drop"}
)

func rejectInput(s *site, d time.Duration) { s.during(d, []string{"input"}, rejections...) }

func rejectAll(s *site, d time.Duration) {
	s.during(d, []string{"input", "output", "forward"}, rejections...)
}

func dropAll(s *site, d time.Duration) { s.during(d, []string{"input", "output", "forward"}, drops...) }

// noWayOut cuts a container off. Its host still answers.
func noWayOut(s *site, d time.Duration) { s.during(d, []string{"forward"}, "drop") }

// resetStreams aborts the member's streams. Both ends get an error.
func resetStreams(s *site, _ time.Duration) { s.net.must(s.inner, "ss --kill -Htn state established") }

// forgetStreams empties the host's table of connections.
func forgetStreams(s *site, _ time.Duration) {
	s.requires("conntrack")
	s.run("conntrack -F")
}

// reloadRules removes the host's rules and its table of connections, and loads the rules again after d.
func reloadRules(s *site, d time.Duration) {
	over := time.After(d)
	s.run("nft flush ruleset")
	forgetStreams(s, d)
	keepalivesDue(s, d)
	<-over
	s.run("nft " + s.natRules)
	forgetStreams(s, d) // or the flows that began without the rules would stay untranslated
}

// restartProxy kills the proxy, and starts it again after d.
func restartProxy(s *site, d time.Duration) {
	s.relay.stop()
	time.Sleep(d)
	s.relay.start()
}

// stall stops the member's process.
func stall(s *site, d time.Duration) {
	process := s.agent.cmd.Process
	s.signal(syscall.SIGSTOP)
	time.AfterFunc(d, func() { process.Signal(syscall.SIGCONT) })
}

// keepalivesDue makes the other members send the keepalives of their streams to the site now, and
// not within a minute. It borrows their sockets, and sets the idle time to a second.
func keepalivesDue(s *site, _ time.Duration) {
	t := s.net.t
	t.Helper()
	const descriptors = 64 // a member has about 15
	to := netip.MustParseAddr(s.advertise).As4()
	for _, h := range s.net.except(s.host) {
		process, err := unix.PidfdOpen(h.agent.cmd.Process.Pid, 0)
		if err != nil {
			t.Skip("pidfd_open: ", err)
		}
		defer unix.Close(process)
		for theirs := range descriptors {
			fd, err := unix.PidfdGetfd(process, theirs, 0)
			if err == unix.EBADF {
				continue
			} else if err != nil {
				t.Skip("pidfd_getfd: ", err)
			}
			peer, _ := unix.Getpeername(fd)
			kind, _ := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_TYPE) // a dial connects a UDP socket first
			if peer, ok := peer.(*unix.SockaddrInet4); ok && peer.Addr == to && kind == unix.SOCK_STREAM {
				if err := unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_KEEPIDLE, 1); err != nil {
					t.Error("TCP_KEEPIDLE: ", err)
				}
			}
			unix.Close(fd)
		}
	}
}
