package nodetest

import (
	"fmt"
	"reflect"

	"github.com/swimguard/memberlist"
)

// PartOf returns the part of m that has the type T, such as driver.Driver. It is for the tests of a part whose rule shows
// only in a whole node.
func PartOf[T any](m *memberlist.Memberlist) *T {
	parts := reflect.ValueOf(m).Elem()
	for i := range parts.NumField() {
		if field := parts.Field(i); field.Type() == reflect.TypeFor[*T]() {
			return (*T)(field.UnsafePointer())
		}
	}
	panic(fmt.Sprintf("a Memberlist has no %v", reflect.TypeFor[T]()))
}
