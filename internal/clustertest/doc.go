// Package clustertest tests whole clusters of 2 to 64 members through the public API of
// memberlist, on the network of package memberlisttest and in the virtual time of
// testing/synctest.
//
// The tests check what a program sees at every member: the list of members, the events
// and the messages. The decisions of the protocol are tested in internal/swim.
//
//	cluster_test.go    the cluster that all tests use
//	healthy_test.go    nothing fails; news, messages and goodbyes reach every member
//	failure_test.go    members crash, or are suspected and refute
//	restart_test.go    a member comes back under its old name
//	link_test.go       links lose packets, or carry them in one direction only
//	partition_test.go  the network parts and heals, and lost members are looked for
//	identity_test.go   which members belong to one cluster, and which stay apart
//
// TestRandomClusters runs random cases, with several clusters in one network:
//
//	random_test.go     the cases, their settings, and the search for one that fails
//	world_test.go      the network, its nodes and their processes; what happens when
//	fault_test.go      what can go wrong; custom transports; a stranger who forges packets
//	witness_test.go    what a process is told, compared with the list of members
//	rules_test.go      the rules that hold in every case
//	dns_test.go        host names for Join
package clustertest
