// Package netns runs agents (cmd/memberlist) on real networks: each in a Linux
// network namespace of its own, joined by a bridge that is in a namespace too.
// It has nothing but tests; `make netns` in the root runs them:
//
//	go test -v . -netns=full     every scenario, about six minutes
//	go test -v . -netns=quick    a few, in about a minute, for CI
//	go test -v . -netns=full -run Scenarios/kill
//	go test -v . -netns=full -run Outages/docker/ours
//	go test -v . -netns=quick -run KillTimes -kills 5    a measurement, for a quiet machine
//	go test -v . -netns=quick -run ViewHistory -timeout 0 -view.seed 2 -view.for 5m
//	go test -v . -netns=quick -run 'TestDay$' -timeout 0 -day.seed 1 -day.for 1h
//	go test -v . -netns=quick -run GrayFailures -gray.for 1m    a measurement, for a quiet machine
//
// TestOutages, TestProxyReload, TestMarks and TestKillTimes compare libraries. In place of the agent they run
// program.Member, built on this library and on hashicorp/memberlist v0.7.0. Their deployments are in
// sites_linux_test.go, and their faults in faults_linux_test.go.
//
// TestViewHistory runs five processes of the module view, which write to a store with fencing tokens
// under kills, stops and partitions. Porcupine checks their history against view_model_test.go. A seed
// repeats the faults, and not the run.
//
// TestDay takes seven agents through random deployments, restarts, key rotations, full disks and outages. No running
// member may be reported as gone, and 30 s after each operation the cluster must have converged.
//
// TestBroadcastRollout replaces 16 caches under load, one of them with 70 % loss. No other may be flushed, or be stale for 10 s.
//
// TestGrayFailures measures how long a member that loses packets, is slow or pauses stays in the lists and rings of the
// others. TestStreamLossModels compares lossy streams in memory and in the simulator with the kernel's TCP.
//
// It needs Linux with namespaces (root, or user namespaces for everybody), ip, ss and nft; some
// scenarios need haproxy, conntrack or dnsmasq. If one of these is missing, the tests say so and skip.
// The kernel makes loss, delay, reordering and duplication (tc netem). Without netem, a simulated
// link makes them, see line_linux_test.go. The output says so.
//
// Nothing here touches the network of the host. The test program starts itself again in new
// namespaces for the network and for processes, and makes all bridges, cables, rules and agents
// inside. It is the first process of that process namespace. So the kernel ends every agent when
// the test program ends, for whatever reason, and the networks end with the last process. Addresses
// are from the ranges for benchmarks and for documentation.
package netns
