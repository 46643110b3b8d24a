package memberlist_test

import (
	"context"
	"fmt"

	"github.com/swimguard/memberlist"
)

func printSuspects(ctx context.Context, list *memberlist.Memberlist) error {
	for members, err := range list.FollowMembers(ctx) {
		if err != nil {
			return err // ctx has ended, or the node is shut down
		}
		for _, node := range members {
			if node.State == memberlist.StateSuspect {
				fmt.Println(node.Name, "does not answer")
			}
		}
	}
	return nil
}

func ExampleMemberlist_FollowMembers() {
	list, err := memberlist.Create(memberlist.DefaultLANConfig())
	if err == nil {
		err = printSuspects(context.Background(), list)
	}
	fmt.Println(err)
}
