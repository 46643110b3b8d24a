package agent

import (
	"os"
	"runtime"
	"strings"
	"testing"
	"time"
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
