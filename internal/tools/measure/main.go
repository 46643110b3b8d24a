// Command measure runs the commands in docs/measurements.md, and writes their tables into that page.
// `make measure` calls it in the root of the checkout, with the names of parts or with none.
//
// A part of the page looks like this:
//
//	<!-- NAME: made by make measure (KIND, 5 min) -->
//
//	    COMMAND
//
//	the table, and when it was measured
//	<!-- end of NAME -->
//
// Parts of the kind "quiet" run first and alone, because other load changes their figures. The others
// run two at a time, the longest first, each on half of the processors. A part of the kind "on request"
// runs only if it is named. checks.go has further parts, which write no table. The name "tables" stands
// for the default parts without those.
package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

const page = "docs/measurements.md"

type part struct {
	name, kind, command string
	minutes             int
}

var partPattern = regexp.MustCompile(`(?s)<!-- (\S+): made by make measure \(([a-z ]+), (\d+) min\) -->\n\n    ([^\n]+)\n(.*?)<!-- end of `)

func main() {
	log.SetFlags(log.Ltime)
	if err := run(os.Args[1:]); err != nil {
		log.Fatal(err)
	}
}

func run(names []string) error {
	text, err := os.ReadFile(page)
	if err != nil {
		return err
	}
	parts, err := choose(string(text), names)
	if err != nil {
		return err
	}
	// Only changed Go files and go.mod count as changes, because each part changes the documents.
	commit, err := exec.Command("git", "rev-parse", "--short", "HEAD").Output()
	if err != nil {
		return fmt.Errorf("git rev-parse: %w", err)
	}
	origin := "commit " + strings.TrimSpace(string(commit))
	if exec.Command("git", "diff", "--quiet", "HEAD", "--", "*.go", "*go.mod").Run() != nil {
		origin += " with changes"
	}
	origin += fmt.Sprintf(", %s on %s/%s, %d × %s", runtime.Version(), runtime.GOOS, runtime.GOARCH, runtime.NumCPU(), processor())

	failures := make([]error, len(parts))
	var running sync.WaitGroup
	places := make(chan struct{}, 2)
	for i, p := range parts {
		if p.kind == "quiet" {
			failures[i] = p.measure(origin)
			continue
		}
		places <- struct{}{}
		running.Go(func() {
			failures[i] = p.measure(origin)
			<-places
		})
	}
	running.Wait()
	return errors.Join(failures...)
}

// choose returns the named parts, or the default ones, in the order in which run starts them.
func choose(text string, names []string) ([]part, error) {
	var inPage, quiet, others []part
	all := []string{"tables"}
	for _, m := range partPattern.FindAllStringSubmatch(text, -1) {
		p := part{name: m[1], kind: m[2], command: m[4]}
		p.minutes, _ = strconv.Atoi(m[3])
		inPage = append(inPage, p)
		if slices.Contains(names, "tables") && p.kind != "on request" {
			names = append(names, p.name)
		}
	}
	for _, p := range slices.Concat(inPage, checks) {
		all = append(all, p.name)
		switch {
		case !slices.Contains(names, p.name) && (len(names) > 0 || p.kind == "on request"):
		case p.kind == "quiet":
			quiet = append(quiet, p)
		default:
			others = append(others, p)
		}
	}
	for _, name := range names {
		if !slices.Contains(all, name) {
			return nil, fmt.Errorf("there is no part %q; the parts are: %s", name, strings.Join(all, " "))
		}
	}
	slices.SortStableFunc(others, func(a, b part) int { return b.minutes - a.minutes })
	return append(quiet, others...), nil
}

// processor returns the model of the processor. Only Linux tells the model.
func processor() string {
	info, _ := os.ReadFile("/proc/cpuinfo")
	if m := regexp.MustCompile(`model name\s*: (.*)`).FindSubmatch(info); m != nil {
		return strings.NewReplacer("(R)", "", "(TM)", "", " Processor", "", " @", "").Replace(string(m[1]))
	}
	return "unknown processor"
}

var writing sync.Mutex // guards the page

// missedTarget matches the messages of test/internal/target. With MEASURE_TARGETS=report, a command
// prints them without failing, so its exit status tells whether the run broke.
var missedTarget = regexp.MustCompile(`Missed target: .*`)

