// Package detect compares this library with github.com/hashicorp/memberlist v0.7.0. Whole clusters of
// both run the same scenarios with the same seeds and their default settings, on a network in memory and
// a virtual clock. The package has only tests. Each test prints a table, and fails if a figure misses its target.
//
//	go test .                          small clusters and few seeds, as in CI
//	go test . -full -v -run Partition  the sizes of docs/measurements.md; -seeds 50 makes more runs
//
// internal/sim runs most of these scenarios with the core alone, and can therefore repeat them more often.
package detect
