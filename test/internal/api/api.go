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

// Names returns all that a package exports, as "Name" or "Type.Name".
func Names(pkg *types.Package) (names []string) {
	for _, name := range pkg.Scope().Names() {
		o := pkg.Scope().Lookup(name)
		if !o.Exported() {
			continue
		}
		names = append(names, name)
		if _, isType := o.(*types.TypeName); !isType {
			continue
		}
		for _, member := range members(types.Unalias(o.Type())) {
			if member.Exported() {
				names = append(names, name+"."+member.Name())
			}
		}
	}
	return names
}

// members returns the methods that a type declares, and its fields with those of unexported embedded structs.
func members(t types.Type) (all []types.Object) {
	switch u := t.Underlying().(type) {
	case *types.Interface:
		for m := range u.ExplicitMethods() {
			all = append(all, m)
		}
		return all
	case *types.Struct:
		for f := range u.Fields() {
			all = append(all, f)
			if f.Embedded() && !f.Exported() {
				all = append(all, members(f.Type().Underlying())...)
			}
		}
	}
	if named, ok := t.(*types.Named); ok {
		for m := range named.Methods() {
			all = append(all, m)
		}
	}
	return all
}
