package agent

import (
	"flag"
	"slices"
	"strings"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/option"
	"github.com/swimguard/memberlist/internal/usertext"
)

// variableValues returns the text of a variable as it would be typed on the command line: a value for each line.
func variableValues(f *flag.Flag, text string) (values []string) {
	for line := range strings.FieldsFuncSeq(option.Clean(f, text), func(r rune) bool { return r == '\n' || r == '\r' }) {
		if !isSingle(f) {
			line = usertext.Value(line)
		}
		switch {
		case line == "", !isSingle(f) && line[0] == '#':
		case f.Name == "tag":
			values = append(values, splitTags(line)...)
		default:
			values = append(values, line)
		}
	}
	return values
}

// splitTags reads a list of key=value. If a word of the list is no tag, only commas separate, because a value may have spaces.
func splitTags(line string) (tags []string) {
	items := usertext.List(line)
	if strings.Contains(line, " #") || strings.Contains(line, " //") || // that may be part of a value, and no comment
		slices.ContainsFunc(items, func(item string) bool { return strings.Index(item, "=") < 1 }) {
		items = strings.Split(line, ",")
	}
	for _, item := range items {
		item = usertext.Value(item)
		if key, value, ok := strings.Cut(item, "="); ok {
			tags = append(tags, usertext.Trim(key)+"="+usertext.Value(value))
		} else if item != "" {
			tags = append(tags, item)
		}
	}
	return tags
}
