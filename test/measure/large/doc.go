// Package large measures how soon a cluster of real processes knows of a crash. Each member is a process with
// DefaultLANConfig and a loopback address of its own. They start at the rate of the flag -starts, and join two of three seeds. After a rest,
// one member is killed, one leaves, one is frozen, one in twenty leaves, and one in twenty is killed. Times go to the last NotifyLeave.
//
//	go test -C test/measure/large                                           40 members, for CI; asserts no time
//	go test -C test/measure/large -v -timeout 1h -ours 500 -theirs 100      a table; theirs is hashicorp/memberlist v0.7.0
//	go test -C test/measure/large -v -timeout 1h -run Memory -memory 60     memory with 2 MB of shared state, and after a pause
//
// The package has nothing but a test, which runs only on Linux. A table needs 6 MB for each member, and a machine that does
// nothing else, because packets, connections and CPU time are those of the whole machine. The flag -logs keeps the members' logs.
// A table gets no column for a cluster that uses over half of the CPU time at rest.
package large
