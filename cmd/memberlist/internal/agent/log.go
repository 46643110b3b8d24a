package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/display"
	"github.com/swimguard/memberlist/internal/httpapi"
	"github.com/swimguard/memberlist/status"
)

const levelOff = slog.LevelError + 1

// parseLevel parses a log level. It also accepts Serf's names trace and err, and a level with an
// offset, such as info+2.
func parseLevel(text string) (slog.Level, error) {
	level, ok := map[string]slog.Level{
		"trace": slog.LevelDebug, "debug": slog.LevelDebug, "info": slog.LevelInfo, "warn": slog.LevelWarn,
		"err": slog.LevelError, "error": slog.LevelError, "off": levelOff,
	}[strings.ToLower(text)]
	if !ok && level.UnmarshalText([]byte(text)) != nil {
		return 0, errors.New("-log: must be debug, info, warn, error or off")
	}
	return level, nil
}

// openLog creates a.log, which writes to standard error or the console, to logTaps, and to syslog.
func (a *Agent) openLog() error {
	errs := newSpool(a.process.Err, func(n int) { a.log.Error("standard error was not read in time", "lost_lines", n) })
	a.onClose(errs.close)
	a.process.Err = errs
	level := &a.console.level
	level.Set(a.o.level)
	var own, taps slog.Handler = slog.NewTextHandler(errs, &slog.HandlerOptions{Level: level}), slog.NewTextHandler(&a.taps, &slog.HandlerOptions{Level: &a.taps})
	if a.o.JSON {
		own = slog.NewJSONHandler(display.EscapeJSON(errs), &slog.HandlerOptions{Level: level})
	} else if a.o.serf.invokedAsSerf {
		a.console.out, a.taps.keep = a.process.Out, level
		own = lineHandler{level: level, write: a.console.log}
		taps = lineHandler{level: &a.taps, write: a.taps.send}
	}
	all := []slog.Handler{own, taps}
	telemetry := a.o.serf.telemetry
	if telemetry.syslog {
		w, err := dialSyslog(telemetry.facilityNumber(), map[bool]string{false: "memberlist", true: "serf"}[a.o.serf.invokedAsSerf])
		if err != nil {
			return fmt.Errorf("-syslog: %w", err)
		}
		lines := newSpool(w, func(n int) { a.log.Error("syslog was too slow", "lost_lines", n) })
		a.onClose(lines.close)
		all = append(all, lineHandler{level: level, write: func(_ time.Time, level slog.Level, text string) {
			fmt.Fprintf(lines, "[%s] %s\n", levelWord(level), text)
		}})
	}
	a.log = slog.New(kindAdviser{slog.NewMultiHandler(all...), a.o.plain})
	a.console.steps = slog.New(slog.DiscardHandler)
	if a.o.serf.invokedAsSerf {
		a.console.steps = a.log
	}
	return nil
}

const (
	maxTaps    = 16
	tapBacklog = 512 // lines that may be queued for a client; further ones are dropped
)

// logTaps sends the log to the clients that follow it, each at its own level.
type logTaps struct {
	mu     sync.Mutex
	levels map[chan status.Event]slog.Level

	// If keep is set, a new client first gets the last tapBacklog lines, as it does from Serf's
	// agent.
	keep   slog.Leveler // the lowest level that is kept even without a client
	recent []status.Event
}

// open subscribes to the log until ctx ends. Each line is an event "log" whose Topic is the level.
// The channel is never closed.
func (t *logTaps) open(ctx context.Context, level slog.Level) (<-chan status.Event, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.levels) >= maxTaps {
		return nil, httpapi.Errorf(http.StatusTooManyRequests, "%d clients read the log already; stop one of them", maxTaps)
	}
	if t.levels == nil {
		t.levels = map[chan status.Event]slog.Level{}
	}
	lines := make(chan status.Event, len(t.recent)+tapBacklog)
	for _, e := range t.recent {
		if its, _ := parseLevel(e.Topic); its >= level {
			lines <- e
		}
	}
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
	lowest := cmp.Or[slog.Leveler](t.keep, levelOff).Level()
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
	t.send(time.Now(), level, rest)
	return len(line), nil
}

func (t *logTaps) send(at time.Time, level slog.Level, text string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	e := status.Event{Time: at, Event: "log", Topic: level.String(), Text: text}
	if t.keep != nil {
		t.recent = append(t.recent[max(0, len(t.recent)+1-tapBacklog):], e)
	}
	for lines, wanted := range t.levels {
		if level >= wanted && len(lines) < cap(lines) {
			lines <- e
		}
	}
}

// streamLog serves POST /v1/agent/log?level=info.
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
