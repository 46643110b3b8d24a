// Command testrun is go test with progress: every ten seconds it names up to three running tests.
// go test itself prints nothing about a package until all of its tests are over. Like go
// test, it shows the output of a test only if the test fails.
//
//	go run ./internal/tools/testrun -race ./...
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"time"
)

func main() {
	test := exec.Command("go", append([]string{"test", "-json"}, os.Args[1:]...)...)
	test.Stderr = os.Stderr
	stdout, err := test.StdoutPipe()
	if err == nil {
		err = test.Start()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "testrun:", err)
		os.Exit(1)
	}
	tick := time.NewTicker(10 * time.Second)
	show(os.Stdout, decode(stdout), tick.C)
	if test.Wait() != nil {
		os.Exit(1)
	}
}

// event is a line of go test -json, which go doc test2json describes.
type event struct {
	Action, Package, Test, Output string
}

// decode reads events until the stream ends or is not JSON any more.
func decode(stream io.Reader) <-chan event {
	events := make(chan event)
	go func() {
		defer close(events)
		lines := json.NewDecoder(bufio.NewReader(stream))
		for {
			var e event
			if lines.Decode(&e) != nil {
				return
			}
			events <- e
		}
	}()
	return events
}

// show prints the results of tests that fail and of packages, and at each tick
// a line with the progress.
func show(w io.Writer, events <-chan event, tick <-chan time.Time) {
	began := time.Now()
	running := map[string]bool{}
	passed, failed := 0, 0
	output := map[string]map[string][]byte{} // by package and test; "" is the package itself
	for {
		select {
		case <-tick:
			names := slices.Sorted(maps.Keys(running))
			fmt.Fprintf(w, "%5.0f s  %d passed, %d failed, running: %s\n",
				time.Since(began).Seconds(), passed, failed, strings.Join(names[:min(3, len(names))], ", "))
		case e, more := <-events:
			if !more {
				return
			}
			texts := output[e.Package]
			name := path.Base(e.Package) + "." + e.Test
			line := strings.TrimSpace(e.Output)
			switch {
			case e.Action == "build-output":
				fmt.Fprint(w, e.Output)
			case e.Action == "start":
				output[e.Package] = map[string][]byte{}
			case e.Action == "run" && !strings.Contains(e.Test, "/"):
				running[name] = true
			case strings.HasPrefix(line, "--- PASS: "), strings.HasPrefix(line, "--- SKIP: "):
				// Later output under the name of this test is the panic of another test.
				delete(texts, e.Test)
			case e.Action == "output" && line != "PASS" && !strings.HasPrefix(line, "=== "):
				texts[e.Test] = append(texts[e.Test], e.Output...)
			case e.Test != "" && e.Action == "pass":
				passed++
				delete(running, name)
			case e.Test != "" && e.Action == "skip":
				delete(running, name)
			case e.Test != "" && e.Action == "fail":
				failed++
				delete(running, name)
				w.Write(texts[e.Test])
				delete(texts, e.Test)
			case e.Action == "fail": // the package: everything that has not been shown
				for _, test := range slices.Sorted(maps.Keys(texts)) {
					w.Write(texts[test])
				}
			case e.Action == "pass", e.Action == "skip":
				w.Write(texts[""])
			}
		}
	}
}
