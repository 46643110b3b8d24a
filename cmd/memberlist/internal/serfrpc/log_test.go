package serfrpc

import (
	"context"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist/serf"
)

func TestOnlyAnAbnormalEndOfAConnectionIsLogged(t *testing.T) {
	for _, end := range []string{"close", "stop", "garbage"} {
		withServer(t, func(t *testing.T, s *Server) {
			var lines strings.Builder
			s.Log = slog.New(slog.NewTextHandler(&lines, &slog.HandlerOptions{Level: slog.LevelDebug}))
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			near, far := net.Pipe()
			defer near.Close()
			time.AfterFunc(time.Millisecond, map[string]func(){
				"close": func() { near.Close() }, "stop": stop, "garbage": func() { near.Write([]byte{0xc1}) },
			}[end])
			s.serveConn(ctx, far)
			if strings.Contains(lines.String(), "disconnected") != (end == "garbage") {
				t.Errorf(`end by %s: log = %q, want "disconnected" only after garbage`, end, &lines)
			}
		})
	}
}

func TestSlowClientIsLoggedOnce(t *testing.T) {
	var lines strings.Builder
	conn, _ := net.Pipe()
	s := &Server{Log: slog.New(slog.NewTextHandler(&lines, nil)), clients: map[*client]int{{conn: conn}: 0}}
	for range 3 {
		s.Publish(serf.UserEvent{})
	}
	if strings.Count(lines.String(), "too slow") != 1 {
		t.Errorf(`log = %q, want "too slow" once`, &lines)
	}
}
