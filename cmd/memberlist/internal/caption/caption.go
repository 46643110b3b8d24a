// Package caption shortens names for the labels of the latency map.
package caption

import (
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

const separators = "-._/:@ "

// wordPattern matches a word of a name, with the separators before it. A word of more than ten
// characters is split into several.
var wordPattern = regexp.MustCompile("[" + separators + "]*[^" + separators + "]{1,10}|[" + separators + "]+")

// Shorten shortens the names that have more than width characters. Such a name keeps the words that
// distinguish it from all other names, even if they exceed width, and then as many of its rarest
// words as fit. "…" replaces the other words. The status page does the same in labels.ts.
func Shorten(names []string, width int) []string {
	words := make([][]string, len(names))
	for i, name := range names {
		words[i] = wordPattern.FindAllString(name, -1)
	}
	short := slices.Clone(names)
	uses := map[string]int{}
	for i, name := range names {
		if utf8.RuneCountInString(name) > width {
			short[i] = shorten(words[i], slices.Concat(words[:i], words[i+1:]), width)
		}
		uses[short[i]]++
	}
	for i := range short {
		if uses[short[i]] > 1 {
			short[i] = names[i]
		}
	}
	return short
}

func shorten(words []string, others [][]string, width int) string {
	kept := make([]bool, len(words))
	for rivals := others; len(rivals) > 0; {
		position := rarest(words, kept, rivals)
		if position < 0 {
			break
		}
		kept[position] = true
		rivals = slices.DeleteFunc(slices.Clone(rivals), func(rival []string) bool { return !hasAt(rival, position, words[position]) })
	}
	short := joinKept(words, kept)
	for position := rarest(words, kept, others); position >= 0; position = rarest(words, kept, others) {
		kept[position] = true
		longer := joinKept(words, kept)
		if utf8.RuneCountInString(longer) > width {
			break
		}
		short = longer
	}
	return short
}

func hasAt(words []string, position int, word string) bool {
	return position < len(words) && words[position] == word
}

// rarest returns the position of the word, not yet kept, that the fewest other names have at that
// position, or -1.
func rarest(words []string, kept []bool, others [][]string) int {
	best := -1
	fewest := len(others) + 1
	for position, word := range words {
		uses := 0
		for _, other := range others {
			if hasAt(other, position, word) {
				uses++
			}
		}
		if !kept[position] && uses < fewest {
			best, fewest = position, uses
		}
	}
	return best
}

func joinKept(words []string, kept []bool) string {
	var b strings.Builder
	for i, word := range words {
		afterGap := i > 0 && !kept[i-1]
		switch {
		case kept[i] && afterGap:
			b.WriteString(strings.TrimLeft(word, separators))
		case kept[i]:
			b.WriteString(word)
		case !afterGap:
			b.WriteString("…")
		}
	}
	return b.String()
}
