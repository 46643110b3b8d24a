package netns

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
)

// comparison is a table with a column for each library.
type comparison struct {
	t         *testing.T
	libraries []library
	rows      [][]string
}

// newComparison returns a table that is printed in Markdown when the test ends. Rows without a
// result are left out.
func newComparison(t *testing.T, title string, libraries []library) *comparison {
	if skip != "" {
		t.Skip(skip)
	}
	c := &comparison{t: t, libraries: libraries}
	t.Cleanup(func() {
		head := []string{title}
		for _, l := range libraries {
			head = append(head, string(l))
		}
		text := "\n| " + strings.Join(head, " | ") + " |\n|---|" + strings.Repeat("--:|", len(libraries)) + "\n"
		for _, row := range c.rows {
			if slices.Max(row[1:]) != "" {
				text += "| " + strings.Join(row, " | ") + " |\n"
			}
		}
		fmt.Println(text)
	})
	return c
}

// row adds a row, and returns its cells.
func (c *comparison) row(what string) []string {
	row := append([]string{what}, make([]string, len(c.libraries))...)
	c.rows = append(c.rows, row)
	return row[1:]
}

// compare fills a row in a parallel subtest, which runs all libraries at the same time.
func (c *comparison) compare(name, what string, run func(*testing.T, library) string) {
	cells := c.row(what)
	c.t.Run(name, func(t *testing.T) {
		t.Parallel()
		var running sync.WaitGroup
		for i, l := range c.libraries {
			running.Go(func() { t.Run(string(l), func(t *testing.T) { cells[i] = run(t, l) }) })
		}
		running.Wait()
	})
}
