package api

import (
	"fmt"
	"go/constant"
	"go/token"
	"go/types"
	"regexp"
)

// apidiff compares one package with one package. It knows a type of any other package only by path and name.
// So it would report a type that has moved and left an alias, and would miss each later change of that type.
// A flattener therefore copies the names of all public packages, with the types that they reach, into one package.
type flattener struct {
	flat   *types.Package
	copies map[string]*types.Named
	names  map[string]string // of the packages of the API, by import path
}

// exported begins each public name in the flat package, because apidiff looks only at names with a capital.
const exported = "Exported·"

// flatPath is the import path of the flat package.
const flatPath = "flat"

// ownPath matches the packages whose types are copied. All others are foreign.
var ownPath = regexp.MustCompile(`^(\Qgithub.com/swimguard/memberlist\E|github\.com/hashicorp/(memberlist|serf))(/|$)`)

func (f flattener) name(o types.Object) string {
	if name, public := f.names[o.Pkg().Path()]; public && o.Exported() {
		return exported + name + "." + o.Name()
	}
	return o.Pkg().Path() + "." + o.Name()
}

func flatten(all API) *types.Package {
	f := flattener{types.NewPackage(flatPath, "flat"), map[string]*types.Named{}, map[string]string{}}
	for name, pkg := range all {
		f.names[pkg.Path()] = name
	}
	for _, pkg := range all {
		for _, name := range pkg.Scope().Names() {
			if o := pkg.Scope().Lookup(name); o.Exported() {
				f.flat.Scope().Insert(f.object(o))
				f.fixBasicType(o)
			}
		}
	}
	return f.flat
}

// fixBasicType adds a constant that names the underlying type of o, because apidiff lets an int become an int64.
func (f flattener) fixBasicType(o types.Object) {
	_, isType := o.(*types.TypeName)
	if basic, ok := o.Type().Underlying().(*types.Basic); ok && isType {
		value := constant.MakeString(types.Typ[basic.Kind()].Name())
		f.flat.Scope().Insert(types.NewConst(token.NoPos, f.flat, f.name(o)+" (underlying type)", types.Typ[types.UntypedString], value))
	}
}

func (f flattener) object(o types.Object) types.Object {
	name, t := f.name(o), f.copy(o.Type())
	switch o := o.(type) {
	case *types.Const:
		return types.NewConst(token.NoPos, f.flat, name, t, o.Val())
	case *types.Func:
		return types.NewFunc(token.NoPos, f.flat, name, t.(*types.Signature))
	case *types.TypeName:
		if !o.IsAlias() {
			return t.(*types.Named).Obj()
		}
		return types.NewTypeName(token.NoPos, f.flat, name, t)
	}
	return types.NewVar(token.NoPos, f.flat, name, t)
}

func (f flattener) copy(t types.Type) types.Type {
	switch t := types.Unalias(t).(type) {
	case *types.Pointer:
		return types.NewPointer(f.copy(t.Elem()))
	case *types.Slice:
		return types.NewSlice(f.copy(t.Elem()))
	case *types.Array:
		return types.NewArray(f.copy(t.Elem()), t.Len())
	case *types.Chan:
		return types.NewChan(t.Dir(), f.copy(t.Elem()))
	case *types.Map:
		return types.NewMap(f.copy(t.Key()), f.copy(t.Elem()))
	case *types.Signature:
		return f.signature(nil, t)
	case *types.Struct:
		return f.fields(t)
	case *types.Interface:
		var methods []*types.Func
		for m := range t.Methods() {
			methods = append(methods, f.method(nil, m))
		}
		return types.NewInterfaceType(methods, nil).Complete()
	case *types.TypeParam: // stands for its position and its constraint
		name := fmt.Sprintf("T%d %v", t.Index(), t.Constraint().Underlying())
		return types.NewStruct([]*types.Var{types.NewField(token.NoPos, f.flat, name, types.Typ[types.Int], false)}, nil)
	case *types.Named:
		return f.named(t)
	default:
		return t
	}
}

func (f flattener) named(t *types.Named) types.Type {
	if pkg := t.Obj().Pkg(); pkg == nil || !ownPath.MatchString(pkg.Path()) {
		if t.TypeArgs().Len() == 0 {
			return f.foreign(t)
		}
		// apidiff ignores the arguments of a foreign type such as iter.Seq[Event], so they become fields.
		fields := []*types.Var{types.NewField(token.NoPos, f.flat, t.Obj().Name(), t.Origin(), false)}
		for arg := range t.TypeArgs().Types() {
			fields = append(fields, types.NewField(token.NoPos, f.flat, fmt.Sprint("Of", len(fields)), f.copy(arg), false))
		}
		return types.NewStruct(fields, nil)
	}
	key, name := types.TypeString(t, nil), f.name(t.Obj())
	if t.TypeArgs().Len() > 0 {
		name = key
	}
	if f.copies[key] != nil {
		return f.copies[key]
	}
	named := types.NewNamed(types.NewTypeName(token.NoPos, f.flat, name, nil), nil, nil)
	f.copies[key] = named
	named.SetUnderlying(f.copy(t.Underlying()))
	for m := range t.Methods() {
		var receiver types.Type = named
		if _, ok := m.Signature().Recv().Type().(*types.Pointer); ok {
			receiver = types.NewPointer(named)
		}
		named.AddMethod(f.method(types.NewParam(token.NoPos, f.flat, "", receiver), m))
	}
	return named
}

// foreign returns one type for each name, because packages from two modules have two copies of a type such as net.Conn.
func (f flattener) foreign(t *types.Named) *types.Named {
	key := types.TypeString(t, nil)
	if f.copies[key] == nil {
		f.copies[key] = t
	}
	return f.copies[key]
}

// method keeps only the name of an unexported method, which decides what interfaces the type implements.
func (f flattener) method(receiver *types.Var, m *types.Func) *types.Func {
	signature := m.Signature()
	if !m.Exported() {
		signature = types.NewSignatureType(nil, nil, nil, nil, nil, false)
	}
	return types.NewFunc(token.NoPos, f.flat, m.Name(), f.signature(receiver, signature))
}

func (f flattener) signature(receiver *types.Var, s *types.Signature) *types.Signature {
	tuple := func(t *types.Tuple) *types.Tuple {
		var vars []*types.Var
		for v := range t.Variables() {
			vars = append(vars, types.NewParam(token.NoPos, f.flat, "", f.copy(v.Type())))
		}
		return types.NewTuple(vars...)
	}
	return types.NewSignatureType(receiver, nil, nil, tuple(s.Params()), tuple(s.Results()), s.Variadic())
}

// fields keeps of an unexported field only whether it is comparable, unless the field is embedded.
func (f flattener) fields(s *types.Struct) *types.Struct {
	var fields []*types.Var
	for v := range s.Fields() {
		var t types.Type = types.Typ[types.Int]
		if v.Exported() || v.Embedded() {
			t = f.copy(v.Type())
		} else if !types.Comparable(v.Type()) {
			t = types.NewSlice(t)
		}
		fields = append(fields, types.NewField(token.NoPos, f.flat, v.Name(), t, v.Embedded()))
	}
	return types.NewStruct(fields, nil)
}
