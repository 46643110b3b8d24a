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

// maxAddresses bounds a file, because a node that is alone tries all its addresses again and again.
const maxAddresses = 1 << 16

// File returns the addresses in a text file in UTF-8 or UTF-16, of at most 1 MiB and 65,536 addresses. Line ends, spaces,
// commas and semicolons separate them, they may have quotes, and # begins a comment. If a word is no address, the error
// names the first such word and its line, and the other addresses are returned.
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

// withName returns the address that begins at item if its name has a comma, as in x,y/host. Otherwise it returns "".
func withName(item usertext.Item) string {
	const longest = 512
	word, _, _ := strings.Cut(item.Tail[:min(len(item.Tail), longest)], " ")
	name, _, hasName := strings.Cut(word, "/")
	hasComma := hasName && strings.HasPrefix(name, item.Text+",")
	if !hasComma || strings.ContainsAny(name, ".:\t") || check(word) != nil {
		return "" // with a dot or a colon, the text before the comma is rather an address
	}
	return word
}

// skipItems drops the first item, and the others that begin within size bytes from its start.
func skipItems(items []usertext.Item, size int) []usertext.Item {
	first := items[0]
	for items = items[1:]; len(items) > 0 && items[0].Line == first.Line && len(first.Tail)-len(items[0].Tail) < size; {
		items = items[1:]
	}
	return items
}

// check returns why word is no address.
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
