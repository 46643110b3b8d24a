package hooks

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/linkmap"
	"github.com/swimguard/memberlist/serf"
	"github.com/swimguard/memberlist/status"
)

func (r *rig) sendMember(kind serf.EventType, name string) {
	r.send(serf.MemberEvent{Type: kind, Members: []serf.Member{{Name: name, Addr: net.IPv4(10, 0, 0, 2), Port: 7946}}})
}

func TestFormatOfAWebhook(t *testing.T) {
	for text, want := range map[string]string{
		"http://h/x":                               "json /x",
		"http://h/api/v2/alerts":                   "alertmanager /api/v2/alerts",
		"json:http://h/api/v2/alerts":              "json /api/v2/alerts",
		"alertmanager:http://h:9093":               "alertmanager /api/v2/alerts",
		"alertmanager: http://h/am/":               "alertmanager /am/api/v2/alerts",
		"https://hooks.slack.com/services/T/B/x":   "slack /services/T/B/x",
		"https://hooks.slack.com/triggers/T/x":     "json /triggers/T/x",
		"https://discord.com/api/v10/webhooks/1/x": "discord /api/v10/webhooks/1/x",
		"trouble=discord:http://h/?wait=true":      "discord /",

		"https://canary.discord.com/api/webhooks/1/x":      "discord /api/webhooks/1/x",
		"https://ptb.discordapp.com/api/webhooks/1/x":      "discord /api/webhooks/1/x",
		"https://discord.com/api/webhooks/1/x/slack":       "discord /api/webhooks/1/x",
		"https://discord.com/api/webhooks/1/x/slack/":      "discord /api/webhooks/1/x",
		"slack:https://discord.com/api/webhooks/1/x/slack": "slack /api/webhooks/1/x/slack",
		"https://notdiscord.com/api/webhooks/1/x":          "json /api/webhooks/1/x",
	} {
		if h, err := Parse(text); err != nil || h.webhook.format+" "+h.webhook.url.Path != want {
			t.Errorf("%s: got %+v, %v, want %s", text, h.webhook, err, want)
		}
	}
}

func TestRetryAfterIsObeyed(t *testing.T) {
	for _, tt := range []struct {
		code, refusals int
		after, times   string
		failed         float32
	}{
		{429, 1, "30", "[0s 30s]", 0},
		{503, 5, "60", "[0s 1m0s 2m0s 3m0s 4m0s 5m0s]", 0},
		{429, 1, "2.5", "[0s 2.5s]", 0},
		{429, 1, "0", "[0s 1s]", 0},
		{503, 1, "Fri, 01 Jan 2027 00:02:00 GMT", "[0s 2m0s]", 0},
		{429, 9, "99999999999999999999", "[0s 1h0m0s]", 1},
		{503, 9, "NaN", "[0s 1s 5s 21s]", 1},
		{429, 6, "", "[0s 1s 5s 21s 37s 53s 1m9s]", 0},
		{400, 9, "30", "[0s]", 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			r, began := newRig(t, "http://h"), time.Now()
			var times []time.Duration
			r.server = func(w http.ResponseWriter, _ *http.Request) {
				times = append(times, time.Since(began))
				if len(times) <= tt.refusals {
					w.Header().Set("Date", "Fri, 01 Jan 2027 00:00:00 GMT")
					w.Header().Set("Retry-After", tt.after)
					w.WriteHeader(tt.code)
				}
			}
			r.send(serf.UserEvent{})
			time.Sleep(2 * time.Hour)
			r.finish(1-tt.failed, tt.failed, 0, fmt.Sprint(tt.code))
			r.equal(tt.after, times, tt.times)
		})
	}
}

func TestReasonOfARefusalIsLoggedWithoutTheURL(t *testing.T) {
	r := newRig(t, "http://u:secret0@secret1/hook/secret-token?key=secret-key")
	r.server = func(w http.ResponseWriter, request *http.Request) {
		http.Error(w, "no_text\n\x1b at secret1"+request.URL.RequestURI()+" secret-token secret-key secret0"+strings.Repeat("x", 1<<20), 400)
	}
	r.send(serf.UserEvent{})
	r.finish(0, 1, 0, `400 Bad Request: no_text \\x1b at (hidden)`)
	if r.logged.Len() > 2*maxReason {
		t.Errorf("the log has %d bytes", r.logged.Len())
	}
}

