package hooks

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/swimguard/memberlist/internal/human"
)

// alertOf maps each kind of event that begins or ends an alert to the kind that begins that alert.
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

// alertKey identifies the alert that e begins or ends, and is empty for other events. All agents
// that see the same fault compute the same key, except for link-slow, whose key includes the
// observer.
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

// sharesSubject reports whether other is about the same finding or member as e, which begins an
// alert. The queue never reorders such events.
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

// shorten cuts text to at most limit bytes, without splitting a character.
func shorten(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:limit-len("…")], "") + "…"
}
