package memberlisttest

import (
	"context"
	"reflect"
	"runtime"
	"slices"
)

// closer is a service's Shutdown or Close method.
type closer struct {
	name string
	call func(context.Context) error
}

// closers returns the methods to call, in order, to end the service of p.
//
// For NewClusterOf it returns at most one method, and none that takes a context. Such tests may
// call the other methods themselves, and few services can be closed twice.
//
// For NewClusterWithSeeds, if M has both Shutdown and Close, it prefers a method without a context,
// then one that returns an error, then Shutdown. But M itself may declare the other method, with a
// context. Cluster.Stop of a running member calls that one first if:
//
//   - The preferred method is the Close of an http.Server, which is always safe to call afterwards.
//   - The other method is Shutdown. The preferred method then follows only if the Memberlist still
//     runs.
func (c *Cluster[M]) closers(p *process[M]) []closer {
	if !c.serviceJoins {
		plain := plainClosers(p.member)
		return plain[:min(len(plain), 1)]
	}
	all := closersOf(p.member)
	declared := slices.DeleteFunc(contextClosers(p.member), func(c closer) bool { return inherits(p.member, c.name) })
	switch {
	case !p.stopped, len(declared) == 0, declared[0].name == all[0].name:
		return all
	case declaringPackage(reflect.TypeOf(p.member), all[0].name) == "net/http":
		return slices.Insert(all, 0, declared[0])
	case declared[0].name == "Shutdown":
		// Shutdown may only drain requests and leave the rest to Close, so call Close if the
		// Memberlist still runs afterwards.
		all[0] = all[0].onlyIf(p.transport.isOpen)
		return slices.Insert(all, 0, declared[0])
	default:
		return all
	}
}

func (c closer) onlyIf(needed func() bool) closer {
	return closer{name: c.name, call: func(ctx context.Context) error {
		if !needed() {
			return nil
		}
		return c.call(ctx)
	}}
}

// inherits reports whether a method of a service comes from a type that it embeds.
func inherits(service any, method string) bool {
	t := withoutPointer(reflect.TypeOf(service))
	return !declares(t, method) && !declares(reflect.PointerTo(t), method)
}

// closersOf returns the methods that end a service. It takes only one of the service's own methods,
// because a second might close the same things again. The methods that the service inherits from
// this library follow, because they are safe to call twice.
func closersOf(service any) []closer {
	var own, inherited []closer
	for _, c := range append(plainClosers(service), contextClosers(service)...) {
		switch {
		case slices.Contains(embeddable, declaringPackage(reflect.TypeOf(service), c.name)):
			inherited = append(inherited, c)
		case own == nil:
			own = append(own, c)
		}
	}
	return append(own, inherited...)
}

// plainClosers returns the service's Shutdown and Close methods that take no context, the preferred
// one first.
func plainClosers(service any) (all []closer) {
	if s, ok := service.(interface{ Shutdown() error }); ok {
		all = append(all, closer{name: "Shutdown", call: func(context.Context) error { return s.Shutdown() }})
	}
	if s, ok := service.(interface{ Close() error }); ok {
		all = append(all, closer{name: "Close", call: func(context.Context) error { return s.Close() }})
	}
	if s, ok := service.(interface{ Shutdown() }); ok {
		all = append(all, neverFails("Shutdown", func(context.Context) { s.Shutdown() }))
	}
	if s, ok := service.(interface{ Close() }); ok {
		all = append(all, neverFails("Close", func(context.Context) { s.Close() }))
	}
	return all
}

func contextClosers(service any) (all []closer) {
	if s, ok := service.(interface{ Shutdown(context.Context) error }); ok {
		all = append(all, closer{name: "Shutdown", call: s.Shutdown})
	}
	if s, ok := service.(interface{ Close(context.Context) error }); ok {
		all = append(all, closer{name: "Close", call: s.Close})
	}
	if s, ok := service.(interface{ Shutdown(context.Context) }); ok {
		all = append(all, neverFails("Shutdown", s.Shutdown))
	}
	if s, ok := service.(interface{ Close(context.Context) }); ok {
		all = append(all, neverFails("Close", s.Close))
	}
	return all
}

func neverFails(name string, call func(context.Context)) closer {
	return closer{name: name, call: func(ctx context.Context) error {
		call(ctx)
		return nil
	}}
}

// embeddable lists this library's packages that have a type with Shutdown or Close which a service
// may embed.
var embeddable = []string{module, module + "/ring", module + "/serf", module + "/view"}

// declaringPackage returns the import path of the type that declares t's method of this name. Like
// the compiler, it looks at t first, and then at the embedded types level by level.
func declaringPackage(t reflect.Type, method string) string {
	queue := []reflect.Type{withoutPointer(t)}
	for i := 0; i < len(queue); i++ {
		t := queue[i]
		if declares(t, method) || declares(reflect.PointerTo(t), method) {
			return t.PkgPath()
		}
		for f := 0; t.Kind() == reflect.Struct && f < t.NumField(); f++ {
			inner := withoutPointer(t.Field(f).Type)
			if t.Field(f).Anonymous && !slices.Contains(queue, inner) {
				queue = append(queue, inner)
			}
		}
	}
	return ""
}

// declares reports whether t declares the method itself, instead of inheriting it. An inherited
// method is a wrapper that the compiler generates, so its file is "<autogenerated>".
func declares(t reflect.Type, method string) bool {
	m, ok := t.MethodByName(method)
	if !ok || t.Kind() == reflect.Interface {
		return ok
	}
	entry := m.Func.Pointer()
	file, _ := runtime.FuncForPC(entry).FileLine(entry)
	return file != "<autogenerated>"
}

func withoutPointer(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}
