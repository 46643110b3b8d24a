package main

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// tagSet has the tags of a member. As a flag it may be repeated.
type tagSet map[string]string

// Set adds a tag that is written as key=value.
func (t *tagSet) Set(text string) error {
	key, value, ok := strings.Cut(text, "=")
	if !ok || key == "" {
		return errors.New("must be key=value")
	}
	if _, ok := (*t)[key]; ok {
		return fmt.Errorf("the key %q is given twice", key)
	}
	if *t == nil {
		*t = tagSet{}
	}
	(*t)[key] = value
	return nil
}

// String returns the sorted tags, such as rack=a1,zone=a.
func (t tagSet) String() string {
	var pairs []string
	for _, key := range slices.Sorted(maps.Keys(t)) {
		pairs = append(pairs, listItem(key)+"="+listItem(t[key]))
	}
	return strings.Join(pairs, ",")
}

// listItem is like plain, and also quotes a text that would look like several items.
func listItem(text string) string {
	if strings.ContainsAny(text, ",=") {
		return strconv.Quote(text)
	}
	return plain(text)
}

// filter returns the FilterTags of a query for the members that have exactly these values.
func (t tagSet) filter() map[string]string {
	patterns := map[string]string{}
	for key, value := range t {
		patterns[key] = "^" + regexp.QuoteMeta(value) + "$"
	}
	return patterns
}
