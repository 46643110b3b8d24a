// Package script runs tests that are files of commands, each with its expected output.
//
//	# What the commands below test.
//
//	command key=value flag
//	further input lines
//	----
//	expected output
//
// A blank line ends the output. With the flag -rewrite the tests write the actual output
// into the files: review the diff. Each such test needs a line in writers.txt.
package script

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Command is one command of a script.
type Command struct {
	Pos   string // file:line, for messages
	Line  string // all arguments, separated by single blanks
	Name  string
	Args  []string          // arguments without "="
	Named map[string]string // arguments of the form key=value
	Input []string          // the lines between the command and its output
}

// Arg returns the value of the argument name=value. If there is no such argument, it returns "otherwise".
func (c Command) Arg(name, otherwise string) string {
	if v, ok := c.Named[name]; ok {
		return v
	}
	return otherwise
}

// Walk runs every file that matches pattern as a subtest. It calls newRunner once for
// each file to get the function that runs a command and returns its output. If no file
// matches, the test fails.
func Walk(t *testing.T, pattern string, newRunner func(t *testing.T) func(Command) string) {
	files, err := filepath.Glob(pattern)
	if err != nil || len(files) == 0 {
		t.Fatalf("no scripts match %s (%v)", pattern, err)
	}
	for _, file := range files {
		name := strings.TrimSuffix(filepath.Base(file), ".txt")
		t.Run(name, func(t *testing.T) { runFile(t, file, newRunner(t)) })
	}
}

func runFile(t *testing.T, file string, run func(Command) string) {
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	steps, err := parse(file, string(data))
	if err != nil {
		t.Fatal(err)
	}
	rewrite := Rewrites(t)
	var out strings.Builder
	for _, s := range steps {
		out.WriteString(s.text)
		if s.cmd.Name == "" {
			continue
		}
		got := strings.TrimRight(run(s.cmd), "\n")
		if got != "" {
			got += "\n"
		}
		if !rewrite {
			what := fmt.Sprintf("the output of %q", strings.TrimSpace(s.cmd.Name+" "+s.cmd.Line))
			Compare(t, Recording{File: file, Line: s.wantLine, What: what, Text: s.want}, got)
		}
		out.WriteString("----\n" + got)
	}
	if rewrite {
		if err := os.WriteFile(file, []byte(out.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// step is a command with the text before its output, or the text at the end of the file.
type step struct {
	text     string
	cmd      Command
	want     string
	wantLine int // where want begins in the file
}

func parse(file, data string) ([]step, error) {
	var steps []step
	var cur step
	lines := strings.Split(strings.TrimRight(data, "\n"), "\n")
	for i := 0; i < len(lines); i++ {
		line := lines[i]
		blankBetweenSteps := strings.TrimSpace(line) == "" && cur.cmd.Name == ""
		if strings.HasPrefix(line, "#") || blankBetweenSteps {
			cur.text += line + "\n"
			continue
		}
		if cur.cmd.Name == "" {
			cur.cmd = parseCommand(line)
			cur.cmd.Pos = fmt.Sprintf("%s:%d", file, i+1)
			cur.text += line + "\n"
			continue
		}
		if line != "----" {
			cur.cmd.Input = append(cur.cmd.Input, line)
			cur.text += line + "\n"
			continue
		}
		cur.wantLine = i + 2
		for i++; i < len(lines) && strings.TrimSpace(lines[i]) != ""; i++ {
			cur.want += lines[i] + "\n"
		}
		i-- // the blank line belongs to the text of the next step
		steps = append(steps, cur)
		cur = step{}
	}
	if cur.cmd.Name != "" {
		return nil, fmt.Errorf("%s: command without ----", cur.cmd.Pos)
	}
	return append(steps, cur), nil
}

func parseCommand(line string) Command {
	fields := strings.Fields(line)
	c := Command{Line: strings.Join(fields[1:], " "), Name: fields[0], Named: map[string]string{}}
	for _, f := range fields[1:] {
		if k, v, ok := strings.Cut(f, "="); ok {
			c.Named[k] = v
		} else {
			c.Args = append(c.Args, f)
		}
	}
	return c
}

// Section checks the part of a document that is generated from the code. It lies between
// the lines "<!-- name: made by make golden -->" and "<!-- end of name -->".
// A text without content fails the test, also with -rewrite.
func Section(t *testing.T, file, name, want string) {
	t.Helper()
	SectionLike(t, file, name, want, unchanged)
}

// SectionLike is Section for a text that differs from run to run. The texts are compared
// after essence has removed what differs.
func SectionLike(t *testing.T, file, name, want string, essence func(text string) string) {
	t.Helper()
	if isEmpty(want) {
		t.Fatalf("%s: the text generated for the section %s is empty:\n%s", file, name, want)
	}
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	begin, end := "<!-- "+name+": made by make golden -->\n", "<!-- end of "+name+" -->"
	before, rest, ok := strings.Cut(string(data), begin)
	got, after, ok2 := strings.Cut(rest, end)
	if !ok || !ok2 {
		t.Fatalf("%s has no section %s", file, name)
	}
	if !Rewrites(t) {
		line := strings.Count(before+begin, "\n") + 1
		Compare(t, Recording{File: file, Line: line, What: fmt.Sprintf("the section %q", name), Text: got, essence: essence}, want)
		return
	}
	if essence(got) == essence(want) {
		return
	}
	if err := os.WriteFile(file, []byte(before+begin+want+end+after), 0o644); err != nil {
		t.Fatal(err)
	}
}

var (
	codeFence = regexp.MustCompile("(?m)^```.*$")
	tableHead = regexp.MustCompile(`(?m)^\|.*\n\|[-:| ]+$`)
)

// isEmpty reports whether Markdown has nothing but code fences and heads of tables, which a
// generator writes even if it has found nothing.
func isEmpty(text string) bool {
	text = codeFence.ReplaceAllString(text, "")
	text = tableHead.ReplaceAllString(text, "")
	return strings.TrimSpace(text) == ""
}
