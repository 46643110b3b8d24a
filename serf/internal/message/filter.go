package message

import (
	"errors"
	"regexp"
	"regexp/syntax"
	"slices"

	"github.com/swimguard/memberlist/internal/wire"
)

// The first byte of a filter.
const (
	filterNodes = iota
	filterTag
)

// NodeFilter returns a filter that matches the members with these names.
func NodeFilter(names []string) []byte {
	return wire.WriteList(wire.Writer{filterNodes}, names, wire.Writer.Text)
}

// TagFilter returns a filter that matches the members whose tag matches a regular expression.
func TagFilter(tag, expr string) []byte {
	return begin(filterTag, 2, 64).Text("Expr").Text(expr).Text("Tag").Text(tag)
}

// Matcher holds the decoded filters of a query.
type Matcher struct {
	names [][]string
	tags  []tagMatcher
	steps int // estimated compiled size of all expressions
}

type tagMatcher struct {
	tag  string
	expr *regexp.Regexp
}

var tagFilterFields = []string{"Tag", "Expr"}

// maxSteps bounds the size of a query's compiled expressions. A limit on the text is not enough:
// the seven bytes a{1000} are 2,000 steps.
const maxSteps = 10_000

// classSteps is what each large character class counts towards maxSteps. It is added before
// parsing, because parsing such a class can take milliseconds. Large classes are Unicode classes
// and, if case is ignored, ranges beyond ASCII.
const classSteps = 1000

var (
	unicodeClass = regexp.MustCompile(`\\[pP]`)
	wideRange    = regexp.MustCompile(`-(\\[x0-7]|[^[:ascii:]])`)
	ignoresCase  = regexp.MustCompile(`\(\?[a-zA-Z]*i`)
)

func largeClasses(expr string) int {
	n := len(unicodeClass.FindAllStringIndex(expr, -1))
	if ignoresCase.MatchString(expr) {
		n += len(wideRange.FindAllStringIndex(expr, -1))
	}
	return n
}

// ErrComplex means that the filters' regular expressions exceed maxSteps.
var ErrComplex = errors.New("serf: the regular expressions of the query are too complex")

// NewMatcher decodes filters. It can take milliseconds, so the caller must hold no lock.
func NewMatcher(filters [][]byte) (*Matcher, error) {
	m := new(Matcher)
	for _, f := range filters {
		if err := m.add(f); err != nil {
			return nil, err
		}
	}
	return m, nil
}

func (m *Matcher) add(filter []byte) error {
	if len(filter) == 0 || filter[0] > filterTag {
		return errors.New("unknown kind of filter")
	}
	r := body(filter)
	if filter[0] == filterNodes {
		m.names = append(m.names, wire.ReadList(r, (*wire.Reader).Text))
		return finish(r, "filter")
	}
	var tag, text string
	for field := range r.Fields(tagFilterFields) {
		if field == "Tag" {
			tag = r.Text()
		} else {
			text = r.Text()
		}
	}
	m.steps += classSteps * largeClasses(text)
	if m.steps > maxSteps {
		return ErrComplex
	}
	parsed, err := syntax.Parse(text, syntax.Perl)
	if err != nil {
		return err
	}
	m.steps += steps(parsed)
	if m.steps > maxSteps {
		return ErrComplex
	}
	expr, err := regexp.Compile(text)
	m.tags = append(m.tags, tagMatcher{tag, expr})
	return errors.Join(err, finish(r, "filter"))
}

// steps estimates the size of the compiled expression.
func steps(e *syntax.Regexp) int {
	n := 1
	if e.Op == syntax.OpLiteral {
		n = len(e.Rune)
	}
	for _, sub := range e.Sub {
		n += steps(sub)
	}
	if e.Op == syntax.OpRepeat {
		n *= max(1, e.Min, e.Max)
	}
	return n
}

// Matches reports whether the member with that name and metadata matches all filters.
func (m *Matcher) Matches(name string, meta []byte) bool {
	for _, names := range m.names {
		if !slices.Contains(names, name) {
			return false
		}
	}
	if len(m.tags) == 0 {
		return true
	}
	tags, _ := DecodeTags(meta)
	return !slices.ContainsFunc(m.tags, func(t tagMatcher) bool { return !t.expr.MatchString(tags[t.tag]) })
}
