package main

// checks are the parts without a table in the page. They print their figures, and fail like the others. The
// comments of their tests have the methods.
var checks = []part{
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
	{"identities", "computes", "go test ./internal/test/clustertest -v -run TestJoinStormWithIdentities", 1},
	// The costs of UDP, TCP, TLS and QUIC on loopback.
	{"connections", "quiet", "go test -C quictransport -run '^$' -bench . -benchtime 2000x", 1},
}
