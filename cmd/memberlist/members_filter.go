package main

import (
	"flag"
	"fmt"
	"io"
	"regexp"
	"slices"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/agent"
	"github.com/swimguard/memberlist/cmd/memberlist/internal/option"
	"github.com/swimguard/memberlist/cmd/memberlist/internal/serfrpc"
	"github.com/swimguard/memberlist/internal/human"
	"github.com/swimguard/memberlist/status"
)

// memberFilter holds the flags that filter the member list. A member must match all of them.
type memberFilter struct {
	tags         agent.Tags
	state        string
	name, status *regexp.Regexp // nil matches every member
}

func (f *memberFilter) addFlags(fs *flag.FlagSet) {
	pattern := func(into **regexp.Regexp) func(string) error {
		return func(text string) (err error) {
			*into = nil
			if text != "" {
				*into, err = serfrpc.Whole(text)
			}
			return err
		}
	}
	fs.Var(&f.tags, "tag", "only members with this `key=value`; may be repeated; a value that no member has\nis a regular expression for the whole value, such as 'role=web|db'")
	option.Choice(fs, &f.state, "state", "only members in this state", append([]string{"any"}, memberStates...)...)
	fs.Func("name", "only members whose whole name matches this `regexp`", pattern(&f.name))
	fs.Func("status", "only members whose whole state matches this `regexp`; as in Serf, a suspect is also alive", pattern(&f.status))
}

// serfStatus returns the state of m as Serf names it. Serf reports a suspect as alive.
func serfStatus(m status.Member) string {
	if m.State == "suspect" {
		return "alive"
	}
	return m.State
}

// apply returns the members that match the filter. It may overwrite the slice all.
func (f *memberFilter) apply(all []status.Member, warnings io.Writer) []status.Member {
	// A -tag value that no member has literally is a regular expression. These are stored by key.
	patterns := map[string]*regexp.Regexp{}
	for key, value := range f.tags {
		if slices.ContainsFunc(all, func(m status.Member) bool { return m.Tags[key] == value }) {
			continue
		}
		var err error
		patterns[key], err = serfrpc.Whole(value)
		// This is only a warning, because a value such as c++ is a valid tag that a member may get
		// later.
		if err != nil {
			fmt.Fprintln(warnings, human.Text(fmt.Sprintf("memberlist members: no member has the tag %s=%s, and the value is no regular expression (%v)", key, value, err)))
		}
	}
	return slices.DeleteFunc(all, func(m status.Member) bool {
		for key, value := range f.tags {
			if p := patterns[key]; m.Tags[key] != value && (p == nil || !p.MatchString(m.Tags[key])) {
				return true
			}
		}
		if f.state != "any" && m.State != f.state {
			return true
		}
		if f.name != nil && !f.name.MatchString(m.Name) {
			return true
		}
		return f.status != nil && !f.status.MatchString(m.State) && !f.status.MatchString(serfStatus(m))
	})
}
