package agent

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/swimguard/memberlist/internal/httpapi"
	"github.com/swimguard/memberlist/status"
)

const levelOff = slog.LevelError + 1

// parseLevel also takes Serf's words trace and err, and a level with an offset, such as info+2.
func parseLevel(text string) (slog.Level, error) {
	level, ok := map[string]slog.Level{
		"trace": slog.LevelDebug, "debug": slog.LevelDebug, "info": slog.LevelInfo, "warn": slog.LevelWarn,
		"err": slog.LevelError, "error": slog.LevelError, "off": levelOff,
	}[strings.ToLower(text)]
	if !ok && level.UnmarshalText([]byte(text)) != nil {
		return 0, fmt.Errorf("-log %.40q: must be debug, info, warn, error or off", text)
	}
	return level, nil
}

// openLog makes the log, which goes to standard error and to the taps.
func (a *Agent) openLog() {
	errs := newSpool(a.process.Err, func(n int) { a.log.Error("standard error was not read in time", "lost_lines", n) })
	a.onClose(errs.close)
	a.process.Err = errs
	a.level.Set(a.o.level)
	var own slog.Handler = slog.NewTextHandler(errs, &slog.HandlerOptions{Level: &a.level})
	if a.o.JSON {
		own = slog.NewJSONHandler(errs, &slog.HandlerOptions{Level: &a.level})
	}
	both := slog.NewMultiHandler(own, slog.NewTextHandler(&a.taps, &slog.HandlerOptions{Level: &a.taps}))
	a.log = slog.New(kindAdviser{both, a.o.plain})
}

const (
	maxTaps    = 16
	tapBacklog = 512 // lines that may wait for a client; it misses further ones
)

// logTaps hands the log to clients, each at its own level.
type logTaps struct {
	mu     sync.Mutex
	levels map[chan status.Event]slog.Level
}

// open returns the lines of the log until ctx ends, as events "log" whose Topic is the level. The channel is never closed.
func (t *logTaps) open(ctx context.Context, level slog.Level) (<-chan status.Event, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.levels) >= maxTaps {
		return nil, httpapi.Errorf(http.StatusTooManyRequests, "%d clients read the log already; stop one of them", maxTaps)
	}
	if t.levels == nil {
		t.levels = map[chan status.Event]slog.Level{}
	}
	lines := make(chan status.Event, tapBacklog)
	t.levels[lines] = level
	context.AfterFunc(ctx, func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.levels, lines)
	})
	return lines, nil
}

// Level implements slog.Leveler.
func (t *logTaps) Level() slog.Level {
	t.mu.Lock()
	defer t.mu.Unlock()
	lowest := levelOff
	for _, level := range t.levels {
		lowest = min(lowest, level)
	}
	return lowest
}

// Write takes a line of a slog.TextHandler: time=TIME level=LEVEL and the rest.
func (t *logTaps) Write(line []byte) (int, error) {
	_, rest, _ := strings.Cut(string(line), "level=")
	word, rest := cutWord(rest)
	level, _ := parseLevel(word)
	t.mu.Lock()
	defer t.mu.Unlock()
	for lines, wanted := range t.levels {
		if level >= wanted && len(lines) < cap(lines) {
			lines <- status.Event{Time: time.Now(), Event: "log", Topic: word, Text: rest}
		}
	}
	return len(line), nil
}

// streamLog is POST /v1/agent/log?level=info.
func (a *Agent) streamLog(r *http.Request, out *httpapi.Sender) error {
	level, err := parseLevel(cmp.Or(r.URL.Query().Get("level"), "info"))
	if err != nil {
		return badRequest(err)
	}
	lines, err := a.taps.open(r.Context(), level)
	if err != nil {
		return err
	}
	for err = out.KeepAlive(); err == nil; {
		select {
		case e := <-lines:
			err = out.Send(0, e)
		case <-time.After(httpapi.KeepAliveEvery):
			err = out.KeepAlive()
		case <-r.Context().Done():
			return nil
		}
	}
	return err
}
