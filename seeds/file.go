package seeds

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"unicode"

	"github.com/swimguard/memberlist/internal/resolve"
	"github.com/swimguard/memberlist/internal/usertext"
)

// maxAddresses limits the number of addresses in a file, because a node that is alone keeps
// retrying all of them.
const maxAddresses = 1 << 16

// File returns the addresses in a text file in UTF-8 or UTF-16, of at most 1 MiB and 65,536
// addresses. Line ends, spaces, commas and semicolons separate them, they may have quotes, and #
// begins a comment. If a word is no address, the error names the first such word and its line, and
// the other addresses are returned.
func File(path string) Source {
	return resolve.Independent(func(context.Context) (found []string, err error) {
		text, err := usertext.ReadFile(path)
		if err != nil {
			return nil, err
		}
		for items := usertext.Items(usertext.CutComments(text)); len(items) > 0; {
			item := items[0]
			if word := withName(item); word != "" {
				item.Text = word
			}
			if wrong := check(item.Text); wrong != nil && err == nil {
				err = fmt.Errorf("%s, line %d: %.80q is no address: %w", path, item.Line, item.Text, wrong)
			} else if wrong == nil {
				found = append(found, item.Text)
			}
			items = skipItems(items, len(item.Text))
		}
		if len(found) > maxAddresses {
			return nil, fmt.Errorf("%s has more than %d addresses", path, maxAddresses)
		}
		return atLeastOne("file:"+path, found, err)
	})
}

// withName handles a node name that contains a comma, as in "x,y/host", which usertext.Items has
// split. If such an address begins at item, it returns the whole address, and otherwise "".
func withName(item usertext.Item) string {
	const longest = 512
	word, _, _ := strings.Cut(item.Tail[:min(len(item.Tail), longest)], " ")
	name, _, hasName := strings.Cut(word, "/")
	hasComma := hasName && strings.HasPrefix(name, item.Text+",")
	if !hasComma || strings.ContainsAny(name, ".:\t") || check(word) != nil {
		return "" // a dot or colon suggests that the comma separates two addresses
	}
	return word
}

// skipItems drops the first item, and all items on the same line that begin within size bytes of
// its start.
func skipItems(items []usertext.Item, size int) []usertext.Item {
	first := items[0]
	for items = items[1:]; len(items) > 0 && items[0].Line == first.Line && len(first.Tail)-len(items[0].Tail) < size; {
		items = items[1:]
	}
	return items
}

// check returns an error that explains why word is not a valid address, or nil if it is one.
func check(word string) error {
	if strings.Contains(word, "://") || strings.HasPrefix(word, "//") {
		return errors.New("write host[:port], not a URL; # begins a comment")
	}
	if err := resolve.RefuseDiscoveryPrefix(word); err != nil {
		return err
	}
	for _, r := range word[strings.IndexByte(word, '/')+1:] {
		if !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune(".-_:[]%/", r) {
			return fmt.Errorf("%q cannot be part of host[:port]", r)
		}
	}
	_, err := resolve.IPAddress(word, 0)
	return err
}
