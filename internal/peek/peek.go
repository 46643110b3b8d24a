// Package peek reads the member list for the library's own layers. A call of Members counts as a read by the program,
// which may then get a NotifyUpdate when a suspect refutes. FollowMembers does not count.
package peek

import (
	"context"
	"iter"
)

// List is a Memberlist.
type List[Node any] interface {
	Members() []Node
	FollowMembers(context.Context) iter.Seq2[[]Node, error]
}

// Members returns the members that list.Members does. It causes no event, and shows suspects in spite of HideSuspicions.
func Members[Node any](list List[Node]) []Node {
	for members, err := range list.FollowMembers(context.Background()) {
		if err == nil {
			return members
		}
	}
	return list.Members() // after Shutdown
}

// Tagged is the Delegate of package serf, which owns the metadata even while it has no tags.
type Tagged interface{ MetaHoldsTags() }
