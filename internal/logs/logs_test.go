package logs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// callCounter counts writes and keeps them.
type callCounter struct {
	bytes.Buffer
	calls int
}

func (w *callCounter) Write(p []byte) (int, error) {
	w.calls++
	return w.Buffer.Write(p)
}

func newTestLogger() (*Logger, *callCounter) {
	w := new(callCounter)
	return New(nil, log.New(w, "", 0), nil), w
}

func TestLogLinesAreOneCallInTheKnownForm(t *testing.T) {
	l, w := newTestLogger()
	l.Write(StreamOpened, nil)
	l.Write(ProbeFailed, "100%s")
	l.Write(Paused, 2*time.Second)
	l.Write(ShutdownFailed, errors.New("stuck"))
	l.Write(StreamPingFailed, errors.New("late"), "b", "1.2.3.4:5")
	l.Write(DeclaredDead, "a") // a missing value is a mistake, but must not cause a panic
	want := "[DEBUG] memberlist: Stream connection from=<unknown address>\n" +
		"[INFO] memberlist: Suspect 100%s has failed, no acks received\n" +
		"[WARN] memberlist: This process did not run for 2.0s; what it missed is not held against others. Check the load of this host, and whether it was suspended\n" +
		"[ERR] memberlist: Failed to shutdown transport: stuck\n" +
		"[DEBUG] memberlist: Failed fallback TCP ping: late\n" +
		"[WARN] memberlist: Marking a as failed, suspect timeout reached ( peer confirmations)\n"
	if w.String() != want || w.calls != 6 {
		t.Errorf("%d calls: %q", w.calls, w.String())
	}
}

func TestLoggerKeepsPrefixAndFlags(t *testing.T) {
	var w bytes.Buffer
	l := New(nil, log.New(&w, "mine ", log.Lshortfile|log.Lmsgprefix), nil)
	l.Write(Isolated)
	if got := w.String(); !strings.HasPrefix(got, "logs.go:") || !strings.Contains(got, ": mine [WARN] memberlist: No member") {
		t.Errorf(`line = %q, want the file logs.go, then the logger's prefix "mine ", then the warning`, got)
	}
}

func TestLogOutputGetsDateAndTime(t *testing.T) {
	var w bytes.Buffer
	New(nil, nil, &w).Write(Unencrypted)
	if _, err := time.Parse("2006/01/02 15:04:05 [WARN] memberlist: Binding to public address without encryption!\n", w.String()); err != nil {
		t.Error(err)
	}
	if l := New(nil, nil, nil); l.out == nil || l.out.Flags() != log.LstdFlags || l.out.Prefix() != "" {
		t.Error("without any setting lines do not go to standard error")
	}
}

func TestRemoteTextCannotForgeALine(t *testing.T) {
	for in, want := range map[string]string{
		"plain ~":                     "plain ~",
		"höß 世界":                      "höß 世界",
		"a\n[ERR] memberlist: forged": `a\n[ERR] memberlist: forged`,
		"\x1b[31m\x00\r\t\x7f":        `\x1b[31m\x00\x0d\t\x7f`,
		"\xff\xfeok":                  `\xff\xfeok`,
		"\u202egnp":                   `\u202egnp`,
		"\u0085\u2028":                `\u0085\u2028`,
		"\U000e0041":                  `\U000e0041`,
		"\ufffd":                      "\ufffd",
	} {
		if got := Escape(in); got != want {
			t.Errorf("%q: got %q, want %q", in, got, want)
		}
	}
	l, w := newTestLogger()
	l.Write(Refuted, "dead", "a\nb")
	if got, want := w.String(), "[INFO] memberlist: Refuting a dead message (from: a\\nb)\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestLogLineIsBounded(t *testing.T) {
	l, w := newTestLogger()
	l.Write(SelfRefused, strings.Repeat("x", valueMax))
	if got := strings.Count(w.String(), "x"); got != valueMax {
		t.Errorf("a text of the limit became %d bytes", got)
	}
	w.Reset()
	l.Write(SelfRefused, strings.Repeat("x", valueMax+7))
	if want := strings.Repeat("x", valueMax) + "... (7 bytes more)\n"; !strings.HasSuffix(w.String(), ": "+want) {
		t.Errorf(`line = %q, want it cut after %d bytes, with "... (7 bytes more)"`, w.String(), valueMax)
	}
}

// recordHandler keeps records at or above a level.
type recordHandler struct {
	slog.Handler
	level   slog.Level
	records []slog.Record
}

func (h *recordHandler) Enabled(_ context.Context, level slog.Level) bool { return level >= h.level }
func (h *recordHandler) Handle(_ context.Context, r slog.Record) error {
	h.records = append(h.records, r)
	return nil
}

