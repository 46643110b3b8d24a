package hooks

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/swimguard/memberlist/internal/httpapi"
	"github.com/swimguard/memberlist/serf"
	"github.com/swimguard/memberlist/status"
)

// Event is what a handler receives.
type Event struct {
	status.Event
	// Kind is an element of kinds. In JSON it replaces the field Event of status.Event.
	Kind     string `json:"event"`
	Observer string `json:"observer"` // this node; Runner.Handle sets it

	cluster string // Settings.Cluster
	ownTags map[string]string
	ltime   serf.LamportTime
	payload []byte
	query   *serf.Query

	// A serf.MemberEvent becomes one Event for each member, but Serf's handlers expect one call for
	// all. So the first Event has them all in the field together, and the others have follows set.
	together []Event
	follows  bool
}

// FromSerf returns an Event for each member of e, or one for a user event or query.
func FromSerf(e serf.Event) (all []Event) {
	out := Event{Event: status.Event{Time: time.Now()}, Kind: e.EventType().String()}
	switch e := e.(type) {
	case serf.MemberEvent:
		for _, m := range e.Members {
			out.Name = m.Name
			out.Addr = m.Address()
			out.Tags = m.Tags
			out.follows = len(all) > 0
			all = append(all, out)
		}
		if len(all) > 1 {
			all[0].together = slices.Clone(all)
		}
		return all
	case serf.UserEvent:
		out.Topic = e.Name
		out.ltime = e.LTime
		out.payload = e.Payload
	case *serf.Query:
		out.Topic = e.Name
		out.ltime = e.LTime
		out.payload = e.Payload
		out.Name = e.SourceNode()
		out.query = e
	}
	out.Payload, out.PayloadBase64 = httpapi.TextOrBase64(out.payload)
	return []Event{out}
}

// FromStatus converts an event of package status. ok is false unless it is about a member, a
// finding or a link.
func FromStatus(e status.Event) (out Event, ok bool) {
	kind, ok := map[string]string{"joined": "member-join", "left": "member-leave", "failed": "member-failed", "updated": "member-update"}[e.Event]
	if !ok {
		kind = e.Event
		ok = slices.Contains(kinds[serfKinds:], e.Event)
	}
	return Event{Event: e, Kind: kind}, ok
}

func (e Event) isMessage() bool { return e.Kind == "user" || e.Kind == "query" }

// isPrivate reports whether a handler's output for e must stay out of the log, because it may
// repeat the payload or be the answer to a query.
func (e Event) isPrivate() bool { return e.query != nil || len(e.payload) > 0 }

// loggable returns a script's output for the log, or only its length if e is private.
func (e Event) loggable(output []byte) string {
	if e.isPrivate() && len(output) > 0 {
		return fmt.Sprintf("(%d bytes, hidden because they may hold a payload)", len(output))
	}
	return string(output)
}

func (e Event) json() []byte {
	data, _ := json.Marshal(e) // marshalling an Event cannot fail
	return data
}

// input returns the standard input of a script.
func (e Event) input(ofSerf bool) (input []byte) {
	switch {
	case ofSerf && e.together != nil:
		for _, member := range e.together {
			input = append(input, member.input(false)...)
		}
		return input
	case e.Finding != nil:
		return append(e.json(), '\n')
	case strings.HasPrefix(e.Kind, "member-"):
		var tags []string
		for _, key := range slices.Sorted(maps.Keys(e.Tags)) {
			tags = append(tags, key+"="+e.Tags[key])
		}
		ip, _, _ := net.SplitHostPort(e.Addr)
		return fmt.Appendf(nil, "%s\t%s\t%s\t%s\n", escape(e.Name), ip, escape(e.Tags["role"]), escape(strings.Join(tags, ",")))
	case len(e.payload) == 0 || bytes.HasSuffix(e.payload, []byte("\n")):
		return e.payload
	}
	return append(slices.Clip(e.payload), '\n') // the shell's read fails without a final newline
}

// maxVariable limits the size of MEMBERLIST_EVENT. Linux refuses to start a process with an
// environment variable of 128 KiB.
const maxVariable = 100 << 10

var (
	notInNames = regexp.MustCompile(`[^A-Z0-9_]`)
	control    = regexp.MustCompile(`\p{Cc}`)

	// notInherited matches the environment variables that scripts do not inherit: the agent's
	// settings, which may hold keys, and variables that a script would mistake for a part of the
	// event.
	notInherited = regexp.MustCompile(`^(MEMBERLIST_|SERF_(TAG|USER|QUERY)_|NOTIFY_SOCKET=)`)
)

func (e Event) environment() []string {
	env := slices.DeleteFunc(os.Environ(), notInherited.MatchString)
	set := func(name string, value any) { env = append(env, name+"="+escape(fmt.Sprint(value))) }
	set("SERF_EVENT", e.Kind)
	set("SERF_SELF_NAME", e.Observer)
	set("SERF_SELF_ROLE", e.ownTags["role"])
	for _, key := range slices.Sorted(maps.Keys(e.ownTags)) {
		set("SERF_TAG_"+notInNames.ReplaceAllString(strings.ToUpper(key), "_"), e.ownTags[key])
	}
	switch e.Kind {
	case "user":
		set("SERF_USER_EVENT", e.Topic)
		set("SERF_USER_LTIME", e.ltime)
	case "query":
		set("SERF_QUERY_NAME", e.Topic)
		set("SERF_QUERY_LTIME", e.ltime)
	}
	if len(e.json()) > maxVariable {
		e.Finding = nil // it may list thousands of members; standard input still has it
	}
	return append(env, "MEMBERLIST_EVENT="+string(e.json()))
}

// escape writes control characters as \t, \n or \x00, so that text from the network cannot begin a
// new field or line.
func escape(text string) string {
	return control.ReplaceAllStringFunc(text, func(c string) string { return strings.Trim(strconv.Quote(c), `"`) })
}
