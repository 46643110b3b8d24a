// Package swim defines the types that the shell, the state machine and its parts exchange. It holds
// no state of a node. The shell is package memberlist with the packages in internal/shell, which
// have the goroutines, locks, clocks and sockets. The state machine is package core below this one.
// Begin there: its comment lists the other packages. A step is what the shell gives the core under
// its lock at one time, together with the Effects that result.
//
//	node, versions, roster   a member, what it announces, and the list that users see
//	params, timeouts         the settings, and the times that follow from them
//	message                  the input: decoded messages
//	effects, trace           the output: packets, TCP connections, notices, and events for the log
//	pushpull, clusterid      what is sent in a push/pull
//	idle_conn                crash-detection connections
//	watch, explain           watches; why a member is in its state
//	notice_backlog           the notices that wait for the program's delegates
//	mechanism                for experiments only
//
// An attacker can fake the signals behind automatic behaviour, so each rule needs a bound. Without
// a key, any host is accepted as a member. These attackers can trigger the following:
//
//   - A member: shorter suspicions, name claims, leave checks, checks for gray failures, slower
//     probes, the rules for churn and packet loss, extra syncs and signature checks, full queues, a
//     false zone.
//   - Two members together: degraded local health.
//   - An attacker on the network path: fast crash detection, local isolation, degraded local
//     health, flap damping, hiding a member as a gray failure, hiding a joining node, closing or
//     replacing connections.
//   - An attacker who can pause or overload the process: longer suspicions and postponed gossip.
//   - An attacker who controls DNS, or the address of a seed or failed member: a join to another
//     cluster with the same label and key; for a failed member it needs the cluster id, or with
//     package serf the name.
//   - An attacker who forges source addresses: accepting updates from a non-member, or treating a
//     forged member as verified.
//   - A seed: less gossip from a joining node, delayed user messages, a shutdown for a name
//     conflict in package serf.
//   - An attacker who replays traffic: challenges; with the key, moving a name to a longer-lived
//     certificate.
package swim
