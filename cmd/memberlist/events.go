package main

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/swimguard/memberlist"
)

// event is a line that the agent prints.
type event struct {
	Time time.Time `json:"time"`
	// Event is started, joined, left, failed, updated, conflict, message, leaving or
	// stopped.
	Event string `json:"event"`
	Name  string `json:"name,omitempty"`
	Addr  string `json:"addr,omitempty"`
	// Meta is the metadata as text. If it is not valid UTF-8, MetaBase64 has it instead,
	// because JSON would change it.
	Meta       string `json:"meta,omitempty"`
	MetaBase64 string `json:"meta_base64,omitempty"`
	// Text is the text of a message, or the explanation of a failure or a conflict.
	Text string `json:"text,omitempty"`
}

// printer writes each event as a line. It is safe for concurrent use.
type printer struct {
	self string // name of this member; its own join is printed as "started"
	json bool
	now  func() time.Time

	mu       sync.Mutex
	w        io.Writer
	conflict string    // the text of the last one that was printed
	told     time.Time // when it was printed
}

// conflictPause is how long a conflict that lasts is not printed again.
const conflictPause = 5 * time.Minute

// timeLayout is RFC 3339 with milliseconds. All times have the same width.
const timeLayout = "2006-01-02T15:04:05.000Z07:00"

// print prints e with the current time. It ignores errors, because a member must go on
// when its standard output is closed.
func (p *printer) print(e event) {
	e.Time = p.now()
	line := e.line()
	if p.json {
		b, err := json.Marshal(e)
		if err != nil { // impossible: an event has only strings and a time
			return
		}
		line = string(b) + "\n"
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	io.WriteString(p.w, line)
}

// node prints an event about a member.
func (p *printer) node(what string, n *memberlist.Node, text string) {
	e := event{Event: what, Name: n.Name, Addr: n.Address(), Text: text}
	e.setMeta(n.Meta)
	p.print(e)
}

func (e *event) setMeta(meta []byte) {
	if utf8.Valid(meta) {
		e.Meta = string(meta)
	} else {
		e.MetaBase64 = base64.StdEncoding.EncodeToString(meta)
	}
}

// line returns the event as a line of text.
func (e *event) line() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s  %-8s", e.Time.Format(timeLayout), e.Event)
	if e.Name != "" {
		b.WriteString("  " + plain(e.Name))
	}
	if e.Addr != "" {
		b.WriteString("  " + e.Addr)
	}
	switch {
	case e.MetaBase64 != "":
		b.WriteString("  meta base64:" + e.MetaBase64)
	case e.Meta != "":
		b.WriteString("  meta " + strconv.Quote(e.Meta))
	}
	if e.Text != "" {
		b.WriteString("  " + strconv.Quote(e.Text))
	}
	return strings.TrimRight(b.String(), " ") + "\n"
}

// plain returns a name that is one printable word as it is, and quotes any other. Names
// come from the network and must not look like other parts of the line.
func plain(name string) string {
	odd := func(r rune) bool { return unicode.IsSpace(r) || !unicode.IsPrint(r) || r == '"' || r == utf8.RuneError }
	if name == "" || strings.ContainsFunc(name, odd) {
		return strconv.Quote(name)
	}
	return name
}

// NotifyJoin implements memberlist.EventDelegate.
func (p *printer) NotifyJoin(n *memberlist.Node) {
	if n.Name == p.self {
		p.node("started", n, "")
	} else {
		p.node("joined", n, "")
	}
}

// NotifyUpdate implements memberlist.EventDelegate.
func (p *printer) NotifyUpdate(n *memberlist.Node) { p.node("updated", n, "") }

// NotifyLeave implements memberlist.EventDelegate. NotifyVerdict has printed the event.
func (p *printer) NotifyLeave(*memberlist.Node) {}

// NotifyVerdict implements memberlist.VerdictDelegate.
func (p *printer) NotifyVerdict(n *memberlist.Node, why memberlist.Explanation) {
	if n.State == memberlist.StateLeft {
		p.node("left", n, "")
	} else {
		p.node("failed", n, cause(why))
	}
}

// cause returns the piece of evidence that decided a failure.
func cause(why memberlist.Explanation) string {
	for _, e := range slices.Backward(why.Evidence) {
		switch e.Kind {
		case memberlist.EvidenceRefused, memberlist.EvidenceVanished, memberlist.EvidenceExpired, memberlist.EvidenceDeclared:
			return e.String()
		}
	}
	return ""
}

// NotifyConflict implements memberlist.ConflictDelegate.
func (p *printer) NotifyConflict(existing, other *memberlist.Node) {
	text := fmt.Sprintf("the node at %s has this name too, and is not listed", other.Address())
	p.mu.Lock()
	repeated := text == p.conflict && p.now().Sub(p.told) < conflictPause
	if !repeated {
		p.conflict, p.told = text, p.now()
	}
	p.mu.Unlock()
	if !repeated {
		p.print(event{Event: "conflict", Name: existing.Name, Addr: existing.Address(), Text: text})
	}
}

// heard prints a message of another member.
func (p *printer) heard(m chatMessage) { p.print(event{Event: "message", Name: m.From, Text: m.Text}) }
