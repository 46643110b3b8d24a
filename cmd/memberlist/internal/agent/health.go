package agent

import (
	"io"
	"net"
	"net/http"
	"os"
	"strconv"
	"time"

	"github.com/swimguard/memberlist/internal/httpapi"
	"github.com/swimguard/memberlist/internal/wait"
)

// checkAlive is the liveness check. It takes the locks of the member and of the status.Server, so
// it hangs if either is stuck. It ignores other members, because a check that depended on them
// could get all agents of the cluster restarted at once.
func (a *Agent) checkAlive() {
	a.list.Explain(a.o.Config.Name)
	a.server.Member(a.o.Config.Name)
}

func (a *Agent) serveHealthz(*http.Request) (any, error) {
	a.checkAlive()
	return Done{"alive"}, nil
}

// updateReady makes the agent ready once the cluster has -expect members. It stays ready, because
// the failure of other members must not take it out of service.
func (a *Agent) updateReady() {
	if a.list.NumMembers() >= a.o.expect {
		a.ready.Store(true)
	}
}

func (a *Agent) serveReadyz(*http.Request) (any, error) {
	switch {
	case a.leaving.Load():
		return nil, httpapi.Errorf(http.StatusServiceUnavailable, "leaving")
	case !a.ready.Load():
		return nil, httpapi.Errorf(http.StatusServiceUnavailable, "%d of %d expected members", a.list.NumMembers(), a.o.expect)
	}
	return Done{"ready"}, nil
}

// notifySystemd sends a state as sd_notify(3) does, if systemd has started this process.
func (a *Agent) notifySystemd(state string) {
	path := a.o.getenv("NOTIFY_SOCKET")
	if path == "" {
		return
	}
	conn, err := net.Dial("unixgram", path)
	if err == nil {
		defer conn.Close()
		conn.SetDeadline(time.Now().Add(time.Second))
		_, err = io.WriteString(conn, state)
	}
	if err != nil {
		a.log.Warn("cannot notify systemd", "err", err)
	}
}

// watchdogNotices is the number of notifications that systemd gets per WatchdogSec.
const watchdogNotices = 3

// watchdogLoop regularly tells systemd's watchdog that the agent works, until the agent stops.
func (a *Agent) watchdogLoop() {
	micros, _ := strconv.ParseInt(a.o.getenv("WATCHDOG_USEC"), 10, 48)
	pid := a.o.getenv("WATCHDOG_PID")
	forOtherProcess := pid != "" && pid != strconv.Itoa(os.Getpid())
	if micros <= 0 || forOtherProcess {
		return
	}
	for wait.Sleep(a.ctx, time.Duration(micros)*time.Microsecond/watchdogNotices) {
		a.checkAlive()
		a.notifySystemd("WATCHDOG=1")
	}
}
