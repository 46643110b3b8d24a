package testkit

import (
	"reflect"
	"runtime/debug"
	"testing"
)

// BuiltOnThisLibrary checks that a test which imports github.com/hashicorp/memberlist
// runs on this library instead. memberlist is the type Memberlist of that import: it must
// be this library's type, and the import must be replaced by the module dropin. user is
// the path of the module under test, which must not be replaced. The test's own module
// must be three folders below the root of the repository.
func BuiltOnThisLibrary(t *testing.T, memberlist reflect.Type, user string) {
	t.Helper()
	if got := memberlist.PkgPath(); got != "github.com/swimguard/memberlist" {
		t.Errorf("Memberlist is a type of %s", got)
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		t.Fatal("the test was built without module information")
	}
	for _, m := range info.Deps {
		if m.Path == "github.com/hashicorp/memberlist" && (m.Replace == nil || m.Replace.Path != "../../../dropin") {
			t.Errorf("%s is in this program, and not replaced: %+v", m.Path, m.Replace)
		}
		if m.Path == user && m.Replace != nil {
			t.Errorf("%s is not the published one but %s", m.Path, m.Replace.Path)
		}
	}
}