// oddNames would be mentions, links or markup in a chat, or would break out of a JSON string.
var oddNames = []string{"web-1", "<!channel>&<@U1>", "@everyone", "*a*_b_~c~[x](http://e)", "```x", `a","b":"\`, strings.Repeat("<😀", 2000)}

// showsNames sends a failure of each odd name to a mock. The mock answers, and returns the text that a reader would see, if any.
func showsNames(t *testing.T, handler, logged string, mock func(http.ResponseWriter, *http.Request) (shown string)) {
	r := newRig(t, handler)
	var shown []string
	r.server = func(w http.ResponseWriter, request *http.Request) {
		if request.Method != http.MethodPost || request.Header.Get("Content-Type") != "application/json" {
			w.WriteHeader(http.StatusBadRequest)
		} else if text := mock(w, request); text != "" {
			shown = append(shown, text)
		}
	}
	for _, name := range oddNames {
		r.sendMember(serf.EventMemberFailed, name)
	}
	if strings.HasPrefix(handler, "slack:") {
		time.Sleep(time.Hour) // in virtual time; the pace ends with Close
	}
	r.finish(float32(len(oddNames)), 0, 0, logged)
	if len(shown) != len(oddNames) {
		t.Fatalf("%d of %d messages are shown", len(shown), len(oddNames))
	}
	r.equal("text", shown[0], "[self] member web-1 (10.0.0.2:7946) has failed")
	unescape := strings.NewReplacer(`\x60`, "`", `\"`, `"`, `\\`, `\`)
	for i, name := range oddNames {
		if !strings.Contains(unescape.Replace(shown[i]), name[:min(len(name), 100)]) {
			t.Errorf("%.100q is shown as %.200q", name, shown[i])
		}
	}
}

func templateHandler(t *testing.T, text string) string {
	file := filepath.Join(t.TempDir(), "a template")
	os.WriteFile(file, []byte(text), 0o600)
	return "template:" + file + " http://h"
}

// The mock has the rules of PagerDuty's Events API v2.
func TestTemplateOfTheManualForPagerDuty(t *testing.T) {
	testkit.NeedsCheckout(t, "../../../..")
	manual, _ := os.ReadFile("../../../../docs/alerts.md")
	handler := templateHandler(t, string(regexp.MustCompile("(?s)\\{\"routing_key\"[^`]*").Find(manual)))
	open := map[string]bool{}
	mock := func(body io.Reader) (shown string) {
		var m struct {
			Routing string `json:"routing_key"`
			Action  string `json:"event_action"`
			Key     string `json:"dedup_key"`
			Payload struct{ Summary, Source, Severity string }
		}
		json.NewDecoder(body).Decode(&m)
		if p := m.Payload; m.Routing == "" || m.Key == "" || len(m.Key) > 255 || p.Summary == "" || len(p.Summary) > 1024 || p.Source == "" ||
			!slices.Contains([]string{"critical", "error", "warning", "info"}, p.Severity) || m.Action != "trigger" && m.Action != "resolve" {
			return ""
		}
		open[m.Key] = m.Action == "trigger"
		return m.Payload.Summary
	}
	showsNames(t, handler, "", func(_ http.ResponseWriter, r *http.Request) string { return mock(r.Body) })
	r := newRig(t, handler)
	r.sendMember(serf.EventMemberJoin, "web-1")
	r.finish(1, 0, 0, "")
	mock(bytes.NewReader(r.posts["h"][0].body))
	r.equal("incidents", []any{len(open), open["member-failed/web-1"], open["member-failed/@everyone"]}, []any{len(oddNames), false, true})
}

// An agent gets member-failed and member-join for each crash, and trouble and recovered once for the whole loop.
func TestRecipesOfTheManualPageOnceForACrashLoop(t *testing.T) {
	testkit.NeedsCheckout(t, "../../../..")
	manual, _ := os.ReadFile("../../../../docs/alerts.md")
	recipes := regexp.MustCompile(`-on '?(\S+)=\S*(?:page\.sh|pagerduty\.json)`).FindAllSubmatch(manual, -1)
	if len(recipes) != 2 {
		t.Fatalf("the manual has %d recipes that page, want 2: a script and PagerDuty", len(recipes))
	}
	for _, recipe := range recipes {
		r := newRig(t, string(recipe[1])+"=http://h")
		finding := status.Event{Finding: &linkmap.Finding{ID: "host a", Symptom: linkmap.Down}}
		r.Handle(Event{Kind: "trouble", Event: finding}, "self", nil)
		for range 3 {
			r.sendMember(serf.EventMemberFailed, "a")
			r.sendMember(serf.EventMemberJoin, "a")
		}
		r.Handle(Event{Kind: "recovered", Event: finding}, "self", nil)
		r.Close(time.Hour)
		var sent []string
		for _, p := range r.posts["h"] {
			sent = append(sent, p.Kind)
		}
		r.equal("events sent by "+string(recipe[0]), sent, "[trouble recovered]")
	}
}

func TestTemplateOfTheManualMakesWhatIsOnlySlowAWarning(t *testing.T) {
	testkit.NeedsCheckout(t, "../../../..")
	manual, _ := os.ReadFile("../../../../docs/alerts.md")
	template := string(regexp.MustCompile("(?s)\\{\"routing_key\"[^`]*").Find(manual))
	for event, want := range map[string]string{
		"trouble slow": "warning", "recovered slow": "warning", "link-slow": "warning", "link-ok": "warning",
		"trouble loss": "critical", "trouble down": "critical", "member-failed": "critical",
	} {
		kind, symptom, hasFinding := strings.Cut(event, " ")
		e := &Event{Kind: kind}
		if hasFinding {
			e.Finding = &linkmap.Finding{Symptom: linkmap.Symptom(symptom)}
		}
		if body, err := fill(template, e); !strings.Contains(string(body), `"severity": "`+want+`"`) {
			t.Errorf("%s: body = %s, error = %v; want the severity %s", event, body, err, want)
		}
	}
}