// measure runs the command and writes its table into the page. It returns an error if the command
// fails or a figure misses its target. The page then still gets the table. It notes only a failure,
// because it defines no targets.
func (p part) measure(origin string) error {
	log.Printf("%s begins, and takes about %d min", p.name, p.minutes)
	var out bytes.Buffer
	cmd := exec.Command("sh", "-c", p.command)
	cmd.Env = append(os.Environ(), "GOFLAGS="+strings.TrimSpace(os.Getenv("GOFLAGS")+" -count=1"), "MAKEFLAGS=")
	cmd.Env = append(cmd.Env, "MEASURE_TARGETS=report")
	if p.kind == "computes" {
		// On a virtual clock few goroutines are ready at a time, and waking threads for them can double the cost.
		cmd.Env = append(cmd.Env, fmt.Sprint("GOMAXPROCS=", max(1, runtime.GOMAXPROCS(0)/2)))
	}
	cmd.Stdout = io.MultiWriter(&out, os.Stdout)
	cmd.Stderr = cmd.Stdout
	began := time.Now()
	failed := cmd.Run()
	log.Printf("%s has ended after %v", p.name, time.Since(began).Round(time.Second))
	output := strings.ReplaceAll(out.String(), "v0.7.0", "`hashicorp/memberlist`")
	result := table(output)
	if result == "" {
		return fmt.Errorf("%s: %w", p.name, cmp.Or(failed, errors.New("the command has printed no table")))
	}
	result = fmt.Sprintf("\n%s\nMeasured on %s: %s.", result, began.UTC().Format(time.DateOnly), origin)
	if failed != nil {
		failed = fmt.Errorf("%s: %w", p.name, failed)
		result += " **The command failed**, so the table may be incomplete or wrong."
	}
	for _, message := range missedTarget.FindAllString(output, -1) {
		failed = errors.Join(failed, fmt.Errorf("%s: %s", p.name, message))
	}
	if slices.Contains(checks, p) {
		return failed
	}
	writing.Lock()
	defer writing.Unlock()
	text, err := os.ReadFile(page)
	if err != nil {
		return err
	}
	for _, at := range partPattern.FindAllSubmatchIndex(text, -1) {
		if string(text[at[2]:at[3]]) == p.name {
			return errors.Join(failed, os.WriteFile(page, slices.Concat(text[:at[10]], []byte(result+"\n"), text[at[11]:]), 0o644))
		}
	}
	return fmt.Errorf("%s is no longer in %s", p.name, page)
}

var (
	benchmarkName   = regexp.MustCompile(`^Benchmark\w+/(.+?)(-\d+)?\s*\t`)
	benchmarkFigure = regexp.MustCompile(`\t *([\d.]+) (\S+)`)
)

// table merges all tables and benchmark results in a command's output into one Markdown table.
// Rows with the same first cell become one row. Columns with the same head become one column.
func table(output string) string {
	var rows, columns, head []string
	corner, cells := "", map[[2]string]string{}
	set := func(row, column, cell string) {
		if !slices.Contains(rows, row) {
			rows = append(rows, row)
		}
		if !slices.Contains(columns, column) {
			columns = append(columns, column)
		}
		cells[[2]string{row, column}] = cell
	}
	lines := strings.Split(output+"\n", "\n")
	for i, line := range lines {
		if name := benchmarkName.FindStringSubmatch(line); name != nil {
			for _, m := range benchmarkFigure.FindAllStringSubmatch(line, -1) {
				set(strings.ReplaceAll(name[1], "_", " "), m[2], m[1])
			}
		}
		line, ok := strings.CutPrefix(strings.TrimSpace(line), "| ")
		if !ok {
			continue
		}
		row := strings.Split(strings.TrimSuffix(line, "|"), "|")
		for k := range row {
			row[k] = strings.TrimSpace(row[k])
		}
		if strings.HasPrefix(strings.TrimSpace(lines[i+1]), "|---") {
			head, corner = row, row[0]
			continue
		}
		for k := 1; k < min(len(row), len(head)); k++ {
			set(row[0], head[k], row[k])
		}
	}
	if len(rows) == 0 {
		return ""
	}
	text := "| " + corner + " | " + strings.Join(columns, " | ") + " |\n|---|" + strings.Repeat("--:|", len(columns)) + "\n"
	for _, row := range rows {
		text += "| " + row + " |"
		for _, column := range columns {
			text += " " + cells[[2]string{row, column}] + " |"
		}
		text += "\n"
	}
	return strings.ReplaceAll(text, "|  ", "| ")
}
