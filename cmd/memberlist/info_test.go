package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/agent"
)

// fixedAnswers is an agent that answers by the path, and with null for all other paths.
type fixedAnswers map[string]any

func (f fixedAnswers) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	err := json.NewEncoder(w).Encode(f[r.URL.Path])
	return w.Result(), err
}

// An older agent lists no problems, so the warning comes from its settings.
func TestInfoWarnsOfPlaintextAtAnOlderAgent(t *testing.T) {
	for value, want := range map[string]bool{"send": true, "accept": true, "refuse": false} {
		older := fixedAnswers{"/v1/agent/info": agent.Info{Config: []agent.Setting{{Name: "name", Value: "a"}, {Name: "plaintext", Value: value}}}}
		var out strings.Builder
		exit := run(strings.Fields("info -agent http://a"), streams{out: &out, err: &out, transport: older})
		if exit != exitOK || strings.Contains(out.String(), "a stranger can join") != want {
			t.Errorf("-plaintext %s: status %d, %q", value, exit, &out)
		}
	}
}
