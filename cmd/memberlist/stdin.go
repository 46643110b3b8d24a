package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"
	"unicode"

	"github.com/swimguard/memberlist/serf"
)

const (
	// stdinLineMax limits a line on standard input. After a longer line nothing more is read.
	// A shorter one that is too long for a message is refused, and reading goes on.
	stdinLineMax = 1 << 20

	// typingTimeout is how long a query waits for answers that people type.
	typingTimeout = 30 * time.Second
)

const stdinUsage = `  event NAME [TEXT]                      tell all members: event deploy v42
  query NAME [TEXT] [-tag KEY=VALUE]...  ask all, or those with these tags;
                                         each agent answers: query uptime
  answer TEXT                            answer the last other query, in 30 s`

// order is a line of standard input.
type order struct {
	verb, topic, payload string
	tags                 tagSet
}

// tagOption finds each -tag of a query, also one without a value.
var tagOption = regexp.MustCompile(`\s+--?tag(?:(?:=|\s+)(\S*)|$)`)

func parseOrder(line string) (o order, err error) {
	if verb, _ := cutWord(line); verb == "query" {
		for _, option := range tagOption.FindAllStringSubmatch(line, -1) {
			if err := o.tags.Set(option[1]); err != nil {
				return o, fmt.Errorf("-tag %q: %w", option[1], err)
			}
		}
		line = tagOption.ReplaceAllString(line, "")
	}
	switch o.verb, o.payload = cutWord(line); o.verb {
	case "event", "query":
		if tagOption.MatchString(line) {
			return o, errors.New("-tag is for queries; an event goes to all members")
		}
		if o.topic, o.payload = cutWord(o.payload); o.topic == "" || o.topic[0] == '-' {
			return o, fmt.Errorf("%s needs a name", o.verb)
		}
	case "answer":
		if o.payload == "" {
			return o, errors.New("answer needs a text")
		}
	default:
		return o, fmt.Errorf("unknown word %.40q", o.verb)
	}
	return o, nil
}

// cutWord returns the first word of text, and the rest without space around it.
func cutWord(text string) (word, rest string) {
	text = strings.TrimSpace(text)
	if i := strings.IndexFunc(text, unicode.IsSpace); i >= 0 {
		return text[:i], strings.TrimSpace(text[i:])
	}
	return text, ""
}

// stdinLoop carries out each line of standard input, until that ends.
func (m *serfMember) stdinLoop(std streams) {
	lines := bufio.NewScanner(std.in)
	lines.Buffer(nil, stdinLineMax)
	for lines.Scan() {
		if strings.TrimSpace(lines.Text()) == "" {
			continue
		}
		if o, err := parseOrder(lines.Text()); err != nil {
			fmt.Fprintf(std.err, "memberlist agent: %v. Type one of:\n%s\n", err, stdinUsage)
		} else if err := m.carryOut(o); err != nil {
			fmt.Fprintf(std.err, "memberlist agent: %s not sent: %v\n", o.verb, err)
		}
	}
	if err := lines.Err(); err != nil {
		fmt.Fprintf(std.err, "memberlist agent: standard input is no longer read: %v\n", err)
	}
}

func (m *serfMember) carryOut(o order) error {
	switch o.verb {
	case "event":
		return m.node.UserEvent(o.topic, []byte(o.payload), false)
	case "query":
		return m.ask(o)
	}
	return m.answer(o.payload)
}

// ask does not wait for the answers, because the next line may be one of them.
func (m *serfMember) ask(o order) error {
	if strings.HasPrefix(o.topic, serf.InternalQueryPrefix) {
		return fmt.Errorf("names that begin with %s are reserved", serf.InternalQueryPrefix)
	}
	params := &serf.QueryParam{FilterTags: o.tags.filter()}
	if o.topic != uptimeQuery {
		params.Timeout = typingTimeout
	}
	begin := time.Now()
	response, err := m.node.Query(o.topic, []byte(o.payload), params)
	if err != nil {
		return err
	}
	go func() { // ends with the query or with Shutdown; as with stdinLoop, nothing waits for it
		answers := 0
		for a := range response.Answers(context.Background()) {
			m.events.message("answer", a.From, o.topic, a.Payload)
			answers++
		}
		if m.node.State() != serf.SerfShutdown {
			m.events.result(o.topic, answers, response.Missing(), time.Since(begin))
		}
	}()
	return nil
}

func (m *serfMember) answer(text string) error {
	q := m.lastQuery.Load()
	if q == nil {
		return errors.New("no query waits for an answer; to ask one, type: query load")
	}
	err := q.Respond([]byte(text))
	if size, ok := errors.AsType[*serf.SizeError](err); ok {
		return fmt.Errorf("it is %d bytes too long", size.Size-size.Limit)
	}
	switch {
	case errors.Is(err, serf.ErrResponded):
		return fmt.Errorf("this member has answered the query %s already", plain(q.Name))
	case errors.Is(err, serf.ErrTooLate):
		return fmt.Errorf("the query %s has ended", plain(q.Name))
	}
	return err
}
