package agent

import (
	"strings"
	"testing"
)

func TestJSONLogEscapesControlCharacters(t *testing.T) {
	var log strings.Builder
	a := &Agent{o: &Options{JSON: true}, process: Process{Err: &log}, cancel: func() {}}
	if err := a.openLog(); err != nil {
		t.Fatal(err)
	}
	a.log.Warn("Received event: a\x1b\x7f\u009b")
	a.close()
	if want := `a\u001b\u007f\u009b`; !strings.Contains(log.String(), want) {
		t.Errorf("the log is %q, want it to contain %q", &log, want)
	}
}
