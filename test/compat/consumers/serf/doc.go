// Package serf runs github.com/hashicorp/serf, unmodified, on this library. ../go.mod replaces
// github.com/hashicorp/memberlist by the module dropin. A program that uses Serf needs no other
// change. The package has tests only. It holds no copy of Serf: Serf comes from the module cache as
// it was published.
//
//	go test .                                the life of a cluster of three
//	go test github.com/hashicorp/serf/serf   Serf's own tests, on this library
//
// A few of Serf's own tests wait for fixed times and fail now and then under
// load, with the original as well.
package serf
