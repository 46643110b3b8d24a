// Package serfvs runs package serf beside github.com/hashicorp/serf v0.11.0, which runs on the
// original memberlist. Both use a network in memory and a virtual clock. It has tests only.
//
//	go test .                          mixed clusters in every mode, and a small form of the figures
//	go test -full -v -run Figures      the figures of docs/measurements.md
//	go test . -v -run Leave -log       with the log of every member
//
// The figures use the default settings of each library, except where a test says so. While events and queries
// are measured there is no periodic push/pull, because it would hide what gossip has missed. Bytes
// are all that the members write to packets and streams, probes included, without IP and UDP headers.
// CPU time includes the network in memory, and is taken with GOGC=400. Bytes and CPU time are given
// per member and event or query. The ordinary run judges only the misses, and -full also times and bytes.
package serfvs
