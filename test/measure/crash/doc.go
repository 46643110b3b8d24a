// Package crash kills real processes on 127.0.0.1, and measures the time until the last survivor
// has reported the crash. The processes are agents of this library (cmd/memberlist) and of
// hashicorp/memberlist v0.7.0 (program.Member), all with the default configuration. The
// package has nothing but tests. In the folder test:
//
//	make crash         both libraries side by side, judged by the targets; four minutes
//	go test ./measure/crash    causes and generous times, also in mixed clusters; for CI
//
// The targets need a machine that does nothing else.
package crash
