package agent

import (
	"os"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestChangedTagsStayUntilTheConfigurationChangesThem(t *testing.T) {
	t.Chdir(t.TempDir())
	writeIn(t, ".", "a.json", `{"tags": {"zone": "a", "rack": "1", "old": "x", "v": "1"}}`)
	const flags = "-config a.json -tags-file tags"
	withTerminals(t, func(t *testing.T, open openFunc) {
		a := open("a", flags)
		a.answers(`POST /v1/agent/tags {"set": {"drain": "yes", "rack": "2", "v": "2"}, "delete": ["old"]}`, 200, "")
		a.answers("POST /v1/agent/reload", 200, `"reloaded"`)
		a.answers("POST /v1/agent/tags", 200, `{"drain":"yes","rack":"2","v":"2","zone":"a"}`)

		writeIn(t, ".", "a.json", `{"tags": {"zone": "a", "rack": "1", "old": "x", "v": "3"}, "label": "x"}`)
		a.answers("POST /v1/agent/reload", 200, "a restart is needed for -label")
		a.answers("POST /v1/agent/tags", 200, `{"drain":"yes","rack":"2","v":"3","zone":"a"}`)

		writeIn(t, ".", "tags", `{"drain": "yes", "rack": "2", "v": "3", "zone": "by hand"}`)
		writeIn(t, ".", "tags.base", "")
		a.answers("POST /v1/agent/reload", 200, "")
		a.answers("POST /v1/agent/tags", 200, `{"drain":"yes","rack":"2","v":"3","zone":"by hand"}`)

		writeIn(t, ".", "a.json", `{"tgas": {}}`)
		a.answers("POST /v1/agent/reload", 409, "unknown key")

		writeIn(t, ".", "a.json", `{"tags": {"rack": "1", "old": "x", "v": "3", "new": "y"}}`)
		open("restarted", flags).answers("POST /v1/agent/tags", 200, `{"drain":"yes","new":"y","rack":"2","v":"3"}`)
	})
}

func TestTagsThatCannotBeSavedCostAWarning(t *testing.T) {
	t.Chdir(t.TempDir())
	withTerminals(t, func(t *testing.T, open openFunc) {
		a := open("a", "-tags-file later/tags")
		a.answers(`POST /v1/agent/tags {"set": {"a": "1"}}`, 200, `{"a":"1"}`)
		a.shows("WARN", "the tags are not saved")
		os.Mkdir("later", 0o700)
		a.answers("POST /v1/agent/reload", 200, "")
		if text, err := os.ReadFile("later/tags"); string(text) != "{\n  \"a\": \"1\"\n}" {
			t.Errorf("the file has %q: %v", text, err)
		}
	})
}

func TestRestartedAgentGetsNoEventTwice(t *testing.T) {
	for _, flags := range []string{"", "-snapshot s"} {
		t.Chdir(t.TempDir())
		withTerminals(t, func(t *testing.T, open openFunc) {
			a, b := open("a", ""), open("b", "-leave-on-terminate=false -join "+firstAgent+" "+flags)
			a.answers(`POST /v1/agent/event {"topic": "old"}`, 200, "")
			for began := time.Now(); !strings.Contains(b.text(), "event     old"); time.Sleep(time.Millisecond) {
				if time.Since(began) > time.Minute {
					t.Fatalf("the event has not come:\n%s", b.text())
				}
			}
			atPowerCut, _ := os.ReadFile("s")
			b.stop <- syscall.SIGTERM
			time.Sleep(time.Minute)
			b.shows("exit stopped without leaving")
			writeIn(t, ".", "s", string(atPowerCut))
			a.answers(`POST /v1/agent/event {"topic": "missed"}`, 200, "")
			time.Sleep(time.Minute)

			b = open("b", flags)
			time.Sleep(2 * time.Minute)
			a.answers(`POST /v1/agent/event {"topic": "new"}`, 200, "")
			time.Sleep(time.Minute)
			if screen := b.text(); strings.Contains(screen, "event     old") || strings.Contains(screen, "event     missed") != (flags != "") {
				t.Errorf("with %q:\n%s", flags, screen)
			}
			b.shows("event     new")
		})
	}
}

func TestRetriesEndTheAgentAtTheirLimit(t *testing.T) {
	withTerminals(t, func(t *testing.T, open openFunc) {
		a := open("a", "-retry-join 10.9.9.9 -retry-interval 1h -retry-max 2")
		time.Sleep(119 * time.Minute)
		if strings.Contains(a.text(), "exit") {
			t.Fatalf("too early:\n%s", a.text())
		}
		time.Sleep(2 * time.Minute)
		a.shows("exit cannot join: -retry-max is reached")
	})
}

func TestSerfsLimitsAndTimesTakeEffect(t *testing.T) {
	withTerminals(t, func(t *testing.T, open openFunc) {
		a := open("a", "-user-event-size-limit 900 -reconnect-timeout 1m -tombstone-timeout 10m")
		a.answers(`POST /v1/agent/event {"topic": "x", "payload": "`+strings.Repeat("x", 800)+`"}`, 200, "")
		open("fails", "-skip-leave-on-interrupt -replay -join "+firstAgent).stop <- os.Interrupt
		late := open("leaves", "-replay -join "+firstAgent)
		late.shows("event     x")
		late.stop <- os.Interrupt
		for _, want := range []int{2, 1} {
			time.Sleep(6 * time.Minute)
			if len(a.node.Members()) != want {
				t.Errorf("the members are %v, want %d", a.node.Members(), want)
			}
		}
	})
}

func TestReloadWithTooManyTagsChangesNothing(t *testing.T) {
	t.Chdir(t.TempDir())
	long := strings.Repeat("x", 300)
	writeIn(t, ".", "a.json", `{"key": "`+strings.Repeat("0a", 16)+`"}`)
	withTerminals(t, func(t *testing.T, open openFunc) {
		a := open("a", "-config a.json")
		a.answers(`POST /v1/agent/tags {"set": {"a": "`+long+`"}}`, 200, "")
		writeIn(t, ".", "a.json", `{"key": "`+strings.Repeat("0b", 16)+`", "tags": {"b": "`+long+`"}}`)
		a.answers("POST /v1/agent/reload", 409, "may take 512")
		if key := a.o.Config.Keyring.GetPrimaryKey(); key[0] != 0x0a {
			t.Errorf("the key is %x", key)
		}
	})
}
