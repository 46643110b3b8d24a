package hooks

import (
	"errors"
	"fmt"
	"net/url"
	"os/exec"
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
	text    string // what was parsed
	filter  Filter
	command []string // nil for a webhook
	webhook *url.URL
}

// filterPrefix does not match the = in a command's arguments or in a URL.
var filterPrefix = regexp.MustCompile(`^(|[\w*-]+|[\w*-]+,[^=]*|(user|query):[^=]*)=`)

func cutFilter(text string) (filter, target string) {
	prefix := filterPrefix.FindString(text)
	return strings.TrimSuffix(prefix, "="), strings.TrimSpace(text[len(prefix):])
}

// Parse reads [EVENTS=]TARGET. TARGET is a program with its arguments, sh: and a line for the shell, or a URL. The
// error does not repeat a URL or an argument, because these often hold a secret.
func Parse(text string) (h Handler, err error) {
	filter, target := cutFilter(text)
	if h.filter, err = ParseFilter(filter); err != nil {
		return h, err
	}
	h.text = text
	line, forShell := strings.CutPrefix(target, "sh:")
	switch words := strings.Fields(line); {
	case len(words) == 0:
		err = errors.New("a program, sh:COMMAND or a URL is missing")
	case forShell:
		h.command = shell(line)
	case strings.Contains(words[0], "://"):
		h.webhook, err = url.Parse(target)
		if err != nil || h.webhook.Hostname() == "" || h.webhook.Scheme != "http" && h.webhook.Scheme != "https" {
			err = errors.New("a webhook must be a URL that begins with http:// or https://")
		}
	case strings.ContainsAny(line, "|;<>$`'\"") || slices.Contains(words, "&&"):
		err = errors.New("quotes, pipes and variables need a shell; write sh: before the command")
	default:
		h.command = words
		_, err = exec.LookPath(words[0])
	}
	return h, err
}

// OfSerf turns one of Serf's event_handlers into a text for Parse. As under Serf, it runs in a shell and gets only Serf's events.
func OfSerf(text string) string {
	filter, target := cutFilter(text)
	if filter == "" || filter == "*" {
		filter = strings.Join(kinds[:serfKinds], ",")
	}
	return filter + "=sh:" + target
}

// Answers reports whether h is a script whose filter names this query.
func (h Handler) Answers(query string) bool {
	return h.command != nil && slices.Contains(h.filter, "query:"+query)
}

// NeedsMap reports whether h's filter names an event that comes from the map.
func (h Handler) NeedsMap() bool {
	return slices.Contains(h.filter, "trouble") || slices.Contains(h.filter, "recovered")
}

// String leaves out the URL and the arguments.
func (h Handler) String() string {
	target := "webhook"
	if h.command != nil {
		target = h.command[0]
	}
	return strings.Join(h.filter, ",") + "=" + target
}
