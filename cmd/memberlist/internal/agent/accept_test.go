package agent

import (
	"log/slog"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

type exhaustedListener struct {
	net.Listener
	until time.Time
}

func (exhaustedListener) Close() error { return nil }

func (l exhaustedListener) Accept() (net.Conn, error) {
	if time.Now().After(l.until) {
		return nil, net.ErrClosed
	}
	return nil, &net.OpError{Op: "accept", Net: "tcp", Err: syscall.EMFILE}
}

func TestLackOfFileDescriptorsIsLoggedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		a := &Agent{ctx: t.Context(), log: slog.New(slog.NewTextHandler(&log, nil))}
		s := http.Server{ErrorLog: slog.NewLogLogger(a.log.Handler(), slog.LevelWarn)}
		err := s.Serve(a.withBackoff(exhaustedListener{until: time.Now().Add(3 * time.Minute)}))
		if lines := strings.Count(log.String(), "\n"); lines != 1 || err != net.ErrClosed {
			t.Errorf("%d lines, and then %v", lines, err)
		}
	})
}
