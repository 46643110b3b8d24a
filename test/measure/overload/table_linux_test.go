package overload

import (
	"fmt"
	"slices"
	"strings"
)

// table keeps its rows in the order of their first use.
type table struct {
	rows  []string
	cells map[[2]string]*string
}

// cell returns the place of a text, which another goroutine may fill.
func (t *table) cell(row, column string) *string {
	if t.cells == nil {
		t.cells = map[[2]string]*string{}
	}
	if !slices.Contains(t.rows, row) {
		t.rows = append(t.rows, row)
	}
	key := [2]string{row, column}
	if t.cells[key] == nil {
		t.cells[key] = new(string)
	}
	return t.cells[key]
}

func (t *table) print(columns ...string) {
	fmt.Printf("| | %s |\n|---|%s\n", strings.Join(columns, " | "), strings.Repeat("--:|", len(columns)))
	for _, row := range t.rows {
		line := "| " + row
		for _, column := range columns {
			line += " | " + *t.cell(row, column)
		}
		fmt.Println(line, "|")
	}
}

func percent(share float64) string { return fmt.Sprintf("%.1f %%", 100*share) }

// times returns the median, and the worst of several runs. A run cannot show a time beyond the horizon.
func times(seconds []float64, horizon int) string {
	text := func(s float64) string {
		if s == never {
			return fmt.Sprintf("over %d s", horizon)
		}
		return fmt.Sprintf("%.0f s", s)
	}
	if len(seconds) == 1 {
		return text(seconds[0])
	}
	slices.Sort(seconds)
	return fmt.Sprintf("%s (%s)", text(seconds[len(seconds)/2]), text(slices.Max(seconds)))
}
