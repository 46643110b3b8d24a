// Package layout holds the tests that keep the shape of this module: which package may import which, how large
// the central structs and packages may be, and that the protocol stays pure.
//
// The limits are in testdata. This command lowers them to the present figures, and never raises one:
//
//	go test ./internal/test/layout -lower
//
// To raise a limit takes a commit of its own, which says why no part can own the new state.
package layout
