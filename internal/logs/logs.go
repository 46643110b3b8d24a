// Package logs writes the log of a Memberlist, as text lines or structured records. It escapes text
// that comes from the network, and rate-limits repeated lines.
package logs

import (
	"context"
	"fmt"
	"io"
	"log"
	"log/slog"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist/internal/human"
	"github.com/swimguard/memberlist/internal/problem"
)

// The manual describes the dropping of lines under "A blocked log" in docs/protocol.md.

// valueMax bounds each value in a line, in bytes, because names and errors may come from the
// network.
const valueMax = 4096

const (
	// writeTimeout is how long the node waits for the program's log to accept a line.
	writeTimeout = 100 * time.Millisecond

	// maxWaiting bounds the lines that wait for the program's log. Further ones are dropped.
	maxWaiting = 16
)

// Logger writes the log of one Memberlist: to a *log.Logger in the form
// `[LEVEL] memberlist: text`, which programs parse, or to a slog.Handler. Control
// characters are escaped, so that names from the network cannot forge lines. All
// methods are safe for concurrent use.
type Logger struct {
	Layer string // replaces "memberlist" in lines; set it before the first line

	out     *log.Logger
	slog    slog.Handler // if not nil, used instead of out
	limiter rateLimiter

	waiting atomic.Int32 // lines that the program's log has not taken yet

	problems atomic.Pointer[problem.List]
}

// New returns a logger that writes to the first argument that is not nil, and to
// standard error if all are.
func New(structured *slog.Logger, lines *log.Logger, output io.Writer) *Logger {
	l := &Logger{Layer: "memberlist", limiter: newRateLimiter()}
	l.BelongTo(new(problem.List))
	switch {
	case structured != nil:
		l.slog = structured.Handler()
	case lines != nil:
		l.out = lines
	case output != nil:
		l.out = log.New(output, "", log.LstdFlags)
	default:
		l.out = log.New(os.Stderr, "", log.LstdFlags)
	}
	return l
}

// Write logs a line, unless the rate limit suppresses it. It needs one value for each placeholder
// in line.Text, in order, and then one for each attribute that only structured records have. A
// value may be a string, a []byte, a number, a time.Duration, an error or a fmt.Stringer; nil means
// unknown. A fmt.Stringer that is also a slog.LogValuer can look different in records and in text
// lines.
func (l *Logger) Write(line *Line, values ...any) {
	if line.problem != nil {
		l.Problems().Raise(line.Message, line.problem, line.text(line.attributes(values)), line.lasts)
	}
	if l.slog != nil && !l.slog.Enabled(context.Background(), line.Level) {
		return
	}
	if l.limiter.allow(time.Now(), line, values) {
		l.write(line.Level, line, values)
	}
}

// FlushSuppressed logs, for each kind of line, how many were suppressed since the last summary. The
// Memberlist calls it periodically, and at shutdown with final set.
func (l *Logger) FlushSuppressed(final bool) {
	for i, n := range l.limiter.takeSuppressed(time.Now(), final) {
		if n > 0 {
			l.write(min(All[i].Level, suppressed.Level), suppressed, []any{n, All[i].Message})
		}
	}
}

// callers is the number of stack frames to skip to reach the code that logs: runtime.Callers, write
// and Write.
const callers = 3

func (l *Line) attributes(values []any) []slog.Attr {
	attrs := make([]slog.Attr, len(l.attrs))
	for i, name := range l.attrs {
		var v any
		if i < len(values) {
			v = values[i]
		}
		attrs[i] = slog.Attr{Key: name, Value: printable(v)}
	}
	return attrs
}

// write writes a text line or a structured record. A record has the source position of the caller
// of Write. With log.Lshortfile, a text line shows this file instead, because it is written on a
// separate goroutine.
func (l *Logger) write(level slog.Level, line *Line, values []any) {
	attrs := line.attributes(values)
	if l.slog == nil {
		text := prefix(level) + l.Layer + ": " + line.text(attrs)
		l.writeAsync(line, func() { _ = l.out.Output(1, text) })
		return
	}
	ctx := context.Background()
	if !l.slog.Enabled(ctx, level) {
		return
	}
	var pc [1]uintptr
	runtime.Callers(callers, pc[:])
	r := slog.NewRecord(time.Now(), level, line.Message, pc[0])
	r.AddAttrs(attrs...)
	if line.Level >= slog.LevelWarn && !slices.Contains(line.attrs, "advice") {
		r.AddAttrs(slog.String("advice", line.Advice))
	}
	// Ignore the error: a failure of the log cannot be reported anywhere else.
	l.writeAsync(line, func() { _ = l.slog.Handle(ctx, r) })
}

// writeAsync runs write, which passes a line to the program's log, on a new goroutine, and waits at
// most writeTimeout for it. A log can block, for example a terminal after Ctrl-S or a full pipe. A
// node that waited for it would stop probing and be declared dead.
func (l *Logger) writeAsync(line *Line, write func()) {
	if l.waiting.Add(1) > maxWaiting {
		l.waiting.Add(-1)
		l.limiter.suppress(line)
		return
	}
	done := make(chan struct{})
	go func() { // ends when the program's log has taken the line
		defer close(done)
		defer l.waiting.Add(-1)
		write()
	}()
	late := time.NewTimer(writeTimeout)
	defer late.Stop()
	select {
	case <-done:
	case <-late.C:
	}
}

// text returns l.Text with the placeholders filled in.
func (l *Line) text(attrs []slog.Attr) string {
	var b strings.Builder
	for i, part := range l.parts {
		b.WriteString(part)
		if i == len(l.parts)-1 {
			break
		}
		switch v := attrs[i].Value; {
		case v.Kind() == slog.KindDuration:
			b.WriteString(human.Duration(v.Duration()))
		case attrs[i].Key == "addr" && v.String() == "":
			b.WriteString("<unknown address>")
		default:
			b.WriteString(v.String())
		}
	}
	return b.String()
}

// prefix returns how a line of this level begins.
func prefix(level slog.Level) string {
	switch level {
	case slog.LevelDebug:
		return "[DEBUG] "
	case slog.LevelInfo:
		return "[INFO] "
	case slog.LevelWarn:
		return "[WARN] "
	default:
		return "[ERR] "
	}
}

// printable converts v to a slog.Value. Text is escaped, and truncated to valueMax.
func printable(v any) slog.Value {
	var text string
	switch v := v.(type) {
	case nil:
	case string:
		text = v
	case []byte:
		text = string(v)
	case error:
		text = v.Error()
	case time.Duration:
		return slog.DurationValue(v.Round(time.Millisecond))
	case slog.LogValuer:
		return slog.AnyValue(v)
	case fmt.Stringer:
		text = v.String()
	default:
		return slog.AnyValue(v)
	}
	if len(text) > valueMax {
		text = fmt.Sprintf("%s... (%d bytes more)", text[:valueMax], len(text)-valueMax)
	}
	return slog.StringValue(Escape(text))
}
