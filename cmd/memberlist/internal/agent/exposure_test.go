package agent

import (
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/layer"
	"github.com/swimguard/memberlist/internal/problem"
)

func TestAgentNamesWhatIsUnprotected(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("files have no mode")
	}
	t.Chdir(t.TempDir())
	os.Chmod(writeIn(t, ".", "a.json", `{"encrypt_key": "MDEyMzQ1Njc4OWFiY2RlZg=="}`), 0o644)
	withTerminals(t, func(t *testing.T, open openFunc) {
		a := open("a", "-config a.json -bind 0.0.0.0 -on user=true")
		a.shows("a.json has a secret (encrypt_key), and is open to all users")
		a.answers("GET /v1/info", 200, `"problems":[]`)
		os.Chmod(writeIn(t, ".", "pager", `{"routing_key": "abc"}`), 0o644)
		writeIn(t, ".", "c.json", `{"on": "user=template:pager http://127.0.0.1:1/"}`)
		open("c", "-config c.json -key "+strings.Repeat("0a", 16)).shows("file=pager", "in the list of processes")
		b := open("b", "-bind 0.0.0.0 -on user=true")
		time.Sleep(10 * time.Second)
		b.shows("weak-protection", "can trigger its event handlers")
	})
}

func TestFailedReloadIsAProblemUntilTheNextOne(t *testing.T) {
	t.Chdir(t.TempDir())
	writeIn(t, ".", "a.json", `{}`)
	withTerminals(t, func(t *testing.T, open openFunc) {
		a := open("a", "-config a.json")
		for _, step := range [][2]string{{`{`, `"code":"reload-failed"`}, {`{}`, `"problems":[]`}} {
			writeIn(t, ".", "a.json", step[0])
			a.hangUp <- os.Interrupt
			a.shows()
			a.answers("GET /v1/info", 200, step[1])
		}
	})
}

func TestSeedsThatAReloadRemovesLeaveNoTrace(t *testing.T) {
	t.Chdir(t.TempDir())
	writeIn(t, ".", "a.json", `{"join": "10.0.0.2"}`)
	withTerminals(t, func(t *testing.T, open openFunc) {
		a := open("a", "-config a.json")
		reload := func(settings string) {
			time.Sleep(time.Minute)
			writeIn(t, ".", "a.json", settings)
			a.hangUp <- os.Interrupt
			time.Sleep(time.Minute)
		}
		reload(`{"join": "file:missing"}`)
		a.answers("GET /v1/info", 200, "-join gives no address")
		open("stranger", "")
		reload(`{}`)
		a.answers("GET /v1/info", 200, `alone, healthy"`)
	})
}

func TestWhichSettingsGetAWarning(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("files have no mode")
	}
	key := strings.Repeat("0a", 16)
	for _, tt := range []struct {
		settings string
		mode     os.FileMode
		want     string
	}{
		{`{"label": "blue"}`, 0o644, ""},
		{`{"on": "user=http://127.0.0.1:1/"}`, 0o644, ""},
		{`{"on": "user=https://127.0.0.1:1/"}`, 0o644, "has a secret"},
		{`{"key": "` + key + `"}`, 0o600, ""},
		{`{"key": "` + key + `", "plaintext": "accept"}`, 0o600, "a stranger can join"},
	} {
		path := writeIn(t, t.TempDir(), "a.json", tt.settings)
		os.Chmod(path, tt.mode)
		o, _, err := parseAgent(t, "-config", path, "-bind", "127.0.0.1")
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		o.warnOfMistakes(func(text string, _ ...any) { got += text }, "")
		if !strings.Contains(got, tt.want) || tt.want == "" && got != "" {
			t.Errorf("%s with mode %v: warnings = %q, want %q in them (none if that is empty)", tt.settings, tt.mode, got, tt.want)
		}
	}
}

func TestHandlersAreExposedUntilAReloadRemovesThem(t *testing.T) {
	inFolderWith(t, map[string]string{"a.json": `{"on": "user=sh:exit"}`})
	withTerminals(t, func(t *testing.T, open openFunc) {
		open("local", "-config a.json -bind 127.0.0.1").answers("GET /v1/info", 200, `"problems":[]`)
		a := open("a", "-config a.json -bind 0.0.0.0")
		a.answers("GET /v1/info", 200, "weak-protection")
		writeIn(t, ".", "a.json", `{}`)
		a.hangUp <- os.Interrupt
		a.shows()
		a.answers("GET /v1/info", 200, `"problems":[]`)
	})
}

func TestUnsavedTagsAreAProblemUntilTheyAreSaved(t *testing.T) {
	t.Chdir(t.TempDir())
	withTerminals(t, func(t *testing.T, open openFunc) {
		a := open("a", "")
		for _, path := range []string{"missing/tags", "tags"} {
			a.tags.path = path
			a.tags.save(Tags{"role": "web"})
			if got := layer.Of(a.list).Problems.IsRaised(problem.Storage); got != (path != "tags") {
				t.Errorf("after saving to %s: storage problem = %v, want %v; status: %v", path, got, !got, a.list.Status())
			}
		}
	})
}

func TestOpenRPCPortIsAProblem(t *testing.T) {
	withTerminals(t, func(t *testing.T, open openFunc) {
		a := open("a", "")
		exposed := &Agent{o: &Options{Config: new(memberlist.Config)}, list: a.list} // listens nowhere
		exposed.o.rpc.open = true
		exposed.checkExposure()
		a.answers("GET /v1/info", 200, "no rpc_auth")
	})
}
