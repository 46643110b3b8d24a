// Package idle measures what a member costs while nothing happens, as Linux counts it for real processes on 127.0.0.1.
// All programs run at the same time, each kind in a cluster of its own and with its default settings:
//
//	floor/     only sends a ping each second, and answers pings
//	member/    this library, also under package serf; or hashicorp/memberlist v0.7.0
//	agents     cmd/memberlist, and that of hashicorp/serf v0.11.0
//
// With the flag -pods it measures the memory of the agents after that many members have joined and left.
//
// The package has nothing but tests, which run only on Linux and with -members or -pods. They need
// a machine that does nothing else: starved clusters of v0.7.0 and Serf declare members dead, and
// then use every CPU.
package idle
