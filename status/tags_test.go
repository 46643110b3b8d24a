package status

import (
	"fmt"
	"reflect"
	"testing"

	"github.com/swimguard/memberlist"
)

func TestEqualTagsShareAMap(t *testing.T) {
	var shared sharedTags
	for i := range 3 * keptTagSets {
		value := fmt.Sprintf("%03d", i)
		meta := []byte("\xff\x81\xa1k\xa3" + value)
		a, b := shared.of(&memberlist.Node{Name: "a", Meta: meta}), shared.of(&memberlist.Node{Name: "b", Meta: meta})
		if a["k"] != value || reflect.ValueOf(a).Pointer() != reflect.ValueOf(b).Pointer() || len(shared.byMeta) > keptTagSets {
			t.Fatalf("%v at %p, %v at %p; %d sets are kept", a, a, b, b, len(shared.byMeta))
		}
	}
}
