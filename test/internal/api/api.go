// Package api compares the exported names of two sets of packages, with golang.org/x/exp/apidiff.
package api

import (
	"go/types"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
)

// API has packages by the name under which they are compared. That need not be their import path.
type API map[string]*types.Package

// Breaks returns the changes from before to after that can break a program.
func Breaks(before, after API) (breaks []string) {
	for name := range before {
		if after[name] == nil {
			breaks = append(breaks, "package "+name+": removed")
		}
	}
	for _, change := range apidiff.Changes(flatten(before), flatten(after)).Changes {
		if !change.Compatible {
			breaks = append(breaks, strings.NewReplacer(flatPath+".", "", exported, "").Replace(change.Message))
		}
	}
	slices.Sort(breaks)
	return breaks
}
