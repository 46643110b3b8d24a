// Package layout holds the tests that keep the shape of this module: which package may import which, that no part
// holds its holder, and that the protocol stays pure.
package layout
