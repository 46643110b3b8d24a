// Package loss decides which members are hidden from users because they lose most of their packets:
// a gray failure. Plain SWIM keeps such a member, because it refutes each suspicion in time, but
// most requests to it fail.
//
// Each decision follows a check, which is a series of pings. There are three kinds:
//
//	a probe loses a ping ─► measurement ──┐
//	                                      ├─► hidden ─► recovery, here or at another node ─► shown
//	a report arrives ─────► confirmation ─┘
//
// Measurements and confirmations also use indirect pings, to tell the member's loss from that of
// one link or of this node. A measurement is long, and only the few nodes whose probes have lost a
// ping make one. Its result travels as a report in pings. A report may be forged or out of date, so
// each node confirms it with a few pings of its own. The nodes that hide a member test its recovery
// at random times, and the first that succeeds informs the others. If only a few hide it, each of
// them tests more often.
//
// Borderline cases: a member that loses 40 to 50 % in both directions can be hidden up to three
// times in half an hour. One that loses nearly everything may be declared dead and return once
// before it is hidden. A hidden member returns within about 40 s if its loss falls to 30 % in both
// directions, 50 % in one, or UDP only. A link that is slower than 2 KB a second loses the pings of
// a measurement, so its member is hidden too.
//
// Reports are not signed, even with identities. A forged report hides no member that answers a
// node's own pings over UDP or TCP. It can hide one that is silent for over 2 s or loses a large
// share of its packets, until that member has been well for 23 s. One member in four is hidden at
// most. A forged recovery shows a lossy member until its next measurement, which begins 5 s later,
// or up to 13 s later in a large cluster.
//
// Times are given for a ProbeInterval of 1 s, and scale with it. Those of a recovery do not grow
// with a longer interval.
package loss
