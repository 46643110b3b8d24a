package main

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/display"
)

// narrator prints the text of the demo.
type narrator struct {
	w     io.Writer
	start time.Time
}

const (
	screenWidth = 80 // columns
	timeWidth   = 11 // columns for the time at the beginning of a line
)

// line writes a line without wrapping it.
func (n *narrator) line(format string, args ...any) { fmt.Fprintf(n.w, format+"\n", args...) }

// say writes a paragraph with the time since the start in front.
func (n *narrator) say(format string, args ...any) {
	n.paragraph(fmt.Sprintf("%8.2fs", time.Since(n.start).Seconds()), fmt.Sprintf(format, args...))
}

// note writes a paragraph without a time, below the text of the last say.
func (n *narrator) note(format string, args ...any) { n.paragraph("", fmt.Sprintf(format, args...)) }

// tie is a non-breaking space: it is printed as a space, but wrap never breaks a line there.
const tie = "~"

// item writes an entry of a list below the text of the last say.
func (n *narrator) item(label, text string) {
	n.wrap(fmt.Sprintf("%*s%s  ", timeWidth, "", label), text)
}

// paragraph writes text after a label that is padded to timeWidth.
func (n *narrator) paragraph(label, text string) { n.wrap(fmt.Sprintf("%-*s", timeWidth, label), text) }

// wrap writes text in lines of at most screenWidth columns. The first line begins with
// label; the others are indented by its width.
func (n *narrator) wrap(label, text string) {
	indent := strings.Repeat(" ", len(label))
	line := label
	for _, word := range strings.Fields(text) {
		switch {
		case line == label || line == indent:
			line += word
		case len(line)+1+len(word) <= screenWidth:
			line += " " + word
		default:
			n.line("%s", strings.ReplaceAll(line, tie, " "))
			line = indent + word
		}
	}
	n.line("%s", strings.TrimRight(strings.ReplaceAll(line, tie, " "), " "))
}

// listing returns "a", "a and b", "a, b and c" and so on.
func listing(names []string) string {
	if len(names) < 2 {
		return strings.Join(names, "")
	}
	last := len(names) - 1
	return strings.Join(names[:last], ", ") + " and " + names[last]
}

// table writes rows in columns; the first row is the header.
func (n *narrator) table(rows [][]string) {
	for i, row := range rows {
		rows[i] = append([]string{""}, row...) // an empty column indents the table
	}
	display.Table(n.w, rows)
}
