// Package scenario runs one operation on a service in virtual time, and writes its figures for the
// command compare. The code is in test files because testing/synctest needs a test. It may use only
// the public API that the last release has too.
//
// Each member runs seeds.Follow and one of two layers. With broadcast, it sends broadcasts, direct
// messages, and updates of a shared state, which spread by a TransmitLimitedQueue and by push/pull.
// With serf, which owns the Delegate, it sends events and queries.
//
// Each operation has a fixed length, and reports the same figures. Less is better for all:
//
//   - Time to converge: the total time in which some member's list or its metadata was wrong.
//   - False positives: how often a member removed a running one on its own side of any partition.
//   - Failed calls: errors from sending, leaving, removing a member and changing metadata.
//   - Lost and late messages of each kind, counted per receiver. A late one took over 5 s, and a
//     lost one had not come 10 s after the operation. A lost one is late too.
//   - The time within which 90 % of the messages of each kind came, at most that of the run.
//   - The bytes of all members, and the bytes and incoming connections of the busiest one.
//   - The median time of Join, Leave and Serf's RemoveFailedNode, or 0 without such a call.
//   - The memory that the whole run has allocated, and its live heap and goroutines at the end.
//
// This command prints the figures of one run:
//
//	go test -C test ./compare/scenario -v -run Operation -operation=pause -layer=serf -size=33
package scenario
