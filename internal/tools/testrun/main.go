// Command testrun is go test with progress: every ten seconds it names up to three running tests.
// go test itself prints nothing about a package until all of its tests are over. Like go
// test, it shows the output of a test only if the test fails. Its last lines name what has failed.
//
//	go run ./internal/tools/testrun -race ./...
//
// The argument after -beside lists the folders of other modules. These are tested one after
// another, beside the current module, with the arguments that follow the list.
//
//	go run ./internal/tools/testrun -p 3 ./... -beside 'dropin view' -short ./...
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"
)

func main() {
	if !run(os.Stdout, os.Args[1:]) {
		os.Exit(1)
	}
}

// run reports whether all tests have passed.
func run(w io.Writer, args []string) bool {
	var modules, moduleArgs []string
	if i := slices.Index(args, "-beside"); i >= 0 && i+1 < len(args) {
		modules = strings.Fields(args[i+1])
		moduleArgs = args[i+2:]
		args = args[:i]
	}
	events := make(chan event)
	var senders sync.WaitGroup
	senders.Go(func() { testModule(".", args, events) })
	senders.Go(func() {
		for _, dir := range modules {
			testModule(dir, moduleArgs, events)
		}
	})
	go func() {
		senders.Wait()
		close(events)
	}()

	r := newReport(w)
	began := time.Now()
	tick := time.Tick(10 * time.Second)
	for {
		select {
		case <-tick:
			fmt.Fprintf(w, "%5.0f s  %s\n", time.Since(began).Seconds(), r.progress())
		case e, more := <-events:
			if !more {
				return r.finish()
			}
			r.add(e)
		}
	}
}

// event is a line of go test -json, which go doc test2json describes.
type event struct {
	Action, Package, Test, Output, FailedBuild string
}

// commandFailed is the action for a go test that has failed without naming a package.
const commandFailed = "command-failed"

// testModule runs go test in dir, and sends its events.
func testModule(dir string, args []string, events chan<- event) {
	test := exec.Command("go", append([]string{"test", "-C", dir, "-json"}, args...)...)
	test.Stderr = os.Stderr
	stdout, err := test.StdoutPipe()
	if err == nil {
		err = test.Start()
	}
	explained := false
	if err == nil {
		decode(stdout, func(e event) {
			explained = explained || e.Action == "fail"
			events <- e
		})
		err = test.Wait()
	}
	if err != nil && !explained {
		events <- event{Action: commandFailed, Output: fmt.Sprintf("go test -C %s (%v)", dir, err)}
	}
}

// decode reads events until the stream ends. A line that is not JSON counts as output of the build.
func decode(stream io.Reader, handle func(event)) {
	lines := bufio.NewReader(stream)
	for {
		line, err := lines.ReadBytes('\n')
		var e event
		if json.Unmarshal(line, &e) != nil {
			e = event{Action: "build-output", Output: string(line)}
		}
		handle(e)
		if err != nil {
			return
		}
	}
}
