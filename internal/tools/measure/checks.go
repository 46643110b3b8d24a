package main

// checks are the parts without a table in the page. They print their figures, and fail like the others. The
// comments of their tests have the methods.
var checks = []part{
	// 120 members in one process start at once, while SIGSTOP limits its CPU time.
	{"overload", "quiet", "go test -C test/measure/overload -v -runs 1", 4},
	// All gray failures; the page has eight. It needs root.
	{"gray-all", "quiet", "go test -C test/system/netns -timeout 15m -v . -netns=quick -run GrayFailures -gray.for 1m", 7},
	// The highest load in one second at one of 1,000 simulated members that has a fault.
	{"busiest-simulated", "computes", "go test ./internal/sim -v -run TestBusiestMember -sim.busiest 1000", 1},
	// The memory of sixty real processes with 2 MB of shared state, of which one is stopped for 20 s.
	{"shared-state", "quiet", "go test -C test/measure/large -v -timeout 1h -run TestMemory/text -memory 60", 3},
	// The memory of our agent and of Serf's, after 1,000 members have joined and left.
	{"churn", "quiet", "go test -C test/measure/idle -v -run Churn -pods 1000", 3},
	// 500 members in memory, beside hashicorp/memberlist.
	{"beside", "computes", "go test -C test/measure/detect -timeout 1h -full -v -run 'TestScale'", 8},
	// Package broadcast beside serf, a TransmitLimitedQueue and SendBestEffort. The first miss ends
	// a row, so without repair the highest rate varies widely.
	{"broadcasts", "quiet", "go test ./broadcast -v -run 'TestSpeed|TestHighestRate' -speed -rate.members 8", 2},
	// The accepted rate of broadcasts of 1,000 bytes, also with one distant member.
	{"backpressure", "computes", "go test ./broadcast -timeout 30m -v -run TestSimulatedRates -load.rates", 4},
	// The cost of broadcasts in a cluster that remembers 2,500 earlier senders.
	{"age", "quiet", "go test ./broadcast -v -run TestCostOfAge -age", 1},
	// Detection among 30 members over UDP, TCP, TLS and QUIC. For TCP, loss is modelled by stalls.
	{"transports", "computes", "go test -C test/measure/detect -timeout 1h -full -v -run 'TestDetectionOverTLSAndQUIC'", 3},
	// One silent host and many, without Wires, and the traffic of the next 30 s.
	{"silent", "computes", "go test -C test/measure/detect -timeout 1h -full -v -run 'TestCrash'", 2},
	// One of three equal zones falls silent, or otherwise a random third of the members.
	{"third", "computes", "go test ./internal/sim -v -run TestSilentThird -sim.detect", 2},
	// Eight real processes in network namespaces, behind proxies and nftables. It needs root.
	{"deployments", "quiet", "go test -C test/system/netns -count=1 -timeout 15m -v . -netns=quick -run KillTimes -kills 5", 4},
	// One member receives nothing for 20 s of every 40 s.
	{"deaf", "computes", "go test -C test/measure/detect -full -v -run TestDeafHalfOfTheTime", 2},
	// Broadcasts under packet loss, a mass start, and many updates at once.
	{"news", "computes", "go test -C test/measure/detect -timeout 1h -full -v -run 'TestJoinStorm|TestManyUpdates|TestBroadcastsUnderLoss'", 2},
	// Each mechanism in its own scenario, and switched off alone.
	{"mechanisms", "computes", "go test ./internal/sim -v -run TestAblation -sim.ablation", 1},
	// Unlike in the part "largest", each member has its own list. 10,000 members take 9 GB, without a mass start.
	{"scale", "computes", "for n in 100 1000 10000; do make scale MEMBERS=$n || exit; done", 18},
	// Three zones, with and without Config.Zone.
	{"zones", "computes", "go test ./internal/sim -timeout 1h -v -run TestZoneFigures -sim.members=1100 -sim.seed=1", 3},
	// The core of module view with up to 1,000 members, and a stand-in for memberlist.
	{"view-failover", "computes", "go test -C view ./internal/core -v -full -run TestFailover", 2},
	// Transports that are slow, block or fail, without TCP pings.
	{"custom-transports", "computes", "go test -C test/measure/detect -timeout 1h -full -v -run 'TestTransports'", 4},
	// The models of TCP under packet loss, beside Linux behind nftables. It needs root.
	{"lossy-tcp", "quiet", "go test -C test/system/netns -v . -netns=quick -run StreamLossModels -models", 1},
	// How soon every ring avoids a silent host, and whether packet loss moves a key.
	{"ring-faults", "computes", "go test ./ring -v -run TestFaultTable -runs 21", 2},
	// Package ring beside the sharders of grafana/ckit.
	{"sharders", "quiet", "go test -C test/measure/sharding -timeout 1h -v -run SharderTable -runs 3 -benchtime 100ms", 5},
	// Random faults in the core of module view.
	{"view-schedules", "computes", "go test -C view ./internal/core -timeout 1h -v -run TestRandomSchedules -schedules 5000", 5},
	// The CPU time for one packet, in both versions of the encryption.
	{"encryption", "quiet", "go test -run '^$' -bench BenchmarkSealing -cpu 1 ./internal/shell/packet", 1},
	// A mass start with and without identities.
	{"identities", "computes", "go test ./internal/test/clustertest -v -run TestMassJoinWithIdentities", 1},
	// The costs of UDP, TCP, TLS and QUIC on loopback.
	{"connections", "quiet", "go test -C quictransport -run '^$' -bench . -benchtime 2000x", 1},
}