// X38: a program that filters or groups records needs the same message each time, and
// the values as separate attributes.
func TestSlogGetsAConstantMessageAndAttributes(t *testing.T) {
	h := &recordHandler{level: slog.LevelInfo}
	l := New(slog.New(h), nil, nil)
	l.Write(AckLate, "too fine")
	l.Write(DeclaredDead, "b", 2)
	l.Write(SendFailed, "1.2.3.4:5", errors.New("no\nroute"), "c")
	l.Write(Spared, "b")
	var got []string
	for _, r := range h.records {
		line := fmt.Sprint(r.Level, " ", r.Message)
		r.Attrs(func(a slog.Attr) bool {
			line += fmt.Sprintf("|%v %v", a, a.Value.Kind())
			return true
		})
		got = append(got, line)
		if r.Time.IsZero() {
			t.Error("record without time")
		}
	}
	want := []string{
		"WARN member has failed|member=b String|confirmations=2 Int64|advice=" + DeclaredDead.Advice + " String",
		`WARN packet not sent|addr=1.2.3.4:5 String|err=no\nroute String|member=c String|advice=` + SendFailed.Advice + " String",
		"INFO suspect has answered|member=b String",
	}
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("got  %q\nwant %q", got, want)
	}
	if src := h.records[0].Source(); src == nil || !strings.HasSuffix(src.File, "logs_test.go") {
		t.Errorf("source is %+v", src)
	}
}

func TestEachKindOfLineIsRateLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, w := newTestLogger()
		member := 0
		count := func(line *Line, n int) int {
			w.Reset()
			for range n {
				member++
				l.Write(line, member)
			}
			return strings.Count(w.String(), "\n")
		}
		if n := count(StreamOpened, Burst+25); n != Burst {
			t.Errorf("%d lines at once", n)
		}
		if n := count(AckLate, 1); n != 1 {
			t.Error("another kind of line is rate-limited too")
		}
		time.Sleep(Interval)
		if n := count(StreamOpened, 2); n != 1 {
			t.Errorf("%d lines after a pause", n)
		}
		w.Reset()
		l.FlushSuppressed(false)
		l.FlushSuppressed(true) // nothing is left to report
		if got, want := w.String(), "[DEBUG] memberlist: suppressed 26 log lines: stream opened\n"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		count(StreamOpened, 3)
		w.Reset()
		l.FlushSuppressed(false)
		if w.Len() != 0 {
			t.Errorf("a summary too early: %q", w.String())
		}
		l.FlushSuppressed(true)
		if w.Len() == 0 {
			t.Error("no summary at the end")
		}
	})
}

// A member that fails again and again does not hide the lines about other members.
func TestLinesAboutOneMemberAreRateLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, w := newTestLogger()
		for range 60 { // an hour
			l.Write(DeclaredDead, "b", 2)
			time.Sleep(time.Minute)
		}
		if w.calls < 12 || w.calls > 15 {
			t.Errorf("%d lines about one member in an hour", w.calls)
		}
		l.Write(DeclaredDead, "c", 2)
		if !strings.Contains(w.String(), "Marking c") {
			t.Error("no line about another member")
		}
		want := fmt.Sprintf("suppressed %d log lines: member has failed\n", 61-w.calls)
		l.FlushSuppressed(true)
		if !strings.HasSuffix(w.String(), want) {
			t.Errorf("%q is missing: %q", want, w.String())
		}
	})
}

func TestALastingStateIsNotRepeatedForTheSameSubject(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, w := newTestLogger()
		write := func() {
			l.Write(NoPackets, "b")
			l.Write(NoPackets, "c")
			l.Write(OtherNode, "b", "1.2.3.4:5")
			l.Write(EmptyPacket, "1.2.3.4:5")
			l.Write(EmptyPacket, "1.2.3.4:6") // the same host
			l.Write(EmptyPacket, "1.2.3.5:5")
		}
		for range 100 {
			write()
			time.Sleep(time.Second)
		}
		if w.calls != 5 {
			t.Errorf("%d lines:\n%s", w.calls, w.String())
		}
		time.Sleep(Repeat)
		write()
		if w.calls != 10 {
			t.Errorf("%d lines:\n%s", w.calls, w.String())
		}
		l.FlushSuppressed(true)
		if w.calls != 10 {
			t.Error("repetitions are reported as suppressed")
		}
	})
}

func TestSubjectsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRateLimiter()
		for i := range 3 * maxSubjects {
			r.allow(time.Now(), NoPackets, []any{fmt.Sprint(i)})
			time.Sleep(Repeat / maxSubjects / 2)
			delete(r.quotas, NoPackets.index)
		}
		if n := len(r.subjects); n != maxSubjects {
			t.Errorf("%d subjects remembered, want %d", n, maxSubjects)
		}
	})
}

// blockedHandler is a log that takes nothing until release is closed.
type blockedHandler struct {
	recordHandler
	release chan struct{}
}

func (h *blockedHandler) Handle(context.Context, slog.Record) error {
	<-h.release
	return nil
}

func TestALogThatBlocksHoldsUpNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &blockedHandler{recordHandler{level: slog.LevelDebug}, make(chan struct{})}
		l := New(slog.New(h), nil, nil)
		began := time.Now()
		for i := range Burst {
			l.Write(AckLate, i)
		}
		if took := time.Since(began); took != maxWaiting*writeTimeout {
			t.Errorf("%d lines took %v", Burst, took)
		}
		close(h.release)
		synctest.Wait()
		if n := l.waiting.Load(); n != 0 {
			t.Errorf("%d lines wait", n)
		}
		if n := l.limiter.takeSuppressed(time.Now(), true)[AckLate.index]; n != Burst-maxWaiting {
			t.Errorf("%d lines are counted as suppressed", n)
		}
	})
}
