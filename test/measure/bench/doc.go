// Package bench measures this library and hashicorp/memberlist v0.7.0. Its benchmarks use the API that both
// export, and are compiled twice: the build tag incumbent chooses v0.7.0. The command vs runs both
// programs alternately, and prints a table.
//
// The flag -modfile cannot choose v0.7.0 here, because both programs make their packets with internal/wire of this library.
//
// It is in the module test, so that v0.7.0 never enters the module graph of a user's program.
package bench
