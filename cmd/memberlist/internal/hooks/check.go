package hooks

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
)

// Obstacle returns an error, with advice, if h is likely to fail on this host. Callers should warn
// and still accept h, because a shell command may expect a failure, and a missing file may be
// installed before the first event.
func (h Handler) Obstacle() error {
	if h.webhook != nil {
		if h.webhook.url.Scheme == "https" && !hasAuthorities() {
			return errors.New("this host has no certificate authorities, which HTTPS needs; install ca-certificates, or set SSL_CERT_FILE")
		}
		return nil
	}
	if h.line == "" {
		return checkScriptOfShell(h.command)
	}
	if _, err := exec.LookPath(h.command[0]); err != nil {
		return fmt.Errorf("this host has no shell %s; install one, or give -on a program in place of a line for the shell", h.command[0])
	}
	words := plainWords(h.line)
	if len(words) == 0 || builtIn.MatchString(words[0]) {
		return nil
	}
	if err := checkProgram(words[0], true); err != nil {
		return err
	}
	return checkScriptOfShell(words)
}

func hasAuthorities() bool {
	pool, err := x509.SystemCertPool()
	return err == nil && !pool.Equal(x509.NewCertPool())
}

var (
	// plainWord matches the first word of a shell command, if the shell would not expand it. One of
	// the three capture groups has the word without its quotes.
	plainWord = regexp.MustCompile(`^\s*(?:([\pL\pN_./+-]+)|'([^']+)'|"([^"$\x60\\]+)")(?:\s|$|[;&|<>])`)

	// builtIn matches the shell's built-in commands and keywords, which need no program file.
	builtIn = regexp.MustCompile(`^(\.|alias|case|cd|command|declare|echo|eval|exit|export|false|for|function|getopts|hash|if|kill|let|local|printf|pwd|read|readonly|return|set|shift|source|test|time|trap|true|type|ulimit|umask|unset|until|wait|while|\d+)$`)

	isShell = regexp.MustCompile(`(^|/)(a|ba|da|k|z)?sh$`).MatchString
)

// plainWords returns the leading words of a shell command, up to the first one that the shell might
// interpret.
func plainWords(line string) (words []string) {
	if strings.Contains(line, "()") { // the line defines a function
		return nil
	}
	line = strings.TrimPrefix(line, "exec ")
	for m := plainWord.FindStringSubmatch(line); m != nil; m = plainWord.FindStringSubmatch(line) {
		words = append(words, m[1]+m[2]+m[3])
		line = line[len(m[0]):]
		if !strings.HasSuffix(m[0], " ") {
			break
		}
	}
	return words
}

// checkScriptOfShell checks the script file in a command such as "bash page.sh". It returns nil for
// other commands.
func checkScriptOfShell(words []string) error {
	if len(words) < 2 || !isShell(words[0]) || strings.ContainsAny(words[1][:1], "-+") {
		return nil
	}
	if _, err := os.Stat(words[1]); errors.Is(err, fs.ErrNotExist) {
		return notFound(words[1])
	}
	return checkText(words[1], readHead(words[1]))
}

// checkProgram returns an error if the system cannot run the program name. byShell says that a
// shell starts it, which also works for a script without #!.
func checkProgram(name string, byShell bool) error {
	path, err := exec.LookPath(name)
	shellMayFindIt := runtime.GOOS == "windows" || errors.Is(err, exec.ErrDot)
	if byShell && shellMayFindIt {
		return nil // the shell may find a program that LookPath does not
	} else if err != nil {
		return notRunnable(name, err)
	}
	head := readHead(path)
	if runtime.GOOS == "windows" || head == nil {
		return nil
	}
	return checkFirstLine(name, head, byShell)
}

