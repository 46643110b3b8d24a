// Package overload measures how 120 members get through a start with little CPU time. The members
// share one process, have DefaultLANConfig and sockets on 127.0.0.1, and all join the first member
// at once.
//
// The test starts its own binary once for each cluster, and caps that child with SIGSTOP and SIGCONT.
// Unlike a container's quota, the signals cost the child some of its time.
//
// The package has nothing but a test, which runs only on Linux and with the flag -runs.
// It needs a machine that does nothing else, and fails if a start gets less than its cap.
package overload
