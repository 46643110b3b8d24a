//go:build unix

package agent

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestHandlersOfASerfFileAnswerAndAreReloaded(t *testing.T) {
	t.Chdir(t.TempDir())
	configure := func(handler string) {
		os.WriteFile("c.json", fmt.Appendf(nil, `{"event_handlers": [%q]}`, handler), 0o600)
	}
	withTerminals(t, func(t *testing.T, open openFunc) {
		configure("printf zone=$SERF_TAG_ZONE")
		a := open("a", "-stdin -config c.json -tag zone=b")
		a.enter("query where").shows("answer", `"zone=b"`)
		configure("query:uptime=printf long")
		a.hangUp <- syscall.SIGHUP
		a.shows()
		configure("qurey=true")
		a.hangUp <- syscall.SIGHUP
		a.shows(`c.json: -on #1: unknown event \"qurey\"`)
		a.enter("query uptime").shows("answer", `"long"`)
	})
}

func TestHandlerHearsOfAFailureOnceAndWhy(t *testing.T) {
	for _, flags := range []string{"", "-plain"} {
		t.Chdir(t.TempDir())
		os.WriteFile("c.json", []byte(`{"on": "member-failed,trouble=sh:printenv MEMBERLIST_EVENT >>events"}`), 0o600)
		withTerminals(t, func(t *testing.T, open openFunc) {
			open("a", "-config c.json -map always "+flags)
			open("b", flags+" -join "+firstAgent)
			open("c", flags+" -join "+firstAgent).list.Shutdown()
			time.Sleep(2 * time.Minute)
		})
		events, _ := os.ReadFile("events")
		for _, want := range []string{`"name":"c","addr":"10.0.0.3:7946","text":"`, `"event":"member-failed"`, `"event":"trouble"`} {
			if strings.Count(string(events), want) != 1 {
				t.Errorf("with %q, want %s once in:\n%s", flags, want, events)
			}
		}
	}
}

func TestFlagsOfHandlersAndRPCShowNoSecret(t *testing.T) {
	for flags, want := range map[string]string{
		"-on https://SECRET":                         "{on (hidden) flag}",
		"-on true -on truble=https://SECRET":         `-on #2: unknown event "truble"`,
		"-on-timeout 0":                              "must be at least 1ms",
		"-webhook-key-file " + os.DevNull:            "is empty",
		"-serf-rpc :7373":                            "needs -serf-rpc-key-file",
		"-serf-rpc 10.0.0.1:7373":                    "needs -serf-rpc-key-file",
		"-serf-rpc :7373 -serf-rpc-key SECRET":       "{serf-rpc-key (hidden) flag}",
		"-serf-rpc :7373 -serf-rpc-key-file missing": "no such file",
		"-serf-rpc 7373":                             "must be ip:port",
		"-serf-rpc [::1]:7373 -meta x":               "without -plain",
	} {
		o, _, err := parseAgent(t, strings.Fields(flags)...)
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(o.Settings)
		}
		if !strings.Contains(got, want) || strings.Contains(got, "SECRET") {
			t.Errorf("%s: got %s, want %s", flags, got, want)
		}
	}
}

func TestAgentWarnsOfLikelyMistakes(t *testing.T) {
	withTerminals(t, func(t *testing.T, open openFunc) {
		open("a", "-on trouble=true -map on-demand").shows("with -map always")
		open("b", "-tag zone=a,rack=1").shows("its own -tag")
		open("c", "-on true -on sh:/gone").shows("handler #2: /gone: no such file")
	})
}

func TestSerfHandlersHaveNoTimeoutUnlessOneIsSet(t *testing.T) {
	t.Chdir(t.TempDir())
	os.WriteFile("c.json", []byte(`{"on-timeout": "1m"}`), 0o600)
	for flags, want := range map[string]time.Duration{"": 0, "-on-timeout 30s": 30 * time.Second, "-config c.json": time.Minute} {
		if o, _, err := parseAgent(t, strings.Fields(flags)...); err != nil || o.on.SerfTimeout != want {
			t.Errorf("%s: %v, or the timeout is not %v", flags, err, want)
		}
	}
}

func TestNeitherOutputHasAHiddenPayload(t *testing.T) {
	for _, flags := range []string{"", "-json"} {
		withTerminals(t, func(t *testing.T, open openFunc) {
			a, b := open("a", "-hide-payloads -log debug -on cat "+flags), open("b", "-stdin -join "+firstAgent)
			b.enter("event deploy SECRET").enter("event binary SECRET\xff").enter("a SECRET").enter("query echo SECRET").shows("answer", "SECRET")
			if text := a.text(); strings.Contains(text, "SECRET") || strings.Contains(text, "U0VDUkVU") {
				t.Errorf("with %q:\n%s", flags, text)
			}
			a.shows("deploy", "binary", "message", "echo")
		})
	}
}

func TestMemberWithTooLongAnAnswerDoesNotLookMissing(t *testing.T) {
	t.Chdir(t.TempDir())
	os.WriteFile("c.json", []byte(`{"on": ["query:long=printf %03000d 0", "query:cut=printf %09000d 0"]}`), 0o600)
	for _, tt := range []struct{ query, flags, logged string }{
		{"long", "", "-query-response-size-limit"},
		{"cut", "-query-response-size-limit 20000", "less than 8192 bytes"},
	} {
		withTerminals(t, func(t *testing.T, open openFunc) {
			a, b := open("a", "-config c.json "+tt.flags), open("b", tt.flags+" -stdin -join "+firstAgent)
			open("c", "-wires -1 -join "+firstAgent).list.Shutdown()
			b.enter("query " + tt.query).enter("answer short")
			time.Sleep(typingTimeout)
			a.shows("handler has failed", tt.logged)
			b.shows("1 of 3 answered", "missing c  no answer from a\n")
		})
	}
}