// checkFirstLine checks the #! line of a program, and the interpreter that it names. head is the
// beginning of the file.
func checkFirstLine(name string, head []byte, byShell bool) error {
	first, _, _ := strings.Cut(string(head), "\n")
	line, hasInterpreter := strings.CutPrefix(first, "#!")
	words := strings.Fields(line)
	if !hasInterpreter || len(words) == 0 {
		// A file with a zero byte is a binary, and needs no #!.
		if err := checkText(name, head); err != nil || byShell || bytes.IndexByte(head, 0) >= 0 {
			return err
		}
		return fmt.Errorf("%s does not begin with #! and an interpreter; make #!/bin/sh its first line", name)
	}
	// Check for Windows line ends only where they do harm. Some interpreters, such as perl, ignore
	// a carriage return after an option.
	viaEnv := filepath.Base(words[0]) == "env" && len(words) > 1 && !strings.HasPrefix(words[1], "-")
	endsInInterpreter := len(words) == 1 && !strings.HasSuffix(line, " \r")
	if endsInInterpreter || viaEnv || isShell(words[0]) {
		if err := checkText(name, head); err != nil {
			return err
		}
	}
	return checkInterpreter(name, words, viaEnv)
}

// checkInterpreter checks that this host can run the interpreter of a script. words is the script's
// first line after #!.
func checkInterpreter(name string, words []string, viaEnv bool) error {
	interpreters := words[:1]
	if viaEnv && len(words) > 2 && runtime.GOOS == "linux" {
		return fmt.Errorf("%s gives env several words, which Linux passes as one; write #!/usr/bin/env -S", name)
	} else if viaEnv {
		interpreters = words[:2]
	}
	for _, interpreter := range interpreters {
		if _, err := exec.LookPath(interpreter); err != nil && !errors.Is(err, exec.ErrDot) {
			return fmt.Errorf("%s needs the interpreter %.80q, which this host cannot run; install it, or correct the first line", name, interpreter)
		}
	}
	if !strings.Contains(words[0], "/") {
		return fmt.Errorf("%s names its interpreter without a folder; write #!/usr/bin/env %.80s", name, words[0])
	}
	return nil
}

// checkText returns an error if the beginning of a script shows a Windows text format: UTF-16, a
// byte order mark or CRLF.
func checkText(name string, head []byte) error {
	switch first, _, _ := strings.Cut(string(head), "\n"); {
	case strings.HasPrefix(first, "\xff\xfe") || strings.HasPrefix(first, "\xfe\xff"):
		return fmt.Errorf("%s is in UTF-16; save it as UTF-8 without a byte order mark", name)
	case strings.HasPrefix(first, "\xef\xbb\xbf"):
		return fmt.Errorf("%s begins with a byte order mark (BOM); save it as UTF-8 without one, or run dos2unix on it", name)
	case strings.HasSuffix(first, "\r") && !strings.Contains(first, "\x00"):
		return fmt.Errorf("%s has the line ends of Windows (CRLF); save it with LF, or run dos2unix on it", name)
	}
	return nil
}

// notRunnable turns an error of exec.LookPath into one that says what to do.
func notRunnable(name string, err error) error {
	switch info, errStat := os.Stat(name); {
	case errors.Is(err, exec.ErrNotFound) && errStat == nil && !info.IsDir():
		return fmt.Errorf("%s is not in the PATH; for the file in the working folder, write ./%[1]s", name)
	case errors.Is(err, exec.ErrNotFound):
		return fmt.Errorf("%s is not in the PATH; install it, or give its whole path", name)
	case errors.Is(err, fs.ErrNotExist):
		return notFound(name)
	case errStat == nil && info.IsDir():
		return fmt.Errorf("%s is a folder; name a program in it", name)
	case errStat == nil && errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%s is not executable for the agent's user; run chmod +x on it", name)
	}
	return err
}

func notFound(name string) error {
	if folder, err := os.Getwd(); err == nil && !filepath.IsAbs(name) {
		return fmt.Errorf("%s: no such file in the working folder %s; give its whole path", name, folder)
	}
	return fmt.Errorf("%s: no such file; install it, or correct the path", name)
}

// maxHead is how many bytes of a #! line Linux reads.
const maxHead = 256

// readHead returns the beginning of a regular file, or nil if it cannot be read. That is not an
// error, because a binary can run without read permission.
func readHead(path string) []byte {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	f, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer f.Close()
	head, _ := io.ReadAll(io.LimitReader(f, maxHead))
	return head
}
