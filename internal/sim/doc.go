// Package sim runs a whole cluster of the protocol core in one goroutine, on a virtual network and
// clock. Begin with New and Cluster.Run, or with ParseCase and Case.Run.
//
// # Faults
//
//   - Of the network: latency, loss, duplication, reordering, one-way cuts, partitions, little
//     bandwidth.
//   - Of nodes: kills, shutdowns, loss of power, restarts at any address, pauses, clock jumps, TCP
//     resets, firewalls, heavy packet loss, a shared CPU, name conflicts.
//   - Of attackers: a non-member that forges messages, and a member that also lies in push/pulls.
//
// Package clustertest adds slow callbacks, failing transports and late DNS, and has no clock jumps.
//
// # Rules
//
// Rules are checked after every step: for example, incarnations do not fall, every suspect has one
// deadline, and queues are bounded. When the faults end, all member lists must be correct within 20
// push/pull intervals, partitioned members must find each other within 10 heal intervals, and
// gossip must stop.
//
// The following rules hold in package clustertest too. A member is healthy if no fault concerns it.
//
//   - No event comes twice or is missing, and Members matches the events.
//   - No healthy member is reported as gone by a healthy one, loses its name, or stays missing from
//     a list.
//   - Clusters that nobody has joined stay apart, and members with the same seeds end in one
//     cluster.
//
// # Before failure detection becomes faster
//
// Run these tests in full before a change lets a member be declared dead sooner. Each fails on a
// false positive. An ordinary test run has only their small versions.
//
//	go test ./internal/sim -sim.detect -timeout 2h -v -run NAME
//
// The connections in this list are the idle TCP connections for crash detection.
//
//   - TestDetectLifeguardGrid: Lifeguard's interval experiment among 128 and 1,000 members. A fifth
//     of the connections is reset in each round.
//   - TestDetectFrozenHundredth: a hundredth of 10,000 members freezes for 7 s in each minute. It
//     takes 40 minutes, and needs GOMEMLIMIT=18GiB.
//   - TestResetIdleConnsCauseNoFalseDeath: among 64 members, a tenth of the connections is reset
//     each second, with 20 % loss, 30 % loss, or a one-way cut.
//   - TestRunningMembersAreNotDeclaredDead: among 2 to 32 members, a frozen process, a full accept
//     queue, a firewall that rejects and resets, and forged crash confirmations.
//   - TestRollingRestart: each of 128 members restarts in turn, after a kill or Shutdown.
package sim
