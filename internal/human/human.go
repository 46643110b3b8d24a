// Package human formats durations, percentages and names for people to read, the same way
// everywhere.
package human

import (
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Duration formats d with two or three digits, or in its two largest units: 0.41ms, 31ms, 4.0s,
// 2m5s, 6h, 3d2h.
func Duration(d time.Duration) string {
	const day = 24 * time.Hour
	switch ms := d.Seconds() * 1000; {
	case d <= 0:
		return "0s"
	case ms < 9.995:
		return fmt.Sprintf("%.2fms", ms)
	case ms < 999.5:
		return fmt.Sprintf("%.0fms", ms)
	case ms < 9950:
		return fmt.Sprintf("%.1fs", d.Seconds())
	}
	d = d.Round(time.Second)
	switch {
	case d < time.Minute:
		return d.String()
	case d < time.Hour:
		return twoUnits(d/time.Minute, "m", d%time.Minute/time.Second, "s")
	case d < day:
		return twoUnits(d/time.Hour, "h", d%time.Hour/time.Minute, "m")
	}
	return twoUnits(d/day, "d", d%day/time.Hour, "h")
}

func twoUnits(large time.Duration, largeUnit string, small time.Duration, smallUnit string) string {
	if small == 0 {
		return fmt.Sprintf("%d%s", large, largeUnit)
	}
	return fmt.Sprintf("%d%s%d%s", large, largeUnit, small, smallUnit)
}

// Percent formats a fraction from 0 to 1, such as 0%, 0.5% or 12%. A fraction above 0 is never
// rounded to 0%.
func Percent(share float64) string {
	if share > 0 && share < 0.0995 {
		return fmt.Sprintf("%.1f%%", max(0.1, 100*share))
	}
	return fmt.Sprintf("%.0f%%", 100*share)
}

// Name returns name unchanged if it is one printable word, and quoted otherwise. Names come from
// the network, and must not be mistaken for other parts of a line.
func Name(name string) string {
	odd := func(r rune) bool {
		invisible := unicode.IsSpace(r) || !unicode.IsPrint(r)
		return invisible || r == '"' || r == utf8.RuneError
	}
	if name == "" || strings.ContainsFunc(name, odd) {
		return strconv.Quote(name)
	}
	return name
}

// MostNames is the largest number of names that Names and List show.
const MostNames = 5

// Names returns the first five names, and says how many more there are.
func Names(names []string) string { return List(names, Name) }

// List is like Names, but formats each name with write.
func List(names []string, write func(string) string) string {
	var shown []string
	for _, name := range names[:min(MostNames, len(names))] {
		shown = append(shown, write(name))
	}
	text := strings.Join(shown, ", ")
	if len(names) > MostNames {
		text += fmt.Sprintf(" and %d more", len(names)-MostNames)
	}
	return text
}

// Text escapes what is not printable, so that text from the network cannot control a terminal or
// begin a new line.
func Text(text string) string {
	var b strings.Builder
	for _, r := range text {
		if unicode.IsPrint(r) {
			b.WriteRune(r)
		} else {
			b.WriteString(strings.Trim(strconv.QuoteRune(r), "'"))
		}
	}
	return b.String()
}
