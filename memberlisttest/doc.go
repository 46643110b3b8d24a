// Package memberlisttest runs clusters on a network in memory, for testing programs that use
// package memberlist.
//
// The network can delay, lose, duplicate and reorder packets, cut links, divide the cluster and
// pause nodes. In a testing/synctest bubble time is virtual, so a test waits for a minute without
// taking one. This test kills one of three members:
//
//	func TestCrash(t *testing.T) {
//		synctest.Test(t, func(t *testing.T) {
//			c := memberlisttest.NewCluster(t, 3, nil)
//			c.Kill("n3")
//			c.Wait() // until all lists agree
//			if _, ok := c.Member("n1").Member("n3"); ok {
//				t.Error("n1 still lists n3")
//			}
//		})
//	}
//
// [NewClusterWithSeeds] runs your own service on each member, and [NewClusterOf] a type that does
// not join by itself, such as a broadcast.Bus. To do without a [Cluster], make a [Network] with
// [New] inside the bubble, and shut each Memberlist down before the bubble ends. The manual has
// examples, and says what the cluster does not model:
// https://github.com/swimguard/memberlist/blob/main/docs/testing.md
//
// Outside a bubble the same network runs in real time. Virtual time stands still while a goroutine
// waits for a mutex. So do not hold a contended mutex around Members while an event callback sleeps
// or waits for a channel.
//
// # What a test can do
//
//   - A [Cluster] kills, stops, restarts and adds members. Without one, [Network.Transport] adds a
//     node.
//   - [Network.SetFaults] and [Network.SetLink] change the [Faults], such as latency and loss, of
//     all links or of one link. A link is one direction between two nodes.
//   - [Network.Cut] and [Network.Partition] stop the traffic between nodes, and [Network.Heal] lets
//     it pass again.
//   - [Network.Pause] and [Network.Resume] hold back all traffic of a node.
//   - [Transport.Shutdown] is a killed process, and Network.Partition a host that loses power.
//     Without a Cluster, set Config.Wires to 2, the default with real sockets: otherwise the others
//     need seconds to notice a killed process.
//   - [HostOf] gives a service sockets for its own HTTP or gRPC, which these faults hit too.
//     [Network.DialContext] connects the test to them.
//   - [Events] records who joined, left and failed. [Network.Stats] counts packets.
//
// [TestTransport] is for programs with a memberlist.Transport of their own. It checks that the
// transport does what the library needs.
//
// Packets behave as with UDP: a packet that cannot be delivered is dropped without an error.
// Streams behave as with TCP: they lose no bytes, but cuts, pauses and [Faults.StreamLoss] delay
// them.
//
// # Repeating a run
//
// Whether the n-th packet from one node to another is lost, duplicated or delayed depends only on
// Options.Seed, on the names of the two nodes and on n. Packets that arrive at the same instant are
// delivered in the order of the senders' names. But a Memberlist draws random numbers of its own,
// so in two runs with the same seed the n-th packet may have different contents.
package memberlisttest
