// Package memberlist tells a program which other instances of it are alive, and tells them that it
// is alive. There is no server and no leader: every node gossips with a few others, and together
// they notice within seconds which nodes have joined, left or crashed.
//
//	list, err := memberlist.Create(memberlist.DefaultLANConfig())
//	...
//	_, err = list.Join([]string{"10.0.0.7:7946"}) // any member will do
//	...
//	for _, node := range list.Members() {
//		fmt.Println(node.Name, node.Address())
//	}
//
// The protocol is SWIM (Das, Gupta, Motivala 2002) with suspicion, and Lifeguard
// (Dadgar, Phillips, Currey 2017), which keeps slow members from accusing healthy ones.
// Probes and gossip cost a member about the same in a cluster of ten and of a thousand.
// What grows with the cluster is the table that each node keeps, and that a newcomer
// fetches. docs/measurements.md has figures for up to 100,000 members.
//
// This page has the protocol in short, the rules for delegates, and the order in which to
// read the source. docs/guide.md shows how to use the package, and docs/protocol.md
// lists everything that a node does by itself. Numbers are those of [DefaultLANConfig].
//
// # Probes
//
// In every ProbeInterval (1 s) each node probes one other member, and each member is
// probed once.
//
//	0             ack late                           ProbeInterval
//	├─ ping, ping ───┼─ ask 3 others to ping, try a stream ───┤ verdict
//	        ack ◄────┘       ack or nack ◄────────────────────┘
//
// The node sends a ping, repeats it, and waits ProbeTimeout (500 ms) at most for the ack.
// Then it asks IndirectChecks (3) other members to ping the target, and tries a ping over
// a stream. That tells a crashed target from a bad path. If no ack comes by any path, the
// target is a suspect.
//
// # Suspicion
//
// A suspect is still a member: [Memberlist.Members] lists it, with [StateSuspect]. A living
// suspect refutes the accusation: it raises its incarnation, a number that no other node
// may raise, and gossips that it is alive with the new number.
//
//	         join, or alive with a higher incarnation
//	  ┌────────────────────────────────────────────────┐
//	  ▼                                                │
//	alive ── a probe failed ──► suspect ── time is up ──► dead
//	  ▲                           │                     (NotifyLeave, StateDead)
//	  └──────── refutation ───────┘
//	alive ── it said goodbye ───────────────────────────► left
//	                                                    (NotifyLeave, StateLeft)
//
// A confirmed suspicion lasts 4 s among up to ten members, and 8 s among a hundred, because
// gossip takes longer there. See SuspicionMult and PauseTolerance in [Config].
// [Memberlist.Explain] says why a member is suspect or dead.
//
// A killed process needs no such wait, because its host ends its connections and refuses new
// ones. Each node keeps an idle stream, a wire, to two other members, so all members know
// of the crash within 0.2 s, unless a proxy lies between them. See Wires and RestartTolerance in [ConfigAdditions].
//
// # Lifeguard
//
// The fault may be in the node that accuses: a process that gets too little processor
// time sees its acks too late, and would accuse all others. Therefore:
//
//   - A suspicion lasts six times as long until other members confirm it.
//   - A node rates its own health ([Memberlist.GetHealthScore]), and gives its probes more
//     time while the score is bad.
//   - A suspect learns of the accusation with the next ping, before other gossip.
//   - A node that was paused, receives nothing, or fails probe after probe holds its
//     accusations back ([Status.Doubtful]).
//
// # Gossip and push/pull
//
// News (alive, suspect, dead) travels in pings and acks, and in packets to GossipNodes (3)
// members in each GossipInterval (200 ms). Among n members a node sends each piece of news
// about RetransmitMult · (1 + log10(n)) times, because by then nearly all members have it.
//
// Delegate.GetBroadcasts puts user messages into the same packets; a [TransmitLimitedQueue]
// can hold them. The library does not pass on the user messages that it receives. If a
// message must reach all members, queue it again when it arrives for the first time, or
// use package [github.com/swimguard/memberlist/broadcast].
//
// Every PushPullInterval (30 s) a node exchanges its table with a random member over a
// stream, together with the program's state (Delegate.LocalState). This push/pull repairs
// what gossip has missed. Above 32 members the two nodes send only the members in which
// their tables differ. [Memberlist.Join] is a push/pull with an address.
//
// # Healing
//
// A node pings failed members for days, so the two halves of a partition find each other
// again. It also tries the addresses of a failed Join again, so a node may start before its
// seeds. Only Join makes one cluster of two that were never one. A member that fails again
// and again is hidden until it stays. So is one that loses most of its packets. See HealInterval,
// FlapHold and KeepLossyMembers in [ConfigAdditions].
//
// # Delegates
//
// A program takes part through the interfaces in [Config]. A type that embeds [NopDelegate]
// needs only some of their methods. While the program's code runs, the library holds no lock
// that its own methods need. To follow the members in a loop, without a delegate, use
// [Memberlist.Subscribe], or [Memberlist.FollowMembers] to see suspicions too.
//
// A "tell" reports something, a "veto" may refuse it with an error, and an "ask" wants
// an answer.
//
//	method                               kind  goroutine                       may call
//	NotifyJoin, NotifyLeave,             tell  one event at a time, in the     everything
//	NotifyVerdict, NotifyUpdate,               order of changes
//	NotifyConflict, NotifyPingComplete
//	NotifyMsg                            tell  one goroutine for packets,      everything
//	                                           one per stream
//	WatchConfig.Notify                   tell  one for each Watch              everything
//	MergeRemoteState                     tell  push/pull, or caller of Join    everything
//	NotifyAlive                          veto  packet reader, push/pull, Join, what does not wait
//	                                           Create, UpdateNode
//	NotifyMerge                          veto  push/pull, or caller of Join    what does not wait
//	NodeMeta                             ask   caller of Create, UpdateNode    what does not wait
//	LocalState, StateDigest              ask   push/pull                       what does not wait
//	GetBroadcasts, AckPayload            ask   packet path: must not block     what does not wait
//	SelectNodes, Config.Zone             ask   timers: must not block          what does not wait
//
// These methods wait: Join, JoinIf, JoinUntil, LookupSeeds, Leave, UpdateNode, Ping, Between, PeerProbes,
// Readiness, ReloadKeys, SendReliable, Shutdown, and their forms with a context. SendBestEffort
// and SendToAddress wait only for the transport; a NetTransport waits for DNS if the address has a
// host name. Deprecated methods wait like their successors. The other methods, and those of
// TransmitLimitedQueue, do not wait when a delegate calls them.
//
// A slow "tell" delays only the calls behind it: the node goes on answering pings,
// probing and refuting. The log names a callback that runs for more than ten seconds.
// When more than a thousand events wait ([Status.EventBacklog]), the library merges further ones
// (see [EventDelegate]), and leaves out conflicts and round trip times. User messages from packets
// wait up to HandoffQueueDepth, and user data from streams up to 64 MiB. Further user data is
// dropped and counted.
//
// Members, NumMembers and LocalNode show a change as soon as its event has been
// delivered. Inside NotifyJoin(n) the list does not contain n yet: for all delegates the list
// is what the delivered events add up to, and their calls never wait. Any other goroutine waits
// for the event callback in progress. So a worker that the callback wakes sees the change, and
// a program that finds a new member knows that NotifyJoin has returned for it.
//
// That wait ends after 100 ms, because the callback may be waiting for the reader. From then until
// no more events wait, or for a minute if it happens twice, readers see each change while its
// callback runs. With a [ChannelEventDelegate],
// or a type that embeds one, the list changes first, and then the event is sent: a program
// that receives the event finds the change in the list.
//
// [Create], Join, Leave and UpdateNode return after the events that they caused. There are
// two exceptions, because a callback cannot wait for itself:
//
//   - When an event callback calls the method, or a goroutine that the callback has
//     started, the method does not wait for events while that callback runs.
//   - When one event callback takes longer than ten seconds, Join, Leave and UpdateNode
//     wait for it no longer, because it may be waiting for them in a way that the library
//     cannot see.
//
// In both cases the events follow later. MergeRemoteState always comes after the events
// about the members of the same push/pull. So here it follows later too, and not before
// Join returns.
//
// Set the delegates up before Create. For programs that finish this after Join, gossip has a grace period: it calls
// GetBroadcasts and NotifyMsg only one GossipInterval, or a second at most, after the first other member has appeared.
// [Memberlist.GossipSoon] ends the period, and so do UpdateNode and Leave within it. NotifyMsg waits no longer once
// a message arrives alone in its packet, as from SendBestEffort, many messages wait, or a member leaves. Messages
// of SendReliable never wait.
//
// A [Node] that the program has received never changes. It may be kept and read from
// any goroutine, but not modified. Ask the Memberlist again for newer data.
//
// A layer that must not share the Delegate with the program uses [Memberlist.OpenChannel].
//
// # Security
//
// Without keys, anybody who can send packets to the port can join and can declare
// members dead. Each of these three settings adds a protection:
//
//	conf.KeySource = memberlist.KeyFile(path)          // strangers cannot read or send
//	conf.SealPolicy = memberlist.SealRequired          // recordings are refused
//	conf.Identity, err = memberlist.IdentityFile(path) // members cannot speak for each other
//
// SecretKey or a [Keyring] can take the place of the file. Keys can be changed while the
// cluster runs: add the new key on all members, then use it on all, then remove the old
// one. A running cluster can also move to [SealRequired] and to an [Identity], one member
// at a time. [Memberlist.Readiness] says when the next step is safe. With SealRequired, never
// restore a memory snapshot of a running node: that repeats nonces, and permits forgery.
//
// A Label separates clusters that could meet by mistake. It is no secret. Package
// [github.com/swimguard/memberlist/tlstransport] carries a cluster over TLS where UDP does not pass.
//
// # Reading the source
//
// The protocol is in internal/swim, without goroutines, locks, clocks or sockets. Its methods
// take a message or the time, and return what is to be done. The parts in internal/shell
// have the goroutines, locks, timers and streams. The root package is the API, and puts the
// parts together. Read in this order:
//
//	internal/swim            the words of the protocol
//	internal/swim/core       the state machine; the other folders beside it are its parts
//	create.go, program.go    how the parts of the shell are connected; the calls of the delegates
//	internal/shell/driver    how a step of the protocol is run and carried out
//	internal/shell/packet    packets in and out
//	internal/shell/stream    streams, and the idle ones whose end tells of a crash
//	internal/shell/pushpull  the exchange of tables: Join, comparisons, the search for lost members
//	internal/shell/channel   the messages of a layer above the membership
//	internal/shell/inbox     the order in which delegates get events and user data
//	internal/shell/envelope  label, encryption and compression; the keys are in internal/seal
//	internal/shell/identity  the members' own keys and signatures
//	internal/shell/report    log lines and metrics
//	internal/shell/life      the goroutines, and Shutdown
//	transport.go             what carries packets and streams; net_transport.go: UDP and TCP
//	internal/wire            messages as bytes
//	internal/sim             clusters with a simulated network and clock
//
// # Other packages
//
// Package [github.com/swimguard/memberlist/ring] shards keys over the members.
// Package [github.com/swimguard/memberlist/broadcast] sends a message to every member.
// Package [github.com/swimguard/memberlist/serf] adds events, queries and tags. Package
// [github.com/swimguard/memberlist/status] serves a page that says which host, rack or link
// is broken. Package [github.com/swimguard/memberlist/memberlisttest] has a network in memory
// for tests. The command shows all of it at work:
//
//	go run github.com/swimguard/memberlist/cmd/memberlist@latest demo
package memberlist
