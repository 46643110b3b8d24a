package agent

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"syscall"
	"time"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/wait"
)

// backoffListener retries Accept with backoff while the process is out of file descriptors. It does
// not return that error, because the servers would log every attempt. Only one goroutine may call
// Accept.
type backoffListener struct {
	net.Listener
	ctx    context.Context
	log    *slog.Logger
	logged time.Time
}

func (a *Agent) withBackoff(l net.Listener) net.Listener {
	return &backoffListener{Listener: l, ctx: a.ctx, log: a.log}
}

func (l *backoffListener) Accept() (net.Conn, error) {
	var backoff wait.Backoff
	for {
		conn, err := l.Listener.Accept()
		if !errors.Is(err, syscall.EMFILE) && !errors.Is(err, syscall.ENFILE) {
			return conn, err
		}
		if time.Since(l.logged) >= logs.Repeat {
			l.logged = time.Now()
			l.log.Warn("cannot accept a client; raise the limit on open files", "err", err)
		}
		if !backoff.Wait(l.ctx) {
			return nil, err
		}
	}
}
