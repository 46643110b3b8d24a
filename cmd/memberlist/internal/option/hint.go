package option

import (
	"fmt"
	"slices"
	"strings"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/display"
)

// synonyms has, for a flag, the words that users try in its place.
var synonyms = map[string][]string{
	"agent":  {"http-addr", "socket", "url"},
	"bind":   {"addr", "address", "listen"},
	"delete": {"remove", "rm", "unset"},
	"join":   {"peer", "peers", "seed", "seeds"},
	"label":  {"cluster"},
	"log":    {"debug", "verbose"},
	"member": {"node"},
	"n":      {"members", "nodes"},
	"o":      {"out", "output"},
	"set":    {"add", "tag"},
}

// Hint is [display.Hint] for an unknown flag, variable or key of a file. It prefers a known name
// with the same meaning to one with a similar spelling.
func Hint(format, word string, known []string) string {
	for _, name := range known {
		if slices.Contains(synonyms[strings.ToLower(name)], strings.ToLower(word)) {
			return "; use " + fmt.Sprintf(format, name)
		}
	}
	return display.Hint(format, word, known)
}
