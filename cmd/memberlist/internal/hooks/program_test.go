package hooks

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/swimguard/memberlist/serf"
)

// writeRecorder writes a script that appends the name of the user event and its first argument to the file "out".
func writeRecorder(t *testing.T, name string) (path string) {
	text := "#!/bin/sh\necho $SERF_USER_EVENT $1 >>out\n"
	if runtime.GOOS == "windows" {
		name, text = name+".bat", "@echo %SERF_USER_EVENT% %~1 >>out\r\n"
	}
	path = filepath.FromSlash(name)
	os.MkdirAll(filepath.Dir(path), 0o700)
	if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
		t.Fatal(err)
	}
	return path
}

// wantRecorded calls a handler for a user event, and checks the file "out".
func wantRecorded(t *testing.T, handler, event, want string) {
	t.Helper()
	os.Remove("out")
	r := newRig(t, handler)
	r.send(serf.UserEvent{Name: event})
	r.finish(1, 0, 0, "")
	out, _ := os.ReadFile("out")
	r.equal(handler, strings.TrimSpace(string(out)), want)
}

func TestProgramWithBlanksInItsPath(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	os.Mkdir("Program", 0o700)
	for _, name := range []string{"./Program Files/h", dir + "/two  blanks/my hook", "./Bob's hooks/h"} {
		path := writeRecorder(t, name)
		for _, program := range []string{path, `"` + path + `"`} {
			wantRecorded(t, program, "deploy", "deploy")
			wantRecorded(t, "user="+program+" now", "deploy", "deploy now")
		}
	}
}

func TestBeginningOfAPathIsNotRunInItsPlace(t *testing.T) {
	t.Chdir(t.TempDir())
	writeRecorder(t, "./Program")
	wantRecorded(t, writeRecorder(t, "./Program Files/h"), "deploy", "deploy")
}

func TestSerfHandlerRunsInTheShellOfTheSystem(t *testing.T) {
	t.Chdir(t.TempDir())
	wantRecorded(t, OfSerf(writeRecorder(t, "./h")), "deploy", "deploy")
	wantRecorded(t, OfSerf(`user="`+writeRecorder(t, "./my hooks/h")+`" "a b"`), "deploy", "deploy a b")
	wantRecorded(t, OfSerf("cd . && echo line>out"), "deploy", "line")
}
