package hooks

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/swimguard/memberlist/internal/human"
)

// alertOf has, for each event that begins or ends an alert, the event that begins it.
var alertOf = map[string]string{
	"member-failed": "member-failed", "member-join": "member-failed", "member-leave": "member-failed", "member-reap": "member-failed",
	"trouble": "trouble", "recovered": "trouble",
	"link-slow": "link-slow", "link-ok": "link-slow",
}

func (f Filter) raisesAlerts() bool {
	return f.Matches("member-failed", "") || f.Matches("trouble", "") || f.Matches("link-slow", "")
}

func (e Event) beginsAlert() bool { return alertOf[e.Kind] == e.Kind }
func (e Event) endsAlert() bool   { return alertOf[e.Kind] != "" && !e.beginsAlert() }

// alertKey is the same for the events that begin and end an alert, and for all agents that see the same fault.
// It is empty for other events.
func (e Event) alertKey() string {
	var subject string
	switch alertOf[e.Kind] {
	case "":
		return ""
	case "member-failed":
		subject = e.Name
	case "trouble":
		subject = e.Finding.ID
	case "link-slow":
		subject = e.Observer + "/" + e.Name
	}
	return strings.TrimPrefix(e.cluster+"/"+alertOf[e.Kind]+"/"+subject, "/")
}

// sharesSubject reports whether other is about the same finding or member as the alert e. Such events keep their order.
func (e *Event) sharesSubject(other *Event) bool {
	if e.Kind == "trouble" {
		return other.Finding != nil && other.Finding.ID == e.Finding.ID
	}
	return other.Name == e.Name && !other.isMessage() && alertOf[other.Kind] != "trouble"
}

var memberVerbs = map[string]string{
	"member-join": "has joined", "member-leave": "has left", "member-failed": "has failed",
	"member-update": "has changed", "member-reap": "is no longer listed",
}

// summary describes e to a person, in one line of printable text.
func (e Event) summary() string {
	what, detail := e.Kind, e.Text
	switch {
	case memberVerbs[e.Kind] != "":
		what = fmt.Sprintf("member %s (%s) %s", human.Name(e.Name), e.Addr, memberVerbs[e.Kind])
	case e.isMessage():
		what = strings.Replace(e.Kind, "user", "event", 1) + " " + human.Name(e.Topic)
		detail = cmp.Or(e.Payload, e.PayloadBase64)
	case e.Name != "":
		what += " to " + human.Name(e.Name)
	}
	if detail != "" {
		what += ": " + detail
	}
	return human.Text(fmt.Sprintf("[%s] %s", strings.TrimPrefix(e.cluster+"/"+e.Observer, "/"), what))
}

// shorten cuts text to at most limit bytes, between two characters.
func shorten(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:limit-len("…")], "") + "…"
}
