// Package serfsuites runs the tests of programs that are built on Serf, with the modules dropin
// and dropin/serf in the place of hashicorp/memberlist and hashicorp/serf. It also runs the tests of
// Serf's own library, with dropin alone.
//
// Each program is copied from the module cache to a temporary folder. Only its go.mod and go.sum
// change. See the Makefile for the commands. If a test fails, measure how often it does, with both libraries:
//
//	go test -v -run Serf . -only TestRPCClientJoin -runs 50
//	go test -v -run Serf . -only TestRPCClientJoin -runs 50 -original
//
// The tests use fixed ports on 127.0.0.x, and need Linux. Serf's run in network namespaces of their own where
// those are permitted. Otherwise only one run at a time is possible.
package serfsuites
