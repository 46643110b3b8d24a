package hooks

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/swimguard/memberlist/internal/usertext"
	"github.com/swimguard/memberlist/linkmap"
	"github.com/swimguard/memberlist/status"
)

// Webhook templates support a small subset of the syntax of text/template. That package is not
// used, because it keeps the linker from removing unused methods, which would make the command 2 MB
// larger.
var (
	choice = regexp.MustCompile(`(?s){{ *if \.Resolved *}}(.*?)(?:{{ *else *}}(.*?))?{{ *end *}}`)
	action = regexp.MustCompile(`{{([^{}"\n]*)(}})?`)
)

// These are PagerDuty's limits for an alert's summary and key, in bytes.
const (
	maxSummary = 1024
	maxKey     = 255
)

// fieldsOf returns what a template can use, beside the tags.
func fieldsOf(e *Event) map[string]string {
	key := e.alertKey()
	if len(key) > maxKey {
		key = fmt.Sprintf("%x", sha256.Sum256([]byte(key)))
	}
	severity := "critical"
	if alertOf[e.Kind] == "link-slow" || e.Finding != nil && e.Finding.Symptom == linkmap.Slow {
		severity = "warning"
	}
	return map[string]string{
		".Event": e.Kind, ".Time": e.Time.UTC().Format(time.RFC3339), ".Observer": e.Observer, ".Cluster": e.cluster,
		".Name": e.Name, ".Addr": e.Addr, ".Topic": e.Topic, ".Payload": e.Payload, ".Text": e.Text,
		".Summary": shorten(e.summary(), maxSummary), ".Key": key, ".Resolved": strconv.FormatBool(e.endsAlert()),
		".Severity": severity,
	}
}

// fill expands a template for e. Each value is escaped for use inside a JSON string, and is not
// expanded again, so that text from the network cannot change the structure of the body.
func fill(template string, e *Event) (body []byte, err error) {
	branch := "$2"
	fields := fieldsOf(e)
	if e.endsAlert() {
		branch = "$1"
	}
	text := action.ReplaceAllStringFunc(choice.ReplaceAllString(template, branch), func(found string) string {
		inner, closed := strings.CutSuffix(found[len("{{"):], "}}")
		value, known := fields[strings.TrimSpace(inner)]
		if tag, isTag := strings.CutPrefix(strings.TrimSpace(inner), ".Tags."); isTag {
			value = e.Tags[tag]
			known = !strings.Contains(tag, " ")
		}
		if err == nil && !(known && closed) {
			err = fmt.Errorf("%.40q is unknown; use {{if .Resolved}}A{{else}}B{{end}}, {{.Tags.KEY}} or one of %s", found, strings.Join(slices.Sorted(maps.Keys(fields)), " "))
		}
		quoted, _ := json.Marshal(value) // marshalling a string cannot fail
		return string(quoted[1 : len(quoted)-1])
	})
	body = []byte(strings.TrimSpace(text))
	if err != nil || len(body) == 0 {
		return nil, err
	} else if err := json.Unmarshal(body, new(json.RawMessage)); err != nil {
		return nil, fmt.Errorf(`it makes no JSON for %s: %w; a field stands between quotes, as in "{{.Name}}"`, e.Kind, err)
	}
	return body, nil
}

// cutTemplate splits "FILE URL" at the last space or tab, so the file name may contain spaces.
func cutTemplate(target string) (file, url string) {
	blank := strings.LastIndexAny(target, " \t")
	return strings.TrimSpace(target[:blank+1]), target[blank+1:]
}

// TemplateFile returns the path of the template that a handler uses, or "". text is in the syntax
// of Parse.
func TemplateFile(text string) (file string) {
	_, target := cutFilter(text)
	if rest, ok := strings.CutPrefix(target, "template:"); ok {
		file, _ = cutTemplate(rest)
	}
	return file
}

// readTemplate reads a template file. It expands the template for the beginning and the end of a
// sample alert, so that a mistake is reported when the agent starts.
func readTemplate(path string) (string, error) {
	template, err := usertext.ReadFile(path)
	if err != nil {
		return "", err
	} else if usertext.Trim(template) == "" {
		return "", fmt.Errorf("the template %s is empty", path)
	}
	sample := status.Event{Name: "name", Addr: "192.0.2.1:7946", Topic: "topic", Payload: "payload", Text: "text"}
	for _, kind := range []string{"member-failed", "member-join"} {
		if _, err := fill(template, &Event{Event: sample, Kind: kind, Observer: "observer"}); err != nil {
			return "", fmt.Errorf("the template %s: %w", path, err)
		}
	}
	return template, nil
}
