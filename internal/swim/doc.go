// Package swim has the words of the protocol: the types in which the shell, the state machine and its parts
// talk to each other. It holds no state of a node. The shell is package memberlist, which has the goroutines,
// locks, clocks and sockets.
//
//	node, versions, roster   a member, what it announces, and the list that users see
//	params, timeouts         the settings, and the times that follow from them
//	message                  what comes in
//	effects, trace           what goes out: packets, streams, notices, and reports for the log
//	pushpull, clusterid      what travels when tables are exchanged
//	wires, watch, explain    the ends of idle streams; watches; why a member is in its state
//	notice_backlog           the notices that wait for users
//	mechanism                for experiments only
//
// An attacker can fake the signals behind automatic behaviour, so each rule needs a bound. Without
// a key, any host counts as a member. Each attacker can trigger the following:
//
//   - A member: shorter suspicions, name claims, leave checks, checks for gray failures, slower
//     probes, the rules for churn and packet loss, extra syncs and signature checks, full queues, a
//     false zone.
//   - Two members together: degraded local health.
//   - One on the network path: fast crash detection, local isolation, degraded local health, flap
//     damping, hiding a member as a gray failure, hiding a joining node, closing or replacing
//     connections.
//   - One who can pause or overload the process: longer suspicions and postponed gossip.
//   - One who controls DNS, or the address of a seed or failed member: a join to another cluster
//     with the same label and key; for a failed member it needs the cluster id, or with package
//     serf the name.
//   - One who forges source addresses: accepting updates from a non-member, or treating an invented
//     member as verified.
//   - A seed: less gossip from a joining node, delayed user messages, a shutdown for a name
//     conflict in package serf.
//   - One who replays traffic: challenges; with the key, moving a name to a longer-lived
//     certificate.
//
// Package core below this one is the state machine; begin there. Its comment lists the other packages.
package swim
