package agent

import (
	"os"
	"runtime"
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
