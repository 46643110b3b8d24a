package nodetest

import (
	"fmt"
	"reflect"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
)

// FieldOf returns a private field of a part, for the tests of another part. path leads through nested structs.
func FieldOf[T any](part any, path ...string) *T {
	v := reflect.ValueOf(part).Elem()
	for _, name := range path {
		v = v.FieldByName(name)
		if !v.IsValid() {
			panic(fmt.Sprintf("%T has no field %v", part, path))
		}
	}
	if v.Type() != reflect.TypeFor[T]() {
		panic(fmt.Sprintf("the field %v of %T is a %v", path, part, v.Type()))
	}
	return (*T)(v.Addr().UnsafePointer())
}

// EndpointOf returns the name and the address of m, as the parts take them.
func EndpointOf(m *memberlist.Memberlist) swim.Endpoint {
	return driver.NodeEndpoint((*swim.Node)(m.LocalNode()))
}

// ForgetUpdates drops the updates that wait for gossip, so that packets carry only what the test is about.
func ForgetUpdates(m *memberlist.Memberlist) {
	PartOf[driver.Driver](m).Read((*core.Core).ForgetUpdates)
}
