package hooks

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"text/template"
	"time"

	"github.com/swimguard/memberlist/internal/usertext"
	"github.com/swimguard/memberlist/linkmap"
	"github.com/swimguard/memberlist/status"
)

// fields are what a template can use. Each text is escaped for a place between the quotes of a JSON string, so that
// text from the network cannot add to the body.
type fields struct {
	Event, Time, Observer, Cluster, Name, Addr, Topic, Payload, Text, Summary, Key string

	Tags     map[string]string
	Resolved bool
}

// The limits are those of PagerDuty, in bytes.
const (
	maxSummary = 1024
	maxKey     = 255
)

func fieldsOf(e *Event) fields {
	key := e.alertKey()
	if len(key) > maxKey {
		key = fmt.Sprintf("%x", sha256.Sum256([]byte(key)))
	}
	f := fields{
		Event: e.Kind, Time: e.Time.UTC().Format(time.RFC3339), Observer: inString(e.Observer), Cluster: inString(e.cluster),
		Name: inString(e.Name), Addr: inString(e.Addr), Topic: inString(e.Topic), Payload: inString(e.Payload), Text: inString(e.Text),
		Summary: inString(shorten(e.summary(), maxSummary)), Key: inString(key), Tags: map[string]string{}, Resolved: e.endsAlert(),
	}
	for name, value := range e.Tags {
		f.Tags[inString(name)] = inString(value)
	}
	return f
}

func inString(text string) string {
	quoted, _ := json.Marshal(text) // JSON refuses no string
	return string(quoted[1 : len(quoted)-1])
}

// readTemplate returns the function that makes bodies from the text/template in a file, and the file's text. It tries
// each kind of event, so that a mistake shows at the start.
func readTemplate(path string) (body func(*Event) ([]byte, error), source string, err error) {
	text, err := usertext.ReadFile(path)
	if err != nil {
		return nil, "", err
	} else if len(usertext.Trim(text)) == 0 {
		return nil, "", fmt.Errorf("the template %s is empty", path)
	}
	t, err := template.New(path).Option("missingkey=zero").Parse(text)
	if err != nil {
		return nil, "", err
	}
	body = func(e *Event) ([]byte, error) {
		var out bytes.Buffer
		if err := t.Execute(&out, fieldsOf(e)); err != nil {
			return nil, err
		}
		data := bytes.TrimSpace(out.Bytes())
		if err := json.Unmarshal(data, new(json.RawMessage)); err != nil && len(data) > 0 {
			return nil, fmt.Errorf(`the template %s makes no JSON for %s: %w; a field stands between quotes, as in "{{.Name}}"`, path, e.Kind, err)
		}
		return data, nil
	}
	for _, kind := range kinds {
		sample := status.Event{Name: "name", Addr: "192.0.2.1:7946", Topic: "topic", Payload: "0", Text: "text", Finding: &linkmap.Finding{}}
		if _, err := body(&Event{Event: sample, Kind: kind, Observer: "observer"}); err != nil {
			return nil, "", err
		}
	}
	return body, text, nil
}
