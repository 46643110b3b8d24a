package agent

import (
	"flag"
	"slices"
	"strings"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/option"
	"github.com/swimguard/memberlist/internal/usertext"
)

// variableValues splits an environment variable into values for the flag f, one for each line.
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

// splitTags splits a list of key=value. If some word of the list is not a tag, it splits only at
// commas, because a value may contain spaces.
func splitTags(line string) (tags []string) {
	items := usertext.List(line)
	// Here " #" and " //" may be part of a value, so they must not be removed as comments.
	if strings.Contains(line, " #") || strings.Contains(line, " //") ||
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
