//go:build unix

package main

import (
	"bufio"
	"io"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// piped is a run of the command whose standard output and error go into one pipe, as into a log.
type piped struct {
	t     *testing.T
	lines *bufio.Scanner
}

func startPiped(t *testing.T, line string) piped {
	t.Helper()
	cmd := exec.Command(command, strings.Fields(line)...)
	out, in := io.Pipe()
	cmd.Stdout = in
	cmd.Stderr = in
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	late := time.AfterFunc(patience, func() { out.Close() })
	t.Cleanup(func() {
		late.Stop()
		out.Close()
		cmd.Process.Kill()
		cmd.Wait()
	})
	return piped{t, bufio.NewScanner(out)}
}

// until returns the output up to the line by which it has shown all these texts.
func (p piped) until(texts ...string) (output string) {
	p.t.Helper()
	for _, text := range texts {
		for !strings.Contains(output, text) {
			if !p.lines.Scan() {
				p.t.Fatalf("the output lacks %q:\n%s", text, output)
			}
			output += p.lines.Text() + "\n"
		}
	}
	return output
}
