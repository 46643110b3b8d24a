package main

import (
	"fmt"
	"slices"
	"time"
)

// record says who has done the job, and when. The times are comparable, because all processes have one clock.
type record struct {
	began time.Time
	terms []term // by their first time
}

// term is the work of one process with one token.
type term struct {
	holder      *process
	token       uint64
	first, last time.Time
}

func (r *record) add(p *process, token uint64, at time.Time) {
	if i := slices.IndexFunc(r.terms, func(t term) bool { return t.holder == p && t.token == token }); i >= 0 {
		r.terms[i].last = at
		return
	}
	r.say("%s runs the job", p.name)
	r.terms = append(r.terms, term{p, token, at, at})
	slices.SortFunc(r.terms, func(a, b term) int { return a.first.Compare(b.first) })
}

func (r *record) newest() term {
	if len(r.terms) == 0 {
		return term{}
	}
	return r.terms[len(r.terms)-1]
}

func (r *record) check() error {
	for i, later := range r.terms {
		for _, earlier := range r.terms[:i] {
			switch {
			case earlier.holder == later.holder:
			case later.first.Before(earlier.last):
				return fmt.Errorf("%s and %s have held the job at once", earlier.holder.name, later.holder.name)
			case later.token <= earlier.token:
				return fmt.Errorf("the token of %s is not above that of %s", later.holder.name, earlier.holder.name)
			}
		}
	}
	return nil
}

func (r *record) print() {
	fmt.Println("\nmember     from    until  token")
	for _, t := range r.terms {
		fmt.Printf("%-6s  %s  %s  %d\n", t.holder.name, r.stamp(t.first), r.stamp(t.last), t.token)
	}
}

func (r *record) say(format string, args ...any) {
	fmt.Printf("%s  %s\n", r.stamp(time.Now()), fmt.Sprintf(format, args...))
}

func (r *record) stamp(t time.Time) string { return fmt.Sprintf("%5.2f s", t.Sub(r.began).Seconds()) }
