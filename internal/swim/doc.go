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
// Package core below this one is the state machine; begin there. Its comment lists the other packages.
package swim
