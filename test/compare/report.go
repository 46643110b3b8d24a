package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"text/tabwriter"
)

// report prints the changes, the worse ones first, and returns the errors of the failed cases.
func report(out io.Writer, before, after string, cases []*testCase) error {
	var worse, better []string
	var failures []error
	for _, c := range cases {
		if c.err != nil {
			failures = append(failures, c.err)
		}
		for _, change := range c.changes {
			row := fmt.Sprintf("%v\t%s\t%s\t%s", c, change.figure, span(change.before), span(change.after))
			if change.worse {
				worse = append(worse, "WORSE\t"+row)
			} else {
				better = append(better, "better\t"+row)
			}
		}
	}
	if rows := slices.Concat(worse, better); len(rows) > 0 {
		table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
		fmt.Fprintf(table, "\n\tcase\tfigure, over %d seeds\t%s\t%s\n", seeds, before, after)
		for _, row := range rows {
			fmt.Fprintln(table, row)
		}
		table.Flush()
	}
	fmt.Fprintf(out, "\nFrom %s to %s: %d clearly worse, %d clearly better; %d of %d cases compared.\n",
		before, after, len(worse), len(better), len(cases)-len(failures), len(cases))
	return errors.Join(failures...)
}

func span(values []float64) string {
	low, high := number(slices.Min(values)), number(slices.Max(values))
	if low == high {
		return low
	}
	return low + " to " + high
}

func number(v float64) string {
	if v >= 100 {
		return fmt.Sprintf("%.0f", v)
	}
	return fmt.Sprintf("%.3g", v)
}
