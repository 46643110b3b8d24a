// Package view gives the members of a [memberlist.Memberlist] one list that all agree on, one
// leader, and one owner for each key. It needs no server, and stores no data of the program.
//
//	group, err := view.Start(list, view.Config{Roster: roster}) // see package kubernetes
//	if err != nil {
//		return err
//	}
//	defer group.Shutdown()
//	defer group.Leave(context.Background())
//	return group.Lead(ctx, func(ctx context.Context, token uint64) error {
//		return work(ctx, token) // one member at a time is here; return when ctx ends
//	})
//
// Up to five members, the voters, run Raft. Their Raft leader numbers the agreed member lists
// (views) and grants each member a lease. A key moves when its owner has let go of it, or when that
// owner's lease has ended. So a key never has two holders, and has none for about one lease after a
// failure, or while the voters have no quorum.
//
// The function passed to [Group.Lead] or [Group.Own] is called a job. When its context ends, it
// must start no new work. It may finish the work in progress (drain), but must abort that when the
// context from [Lease] ends.
//
// That holds within one group. Read [Config.Roster] and [Config.Expect] for how a second one could
// begin. A process can also stop between a check and its action, so pass the fencing token to the
// store, and let the store refuse lower ones.
//
// The manual has the [guarantees], and what operators must know.
//
// [guarantees]: https://github.com/swimguard/memberlist/blob/main/docs/view.md#guarantees
package view
