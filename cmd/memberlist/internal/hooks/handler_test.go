package hooks

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

func TestParse(t *testing.T) {
	t.Setenv("PATH", filepath.Dir(writeRecorder(t, t.TempDir()+"/go")))
	for text, want := range map[string]string{
		"go env A=SECRET":                        "*=go",
		"member-failed,trouble=go SECRET":        "member-failed,trouble=go",
		"user:a/b c,query=go":                    "user:a/b c,query=go",
		"https://SECRET/x?a,b=SECRET":            "*=webhook",
		"trouble=http://u:SECRET@h/?a=b":         "trouble=webhook",
		"sh:A=SECRET env | cat":                  "*=" + shell("")[0],
		OfSerf("query:load=uptime | cut SECRET"): "query:load=" + serfShell("")[0],
		OfSerf("echo a=SECRET"):                  "member-join,member-leave,member-failed,member-update,member-reap,user,query=",
		"member-dead=https://SECRET":             `unknown event "member-dead"; use member-join,`,
		"user,trouble:x=go":                      `unknown event "trouble:x"`,
		"user=":                                  "a program, sh:COMMAND or a URL is missing",
		"sh: ":                                   "a program, sh:COMMAND or a URL is missing",
		"go env | cat SECRET":                    "quotes, pipes and variables need a shell",
		"no-such-program SECRET":                 "no-such-program is not in the PATH",
		OfSerf("user:,query:=x"):                 "user,query=",
		OfSerf("user:a="):                        "user:a=",
		"slack:SECRET":                           "a webhook must be",
		"slak:https://SECRET":                    "a webhook must be",
		"template:https://SECRET":                "write template:FILE URL",
		"user=alertmanager:http://SECRET":        "an alert for Alertmanager begins with",
		"htps://SECRET":                          "a webhook must be",
		"http://::1:8080/SECRET":                 "a webhook must be a URL that begins with http:// or https://, with brackets",
		"https://h:SECRET/":                      "a webhook must be",
	} {
		h, err := Parse(text)
		got := fmt.Sprint(h)
		if err != nil {
			got = err.Error()
		}
		if !strings.HasPrefix(got, want) || strings.Contains(got, "SECRET") {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestFilter(t *testing.T) {
	for text, want := range map[string]string{
		"": "user:a user:b query:a trouble", "*": "user:a user:b query:a trouble",
		"user": "user:a user:b", "user:a,trouble": "user:a trouble", "query:a": "query:a", "recovered": "",
	} {
		f, err := ParseFilter(text)
		var got []string
		for _, e := range []string{"user:a", "user:b", "query:a", "trouble"} {
			if kind, topic, _ := strings.Cut(e, ":"); f.Matches(kind, topic) {
				got = append(got, e)
			}
		}
		if err != nil || strings.Join(got, " ") != want {
			t.Errorf("%q selects %v (%v), want %s", text, got, err, want)
		}
	}
}

func TestAdviceForAChainAndForATemplateWithoutAFile(t *testing.T) {
	for text, want := range map[string]string{"user=one && two": "need a shell", "user=template:http://127.0.0.1:1/ http://127.0.0.1:1/": "write template:FILE URL"} {
		if _, err := Parse(text); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v", text, err)
		}
	}
}
