// Package serf adds to membership what most programs need next: tags that describe each member,
// events that reach every healthy member once, queries that the members answer, and a file with
// which a node finds its cluster after a restart.
//
//	conf := serf.DefaultConfig()
//	conf.NodeName = "web-1" // unique in the cluster
//	conf.Tags = map[string]string{"role": "web"}
//	conf.OnUserEvent = func(e serf.UserEvent) { fmt.Printf("%s %s\n", e.Name, e.Payload) }
//	s, err := serf.Create(conf)
//	...
//	_, err = s.Join([]string{"10.0.0.7:7946"}, false)
//	...
//	err = s.UserEvent("deploy", []byte("v42"), false)
//
// The API and the messages are those of github.com/hashicorp/serf/serf v0.11.0, and members of both
// form one cluster. A node that uses only package memberlist cannot join it. Addresses, keys and
// timing are set in Config.MemberlistConfig.
//
// # Members
//
// [Serf.Members] also lists failed and left members for a day, so check [Member].Status. A member
// that has called [Serf.Leave] has left. One that has stopped in any other way has failed, and the
// others try to reach it until [Serf.ForceLeave] says that it will not return.
//
// # Events
//
// Every member passes a new event on by gossip. A member that gossip has missed gets the event with
// the next push/pull, if it is among the last 512 (EventBuffer). So does a joining node, unless it
// joins with ignoreOld. A process gets no event twice.
//
// This is no message queue. By default a cluster carries about 2,000 small events a second, and
// then UserEvent returns [ErrBacklog]. A member that is slow or cut off for long can miss some for
// good: see [Serf.Dropped].
//
// Events may arrive in another order than they were sent. Each has a Lamport time, which is higher
// than that of every event which its sender had seen. If two members send the same name and payload
// at the same Lamport time, that is one event.
//
// # Queries
//
// [Serf.Query] reaches the members in the same way, but is not kept for those that were away. Each
// member that matches its filters may answer with one packet. Lost answers are asked for again.
// [QueryResponse.Answers] ends as soon as all have answered.
//
// # Handlers and the channel
//
// A program gets events through the functions in [ConfigAdditions], or through Config.EventCh, or
// both. Events come one at a time, in the order in which they happened at this node, beginning with
// its own join. Coalesced events come later. OnQuery and OnConflict run on other goroutines. A node
// gets its own events and queries too. Handlers may call every method.
//
// The node never waits for the program. If 16 MiB of user events and queries have piled up, further
// ones are dropped, logged and counted ([Serf.Dropped]). Events about members are never dropped:
// beyond 16,384 they are coalesced.
//
// # Restarts
//
// With Config.SnapshotPath a node writes its members and clocks to a file within 0.5 s of a change.
// After a restart it joins these members by itself, unless it had called Leave (see
// RejoinAfterLeave).
//
//   - It gets the events that are newer than the file, unless it joins with ignoreOld. So it may
//     get those of the last half second again. Events that the program had not read are lost.
//   - If the file names no other member, and the first member that the node meets has seen fewer
//     events, the node takes that for a new cluster. It may then get old events again.
//   - Call Join before the first UserEvent or Query, with a file or without. Until then the node's
//     Lamport time is old, and other members may ignore its messages as old ones.
package serf

// The protocol is the struct Core in internal/core. This package is the shell that gives it
// goroutines, timers and I/O:
//
//	create.go, serf.go     start, leave and stop
//	member.go, join.go     the API about members; joining
//	delegate.go, step.go   memberlist's callbacks; how a step of the protocol is carried out
//	event.go, deliver.go   events, and their delivery to the program
//	ask.go, query.go       sending queries; answering them
//	keys.go, keyring.go    sending key requests; answering them
//	internal/message       the encoding of messages
//	internal/snapshot      the snapshot file
