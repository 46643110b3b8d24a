package memberlist_test

import (
	"fmt"
	"strings"

	"github.com/swimguard/memberlist"
)

// Most gossip stays within a zone. Here the zone is a part of the name; it may as well be in Node.Meta.
func ExampleConfig_zone() {
	inZone := func(name string, others ...*memberlist.Memberlist) *memberlist.Memberlist {
		conf := exampleConfig(name)
		conf.Zone = func(n *memberlist.Node) string {
			_, zone, _ := strings.Cut(n.Name, ".")
			return zone
		}
		return start(conf, others...)
	}
	east := inZone("web-1.east")
	defer east.Shutdown()
	west := inZone("web-2.west", east)
	defer west.Shutdown()

	fmt.Println(west.NumMembers(), "members: every node still knows all zones")
	// Output: 2 members: every node still knows all zones
}