func TestTemplateIsFilledOnce(t *testing.T) {
	const template = `{"a": {"n": "{{ .Name }}"}, "t": "{{.Tags.my-tag}}{{.Tags.none}}", "ok": {{.Resolved}}{{if .Resolved}}, "k": "$1 {{.Key}}"{{end}}}`
	for kind, want := range map[string]string{
		"member-failed": `{"a": {"n": "{{.Key}}"}, "t": "\"\n", "ok": false}`,
		"member-join":   `{"a": {"n": "{{.Key}}"}, "t": "\"\n", "ok": true, "k": "$1 member-failed/{{.Key}}"}`,
	} {
		e := &Event{Kind: kind, Event: status.Event{Name: "{{.Key}}", Tags: map[string]string{"my-tag": "\"\n"}}}
		if got, err := fill(template, e); string(got) != want || err != nil {
			t.Errorf("%s: got %s, %v", kind, got, err)
		}
	}
}

func TestMistakeInATemplateIsFoundAtTheStart(t *testing.T) {
	for text, want := range map[string]string{
		`{"a": "{{.Tags.role}}"}`:     "<nil>",
		`{{if .Resolved}}{}{{end}}`:   "<nil>",
		`{"a": {{.Name}}}`:            "between quotes",
		`{"a": "{{.Nmae}}"}`:          "Nmae",
		`{"a": {{.Payload}}}`:         "between quotes",
		`{"a": "{{.Name}"}`:           "is unknown",
		`{"a": "{{.Tags.a | js}}"}`:   "is unknown",
		`{{if .Resolved}}`:            "is unknown",
		`{{if .Resolved}}{,{{end}}{}`: "no JSON for member-join",
		" \n":                         "empty",
	} {
		if _, err := Parse(templateHandler(t, text)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}

// alertmanager keeps each alert until its endsAt, and refuses everything while it is down.
type alertmanager struct {
	alerts map[string]alert
	down   bool
}

func (m *alertmanager) serve(w http.ResponseWriter, request *http.Request) {
	var alerts []alert
	json.NewDecoder(request.Body).Decode(&alerts)
	if m.down {
		http.Error(w, "down", http.StatusBadGateway)
		return
	}
	for _, a := range alerts {
		m.alerts[fmt.Sprint(a.Labels)] = a
	}
}

func (m *alertmanager) firing() (all []string) {
	for _, a := range m.alerts {
		if a.EndsAt.After(time.Now()) {
			all = append(all, a.Labels["member"]+a.Labels["symptom"])
		}
	}
	return slices.Sorted(slices.Values(all))
}

func TestAlertsFireForAsLongAsTheirFaultsLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, m := newRig(t, "member-failed,trouble=alertmanager:http://h"), &alertmanager{alerts: map[string]alert{}}
		r.server = func(w http.ResponseWriter, request *http.Request) {
			r.mu.Lock()
			defer r.mu.Unlock()
			m.serve(w, request)
		}
		after := func(d time.Duration, want string, down bool) {
			t.Helper()
			time.Sleep(d)
			synctest.Wait()
			r.mu.Lock()
			defer r.mu.Unlock()
			r.equal("firing", m.firing(), want)
			m.down = down
		}
		found := func(kind string, symptom linkmap.Symptom) {
			e, _ := FromStatus(status.Event{Event: kind, Name: "p", Finding: &linkmap.Finding{ID: "host x", Symptom: symptom}})
			r.Handle(e, "self", nil)
		}
		for _, name := range []string{"a", "b", "c", "d"} {
			r.sendMember(serf.EventMemberFailed, name)
		}
		found("trouble", linkmap.Lossy)
		found("link-slow", linkmap.Slow)
		found("failed", "")
		after(time.Hour, "[a b c d loss p]", false)
		r.sendMember(serf.EventMemberJoin, "a")
		r.sendMember(serf.EventMemberLeave, "b")
		r.sendMember(serf.EventMemberUpdate, "c")
		found("trouble", linkmap.Down)
		after(0, "[c d down p]", true)
		r.sendMember(serf.EventMemberReap, "c")
		r.sendMember(serf.EventMemberFailed, "e")
		found("recovered", linkmap.Down)
		after(2*time.Minute, "[c d down p]", false)
		after(time.Minute, "[d e p]", false)
		after(plainFailure, "[d e]", false)
		r.Close(0)
		after(alertLease, "[]", false)
	})
}

// An Alertmanager that restarts forgets an end that it has not reported yet.
func TestEndOfAnAlertIsRepeatedForItsLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, "member-failed=alertmanager:http://h")
		r.sendMember(serf.EventMemberFailed, "a")
		time.Sleep(time.Second)
		r.sendMember(serf.EventMemberJoin, "a")
		ended := time.Now()
		time.Sleep(time.Hour)
		r.finish(2, 0, 0, "")
		last := r.posts["h"][len(r.posts["h"])-1]
		r.equal("the time from the end to the last request", last.at.Sub(ended), alertLease)
	})
}
