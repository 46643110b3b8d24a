package hooks

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/swimguard/memberlist/serf"
)

func TestNetworkTextIsNoCommandForCmd(t *testing.T) {
	t.Chdir(t.TempDir())
	const name, escaped = `a&echo b|"%OS%"`, `a\x26echo b\x7c\x22\x25OS\x25\x22`
	path := writeRecorder(t, "./h")
	for _, handler := range []string{path, `.\h`, OfSerf(path), OfSerf("echo %SERF_USER_EVENT% >out")} {
		wantRecorded(t, handler, name, escaped)
	}
	r := newRig(t, OfSerf("echo %MEMBERLIST_EVENT% >json"))
	r.send(serf.UserEvent{Name: `"|` + name})
	r.finish(1, 0, 0, "")
	var e Event
	data, _ := os.ReadFile("json")
	json.Unmarshal(data, &e)
	r.equal("name in "+string(data), e.Topic, `"|`+name)
}
