package promises

import (
	"cmp"
	"go/ast"
	"go/types"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// field is what JSON has at a path such as ".keys[].id".
type field struct {
	kind     string
	optional bool
}

// shape has the fields of a type by their paths.
type shape map[string]field

// shapes returns the shapes of all structs that have a json tag, by package and name. These are the requests and
// answers of the HTTP API, and also what the verbs print with -json and what handlers receive.
func (tr *tree) shapes(t *testing.T) map[string]shape {
	shapes := map[string]shape{}
	for _, s := range tr.packages(t) {
		names := map[types.Type]string{}
		for _, o := range s.info.Defs {
			if o, ok := o.(*types.TypeName); ok && !o.IsAlias() {
				names[o.Type().Underlying()] = min(o.Name(), cmp.Or(names[o.Type().Underlying()], o.Name()))
			}
		}
		for e, typed := range s.info.Types {
			if _, ok := e.(*ast.StructType); ok && strings.Contains(typed.Type.String(), `json:\"`) {
				fields := shape{}
				fields.add("", typed.Type, false, nil)
				name := cmp.Or(names[typed.Type], "struct"+strings.Join(slices.Sorted(maps.Keys(fields)), ""))
				shapes[shortPath(s.pkg)+"."+name] = fields
			}
		}
	}
	if len(shapes) == 0 {
		t.Fatalf("found no struct with a json tag in %s", tr.name)
	}
	return shapes
}

// add adds what encoding/json writes for t. outer has the types around t, to end a recursion.
func (s shape) add(path string, t types.Type, optional bool, outer []types.Type) {
	if slices.Contains(outer, t) {
		return
	}
	outer = append(outer, t)
	has := func(method string) bool {
		o, _, _ := types.LookupFieldOrMethod(t, true, nil, method)
		return o != nil
	}
	kind := "any"
	switch u := t.Underlying().(type) {
	case *types.Pointer:
		s.add(path, u.Elem(), optional, outer)
		return
	case *types.Basic:
		kind = "number"
		if u.Info()&types.IsNumeric == 0 {
			kind = u.Name()
		}
	case *types.Slice, *types.Array:
		kind = "list"
		if types.Identical(u, types.NewSlice(types.Typ[types.Byte])) {
			kind = "string"
		}
	case *types.Map, *types.Struct:
		kind = "object"
	}
	switch container, isContainer := t.Underlying().(interface{ Elem() types.Type }); {
	case has("MarshalText"):
		kind = "string"
	case has("MarshalJSON"):
		kind = "custom"
	case isContainer && kind != "string":
		s.add(path+"[]", container.Elem(), false, outer)
	case kind == "object":
		s.addFields(path, t.Underlying().(*types.Struct), outer)
	}
	if path != "" {
		s[path] = field{kind, optional}
	}
}

func (s shape) addFields(path string, fields *types.Struct, outer []types.Type) {
	for i := range fields.NumFields() {
		f := fields.Field(i)
		name, options, _ := strings.Cut(reflect.StructTag(fields.Tag(i)).Get("json"), ",")
		switch t := f.Type(); {
		case f.Embedded() && name == "":
			s.add(path, t, false, outer)
		case f.Exported() && name != "-":
			if slices.Contains(strings.Split(options, ","), "string") {
				t = types.Typ[types.String]
			}
			s.add(path+"."+cmp.Or(name, f.Name()), t, strings.Contains(options, "omit"), outer)
		}
	}
}

// lostIn says which fields of s a client cannot rely on in now.
func (s shape) lostIn(now shape) (lost []string) {
	for _, path := range slices.Sorted(maps.Keys(s)) {
		switch f, ok := now[path]; {
		case !ok:
			lost = append(lost, path+" is gone")
		case f.kind != s[path].kind:
			lost = append(lost, path+" has changed from "+s[path].kind+" to "+f.kind)
		case f.optional && !s[path].optional:
			lost = append(lost, path+" may now be left out")
		}
	}
	return lost
}

// A type is compared with today's type of the same package and name. If it has been moved or renamed, it is
// compared with the type that lacks the fewest of its fields.
func TestJSONFieldsStay(t *testing.T) {
	release := theRelease(t)
	before, now := release.shapes(t), today.shapes(t)
	t.Logf("%d types", len(before))
	for _, name := range slices.Sorted(maps.Keys(before)) {
		old, successor := before[name], name
		if now[name] == nil {
			successor = slices.MinFunc(slices.Sorted(maps.Keys(now)), func(a, b string) int {
				return len(old.lostIn(now[a])) - len(old.lostIn(now[b]))
			})
		}
		for _, loss := range old.lostIn(now[successor]) {
			broken(t, strings.TrimPrefix(strings.Fields(loss)[0], "."), "JSON of %s: %s (today's type is %s)", name, loss, successor)
		}
	}
}
