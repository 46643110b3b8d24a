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

// cutProgram splits a non-empty command into the program and its arguments. certain is true if the
// program is quoted or names an existing file, so that none of its characters is shell syntax.
//
// A path with spaces often arrives without its quotes, because the user's shell has removed them.
// The longest prefix that is an existing file wins, so that C:\Program.exe cannot be run instead of
// a program in C:\Program Files.
func cutProgram(command string) (program, arguments string, certain bool) {
	if m := quotedProgram.FindStringSubmatch(command); m != nil {
		return m[1] + m[2], command[len(m[0]):], true
	}
	words := anyWord.FindAllStringIndex(command, -1)
	first := words[0][1]
	for _, word := range slices.Backward(words) {
		// Refuse ".." after the first word. Windows resolves it without checking that the folder
		// before it exists, so an argument could select another file.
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

// parseCommand splits a command that runs without a shell into the program and its arguments. It
// fails if the command needs a shell, or the program cannot run.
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
