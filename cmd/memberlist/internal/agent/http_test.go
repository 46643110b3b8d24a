package agent

import (
	"io"
	"runtime"
	"strings"
	"testing"
)

func TestTerminalGetsTheToken(t *testing.T) {
	if runtime.GOOS == "js" {
		t.Skip("no sockets")
	}
	o, _, err := parseAgent(t, "-bind", "127.0.0.1:0", "-http", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	a, err := Start(o, Process{Out: &out, Err: io.Discard, OutIsTerminal: true})
	if err != nil {
		t.Fatal(err)
	}
	a.close()
	if want := "/#token=" + a.token; a.token == "" || !strings.Contains(out.String(), want) {
		t.Errorf("the agent prints %q, want %q in it", &out, want)
	}
}
