// Package compat lets nodes of this library and of
// github.com/hashicorp/memberlist v0.7.0 form one cluster, in every mode and
// proportion. It has nothing but tests; its dependencies stay out of the root
// module.
//
// In the folder above this one:
//
//	make test   a sample: every mode, in memory and on sockets; two minutes
//	make full   every proportion of 2 to 12 nodes in every mode: a quarter of
//	            an hour in memory, hours on sockets
//	make older  some modes with v0.3.1, and package serfvs with Serf v0.10.1
//	make previous REV=3b943b42
//	            the sample in memory, with that commit of this library in the place of v0.7.0
//
// TestMemory runs whole clusters on a network in memory and a virtual clock, one after the other.
// TestSockets runs them on loopback, all at the same time, because they mostly wait. TestRolling
// replaces the nodes of a v0.7.0 cluster one by one, and then replaces them back.
//
// mode_test.go defines the modes, and check_test.go the checks. On the virtual clock the checks are
// exact: a needless suspicion, an ignored nack, or a leave that a probe finds first is a failure.
// On the real clock a check waits long, because the machine may be busy.
//
// testdata/regressions.txt of the root module says, under "Interoperation", what the tests of this folder cover.
package compat
