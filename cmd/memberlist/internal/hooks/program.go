package hooks

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

var (
	quotedProgram = regexp.MustCompile(`^(?:"([^"]+)"|'([^']+)')(?:\s|$)`)
	anyWord       = regexp.MustCompile(`\S+`)
)

// cutProgram splits a command that begins with a word. certain says that the program stands in quotes or is a
// file, so that none of its characters is meant for a shell.
//
// A path with blanks often arrives without its quotes, because the user's shell has removed them. The longest
// path that exists counts, so that a C:\Program.exe cannot take the place of what is in C:\Program Files.
func cutProgram(command string) (program, arguments string, certain bool) {
	if m := quotedProgram.FindStringSubmatch(command); m != nil {
		return m[1] + m[2], command[len(m[0]):], true
	}
	words := anyWord.FindAllStringIndex(command, -1)
	first := words[0][1]
	for _, word := range slices.Backward(words) {
		// Windows resolves ".." without looking at the folder before it, so an argument could lead to another file.
		if path := command[:word[1]]; !strings.Contains(path[first:], "..") && isPathOfFile(path) {
			return path, command[len(path):], true
		}
	}
	return command[:first], command[first:], false
}

func isPathOfFile(path string) bool {
	if filepath.Base(path) == path {
		return false
	}
	if info, err := os.Stat(path); err == nil {
		return !info.IsDir()
	}
	_, err := exec.LookPath(path) // on Windows it adds an extension
	return err == nil
}

// parseCommand returns a program that can run, and its arguments.
func parseCommand(command string) ([]string, error) {
	const ofShell = "|;<>$`'\""
	program, arguments, certain := cutProgram(command)
	words := append([]string{program}, strings.Fields(arguments)...)
	programNeedsShell := !certain && strings.ContainsAny(program, ofShell)
	if programNeedsShell || strings.ContainsAny(arguments, ofShell) || slices.Contains(words, "&&") {
		return nil, errors.New("quotes, pipes and variables need a shell; write sh: before the command")
	}
	return words, checkProgram(program, false)
}
