//go:build unix

package hooks

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// A program that cannot run is refused. A line for the shell is never refused, and gets a warning only if it would fail.
func TestScriptThatCannotRunIsFoundAtTheStart(t *testing.T) {
	t.Chdir(t.TempDir())
	const fine = "<nil>"
	for _, tt := range []struct {
		text            string
		mode            os.FileMode
		direct, byShell string
	}{
		{"#!/bin/sh\ntrue\n", 0o700, fine, fine},
		{"#! /usr/bin/env sh\n", 0o700, fine, fine},
		{"#!/bin/sh -e", 0o700, fine, fine},
		{"\x7fELF\x00\r\n", 0o700, fine, fine},
		{"true\n", 0o700, "make #!/bin/sh its first line", fine},
		{"\n#!/bin/sh\n", 0o700, "does not begin with #!", fine},
		{"", 0o700, "does not begin with #!", fine},
		{"true\r\n", 0o700, "CRLF", "CRLF"},
		{"#!/bin/sh\r\n", 0o700, "CRLF", "CRLF"},
		{"#!/bin/sh -e\r\n", 0o700, "CRLF", "CRLF"},
		{"#!/usr/bin/env sh\r\n", 0o700, "CRLF", "CRLF"},
		{"\xef\xbb\xbf#!/bin/sh\n", 0o700, "byte order mark", "byte order mark"},
		{"\xff\xfe#\x00!\x00", 0o700, "UTF-16", "UTF-16"},
		{"#!/bin/sh\n", 0o600, "chmod +x", "chmod +x"},
		{"#!/no/python\n", 0o700, `interpreter "/no/python"`, `interpreter "/no/python"`},
		{"#!/usr/bin/env no-python\n", 0o700, `interpreter "no-python"`, `interpreter "no-python"`},
		{"#!sh\n", 0o700, "#!/usr/bin/env sh", "#!/usr/bin/env sh"},
	} {
		os.Remove("h")
		os.WriteFile("h", []byte(tt.text), tt.mode)
		if _, err := Parse("user=./h x"); !strings.Contains(fmt.Sprint(err), tt.direct) {
			t.Errorf("%q: got %v, want %s", tt.text, err, tt.direct)
		}
		for _, text := range []string{OfSerf("user=./h x"), "sh:'./h'|cat", "sh:exec ./h"} {
			if h, err := Parse(text); err != nil || !strings.Contains(fmt.Sprint(h.Obstacle()), tt.byShell) {
				t.Errorf("%s with %q: got %v and %v, want %s", text, tt.text, err, h.Obstacle(), tt.byShell)
			}
		}
	}
}

func TestObstaclesOfLines(t *testing.T) {
	t.Chdir(t.TempDir())
	os.WriteFile("dos.sh", []byte("true\r\n"), 0o600)
	for line, want := range map[string]string{
		"cd /; ./x": "", "A=SECRET env": "", "if x; then y; fi": "", "{ x; }": "", "$HOME/x": "", "~/x": "", "f () { :; }; f": "",
		"exec >log; x": "", "2>log true": "", ". ./x": "", "sh -c x": "", "sh <x": "", "sh; x": "", "": "",
		"./gone SECRET":   "./gone: no such file in the working folder",
		"no-such-program": "is not in the PATH; install it",
		"dos.sh":          "write ./dos.sh",
		"sh dos.sh":       "CRLF",
		"/bin/sh /gone":   "/gone: no such file",
		"/":               "is a folder",
	} {
		h, err := Parse(OfSerf("user=" + line))
		if err != nil {
			t.Errorf("Parse(%q) = %v, want no error", line, err)
		}
		got := h.Obstacle()
		if (got == nil) != (want == "") || !strings.Contains(fmt.Sprint(got), want) {
			t.Errorf("the obstacle of %q is %v, want %q (empty for none)", line, got, want)
		}
		if strings.Contains(fmt.Sprint(got), "SECRET") {
			t.Errorf("the obstacle of %q is %v, want it without the secret", line, got)
		}
	}
	if err := (Handler{command: []string{"/no/sh", "-c", "true"}, line: "true"}).Obstacle(); !strings.Contains(fmt.Sprint(err), "no shell") {
		t.Errorf("without a shell: %v", err)
	}
}
