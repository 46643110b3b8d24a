// Package clustertest tests whole clusters of up to 200 members through the public API of
// memberlist, on the network of package memberlisttest and in the virtual time of
// testing/synctest.
//
// The tests check what a program sees at every member: the list of members and the events. The decisions of the
// protocol are tested in internal/swim.
//
//	cluster_test.go    the cluster that all tests use
//	healthy_test.go    nothing fails; joins, metadata and leave messages reach every member
//	failure_test.go    members crash, or are suspected and refute
//	restart_test.go    a member comes back under its old name
//	link_test.go       links lose packets, or carry them in one direction only
//	partition_test.go  the network splits and heals, and nodes search for lost members
//	identity_test.go   which members belong to one cluster, and which stay apart
//	names_test.go      two nodes have the same name
//	signed_test.go     members with keys of their own; a member that forges messages
//	malicious_test.go  a member that lies with the help of the messages that it receives
//	churn_test.go      large metadata that keeps changing
//	between_test.go    Between, and the log of probes
//	streams_test.go    custom transports whose streams do not behave like TCP connections
//
// TestRandomClusters runs random cases, with several clusters in one network:
//
//	random_test.go     the cases, their settings, and the search for one that fails
//	world_test.go      the network, its nodes and their processes; what happens when
//	fault_test.go      what can go wrong; custom transports; a non-member that forges packets
//	witness_test.go    what a process is told, compared with the list of members
//	programs_test.go   the usual ways in which programs keep a list of their own
//	rules_test.go      the rules that hold in every case
//	dns_test.go        host names for Join
//
// Each file promise_*_test.go has the random test of one promise: see package promise.
package clustertest
