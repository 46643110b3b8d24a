package hooks

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// kinds are the names of the events: first those of Serf, then those of package status.
var kinds = []string{
	"member-join", "member-leave", "member-failed", "member-update", "member-reap", "user", "query",
	"trouble", "recovered", "link-slow", "link-ok",
}

const serfKinds = 7

// Filter selects events. Each element is a kind, user:NAME, query:NAME or *.
type Filter []string

// ParseFilter reads a list with commas. An empty one selects all events.
func ParseFilter(text string) (Filter, error) {
	if text == "" {
		return Filter{"*"}, nil
	}
	f := Filter(strings.Split(text, ","))
	for _, element := range f {
		kind, name, _ := strings.Cut(element, ":")
		if named := name != "" && (kind == "user" || kind == "query"); !named && element != "*" && !slices.Contains(kinds, element) {
			return nil, fmt.Errorf("unknown event %.40q; use %s, user:NAME, query:NAME or *", element, strings.Join(kinds, ", "))
		}
	}
	return f, nil
}

// Matches reports whether f selects an event. topic is the name of a user event or query.
func (f Filter) Matches(kind, topic string) bool {
	return slices.Contains(f, "*") || slices.Contains(f, kind) || slices.Contains(f, kind+":"+topic)
}

// Handler is a script or a webhook, and the events for which it is called.
type Handler struct {
	text    string // the argument of Parse, plus a template's text
	filter  Filter
	command []string // nil for a webhook
	line    string   // the shell command; empty if no shell is used
	ofSerf  bool     // a Serf-style handler; all of these share one queue
	webhook *webhook
}

// filterPrefix matches the "EVENTS=" at the start of a handler. It does not match up to a = in a
// command's arguments or in a URL.
var filterPrefix = regexp.MustCompile(`^(|[\w*-]+|[\w*-]+,[^=]*|(user|query):[^=]*)=`)

func cutFilter(text string) (filter, target string) {
	prefix := filterPrefix.FindString(text)
	return strings.TrimSuffix(prefix, "="), strings.TrimSpace(text[len(prefix):])
}

// Parse reads a handler in the form [EVENTS=]TARGET. TARGET is a program with its arguments, a
// shell command after "sh:" or "serf:", or a webhook. The error does not repeat a URL or an
// argument, because these often hold a secret.
func Parse(text string) (handler Handler, err error) {
	filter, target := cutFilter(text)
	handler.filter, err = ParseFilter(filter)
	if err != nil {
		return handler, err
	}
	handler.text = text
	line, forShell := strings.CutPrefix(target, "sh:")
	if !forShell {
		line, handler.ofSerf = strings.CutPrefix(target, "serf:")
	}
	switch words := strings.Fields(line); {
	case len(words) == 0 && !handler.ofSerf:
		err = errors.New("a program, sh:COMMAND or a URL is missing")
	case handler.ofSerf:
		handler.command = serfShell(line)
		handler.line = line
	case forShell:
		handler.command = shell(line)
		handler.line = line
	case strings.Contains(words[0], "://") || formatPrefix.MatchString(target):
		handler.webhook, err = parseWebhook(target)
		if err != nil {
			return handler, err
		}
		handler.text += handler.webhook.source // so that Set replaces the handler if its template changed
		if handler.webhook.format == "alertmanager" && !handler.filter.raisesAlerts() {
			err = errors.New("an alert for Alertmanager begins with member-failed, trouble or link-slow; name one of these events, or none")
		}
	default:
		handler.command, err = parseCommand(line)
	}
	return handler, err
}

// Program returns the first word of the command. It is empty for a webhook.
func (h Handler) Program() string {
	if words := append(strings.Fields(h.line), h.command...); len(words) > 0 {
		return words[0]
	}
	return ""
}

// OfSerf converts an entry of Serf's event_handlers into the syntax of Parse. As under Serf, the
// handler runs in a shell, gets only Serf's events, and never runs at the same time as another such
// handler.
func OfSerf(text string) string {
	filter, target := cutFilter(text)
	elements := strings.Split(cmp.Or(filter, "*"), ",")
	for i, element := range elements {
		switch element {
		case "*":
			elements[i] = strings.Join(kinds[:serfKinds], ",")
		case "user:", "query:":
			elements[i] = strings.TrimSuffix(element, ":")
		}
	}
	return strings.Join(elements, ",") + "=serf:" + target
}

// SerfListing returns the commands of Serf's handlers by KIND:NAME, as "serf info" lists them.
func SerfListing(handlers []Handler) map[string]string {
	listing := map[string]string{}
	for _, h := range handlers {
		if slices.Equal(h.filter, kinds[:serfKinds]) {
			h.filter = Filter{"*"}
		}
		for _, element := range h.filter {
			if kind, name, _ := strings.Cut(element, ":"); h.ofSerf {
				listing[kind+":"+name] = h.line
			}
		}
	}
	return listing
}

// Answers reports whether h is a script whose filter names this query.
func (h Handler) Answers(query string) bool {
	return h.command != nil && slices.Contains(h.filter, "query:"+query)
}

// NeedsMap reports whether h's filter names an event that comes from the latency map.
func (h Handler) NeedsMap() bool {
	return slices.Contains(h.filter, "trouble") || slices.Contains(h.filter, "recovered")
}

// NeedsSerf reports whether all events of h's filter come only from package serf.
func (h Handler) NeedsSerf() bool {
	return !slices.ContainsFunc(h.filter, func(element string) bool {
		kind, _, _ := strings.Cut(element, ":")
		return kind != "user" && kind != "query" && kind != "member-reap"
	})
}

// String returns the filter and the program's name. It leaves out the URL and the arguments, which
// may hold secrets.
func (h Handler) String() string {
	target := "webhook"
	if h.command != nil {
		target = h.command[0]
	}
	return strings.Join(h.filter, ",") + "=" + target
}
