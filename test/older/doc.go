// Package older tests mixed clusters with versions that many programs still require:
// github.com/hashicorp/memberlist v0.3.1, and github.com/hashicorp/serf v0.10.1 on its memberlist v0.5.0.
// It is a module of its own, because module test requires the newest versions.
//
// All members have their library's default settings, and run on a network in memory with a virtual clock.
//
//	go test .
//	go test . -v -run Leave -log    with the log of every member
package older
