package main

import (
	"cmp"
	"io"
	"os"
	"time"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/display"
	"github.com/swimguard/memberlist/internal/human"
	"github.com/swimguard/memberlist/linkmap"
)

const (
	noValue   = "–"
	clockTime = "15:04:05.000"

	clearScreen = "\x1b[H\x1b[2J"
	clearLine   = "\x1b[A\x1b[2K" // erases the line above the cursor
)

// checkedWriter remembers the first write error, so that the command fails when a full disk has cut
// its output short.
type checkedWriter struct {
	io.Writer
	err error
}

func (w *checkedWriter) Write(b []byte) (int, error) {
	n, err := w.Writer.Write(b)
	w.err = cmp.Or(w.err, err)
	return n, err
}

// unchecked returns the writer inside a checkedWriter, and any other writer as it is.
func unchecked(w io.Writer) io.Writer {
	if checked, ok := w.(*checkedWriter); ok {
		return checked.Writer
	}
	return w
}

// isTerminal reports whether w is a terminal on which lines can be redrawn.
func isTerminal(w io.Writer) bool {
	term := os.Getenv("TERM")
	return term != "" && term != "dumb" && display.IsDevice(unchecked(w))
}

// measured returns a round trip as text, or noValue if it is zero.
func measured(rtt time.Duration) string {
	if rtt == 0 {
		return noValue
	}
	return human.Duration(rtt)
}

func age(t time.Time) string { return human.Duration(time.Since(t)) }

// findingLine describes a finding. For loss or a slowdown it says "noticed at", because the fault
// may have begun before Since.
func findingLine(f linkmap.Finding) string {
	when := "noticed at"
	if f.Symptom == linkmap.Down {
		when = "since"
	}
	return "found: " + f.Text + ", " + when + " " + f.Since.Format(time.TimeOnly)
}
