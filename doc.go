// Package memberlist tells a program which other instances of it are alive, and tells
// them about it. There is no server and no leader: every node gossips with a few
// others, and together they notice within seconds who joined, who left and who crashed.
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
// This page explains the protocol, then the rules for delegates, then the order in
// which to read the source.
//
// # One probe interval
//
// In every ProbeInterval (1 s in [DefaultLANConfig]) each node probes one other member.
// Which node probes which member follows from the clock and the members' names, so all
// nodes agree on it. Each member is probed once per interval, each time by another node.
// Clocks that differ do no harm: the targets are then as good as random.
//
//	0             ack late                           ProbeInterval
//	├─ ping, ping ───┼─ ask 3 others to ping, try a stream ───┤ verdict
//	        ack ◄────┘       ack or nack ◄────────────────────┘
//
// A probe has up to three steps.
//
//   - The node sends a ping and waits for the ack: ProbeTimeout (500 ms) at most, and
//     less if the member usually answers much faster. Halfway it sends the ping again,
//     because the first may have been lost. If any suspect has refuted lately, up to three
//     more pings follow.
//   - If no ack comes, it asks IndirectChecks (3) other members to ping the target.
//     That tells a crashed target from a bad path to it. At the same time it tries a
//     ping over a stream, because something on the path may drop packets but let
//     streams through. A helper that gets no ack sends a nack.
//   - If no ack has come by any path when the interval ends, or when all helpers have
//     answered, the target becomes a suspect.
//
// So a silent member is a suspect after about one interval, however large the cluster
// is.
//
// # Suspicion
//
// A suspect is still a member: [Memberlist.Members] lists it, with [StateSuspect]. The
// accusation travels by gossip, and every ping to the suspect carries it too. A living
// suspect refutes the accusation: it raises its incarnation, a number that only the node
// itself may raise, and gossips that it is alive with the new number. That overrules
// everything said about the old number. Just before the suspicion ends, the suspect is
// pinged a last time. If it is silent, it is declared dead, and NotifyLeave is called.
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
// Among n members a suspicion lasts at least
//
//	min = SuspicionMult · max(1, log10(n)) · ProbeInterval
//
// because gossip takes longer to reach everybody in a larger cluster. With the LAN
// settings that is 4 s up to ten members and 8 s at a hundred. Above a hundred it stays at
// 8 s if enough members confirm the suspicion and few others are suspect. PauseTolerance can
// make it shorter.
//
// # When a process dies
//
// Most failures need no such wait. When a process is killed or panics, its host ends its
// connections and refuses new ones. So each node keeps an idle stream, a wire, to two other
// members, and two keep one to it. When a wire ends, the node pings the member. If two such
// witnesses are refused and get no answer for 0.1 s, the member is dead, and all know it
// 0.15 s after the crash. If its host shuts down too, and so refuses nothing, they wait 2 s.
//
// Leave and Shutdown send a farewell on the wires, so a restart after Shutdown has the time of
// a suspicion. A process that is frozen or cut off has that time too, because its wires do not
// end. See Wires and RestartTolerance in [ConfigAdditions].
//
// # Lifeguard
//
// The fault may be in the node that accuses: a process that gets too little processor
// time sees its acks too late, and would accuse all others. Lifeguard changes three
// things.
//
//   - Confirmations make a suspicion shorter. While only one node accuses, it lasts
//     SuspicionMaxTimeoutMult times the minimum (24 s). A node whose own probe fails
//     too confirms the suspicion. With SuspicionMult-2 (2) confirmations it lasts only
//     the minimum. When a member has really crashed, these arrive within a few
//     intervals. In a cluster that is too small for so many confirmations, it always
//     lasts the minimum.
//   - A node rates its own health ([Memberlist.GetHealthScore]; 0 is good). Two
//     things make the score worse: a failed probe, unless every helper sent a nack, and
//     an accusation that the node had to refute. A successful probe makes it better. Each
//     point makes the node's probes one interval longer.
//   - A suspect learns of the accusation with the next ping, before other gossip.
//
// This library detects two more faults of the node itself. If the process did not run
// for a while, the node extends its suspicions by that time. If the node receives
// nothing at all, not even a nack, it is probably cut off: it accuses nobody for as
// long as the shortest suspicion lasts.
//
// A node also doubts its own judgement ([Status.Doubtful]) when its probes fail one
// after the other, or when the members that it accuses refute one after the other. For
// a minute it then accuses at most one member in eight intervals.
//
// # Gossip
//
// News (alive, suspect, dead) waits in a queue. Every ping and ack carries some of it.
// The node also sends it to GossipNodes (3) members at a time, on average at most once
// per GossipInterval (200 ms). The first six transmissions leave at once. Later ones
// wait for pings, acks and later news, unless the packets are full. Half of the receiving
// members are random. The others follow from a pattern that all nodes share, so that
// bad luck leaves nobody out.
//
// A node sends each piece of news RetransmitMult · (1 + log10(n)) times and then drops
// it, because by then nearly all of the n members have it. It sends first the news that
// it has sent least often, so that fresh news does not wait. News about a member
// replaces older news about it.
//
// While members keep changing, accusations and refutations go first. Joins and updates may be
// sent less often, and push/pulls bring what a member has missed. Large metadata is sent only
// to members that ask for it. Above 1,000 members, a node then sends more and smaller packets
// within the same bytes.
//
// The library asks Delegate.GetBroadcasts for user messages to put into the same
// packets. A program can keep them in a [TransmitLimitedQueue], which works like the
// queue for news. The library does not pass on the user messages that it receives. A
// program whose message must reach everybody queues it again when it receives it for
// the first time. Package [github.com/swimguard/memberlist/serf] does that, and has queries and tags too.
//
// # Push/pull
//
// Every PushPullInterval (30 s; longer in clusters of more than 32 nodes) a node
// exchanges its table with a random member over a stream. That repairs what
// gossip missed. [Memberlist.Join] does the same with an address. The program may add
// data of its own (Delegate.LocalState and MergeRemoteState). A member that the other
// side calls dead is only suspected here, so that it can refute if it lives.
//
// Above 32 members, only a join sends the whole table as a rule. Otherwise the two nodes
// compare [Memberlist.ViewHash]. If the hashes differ, they find out which members differ,
// and send only these. Above 1,000 members a node also compares three times in each
// PushPullInterval, without the program's data. A [StateDigester] keeps equal data from
// being sent at all.
//
// # Healing
//
// A node pings failed members now and then for days (HealInterval, HealTimeout). When one
// answers, the node reads its table. If it belongs to the same cluster, a push/pull
// follows. So the two halves of a partition find each other again. Members that left are
// not looked for, unless half of the members are gone. [Memberlist.Forget] ends the search.
//
// The address of a failed member may belong to another cluster by now. Therefore each
// cluster has a random id, which a node learns when it joins. Only Join makes one cluster
// of two.
//
// A node that is alone goes on with Join: it tries the addresses again, and looks up host
// names again. So a node may start before its seeds, and before DNS knows the others. When
// it has found a member, it goes on for ten more minutes, because nodes that start together
// may first find each other in pairs. [Memberlist.JoinUntil] waits until there is another
// member, and can ask for new addresses.
//
// # Members that come and go
//
// The first two failures of a member within minutes, and its returns, are reported as
// they happen. After the third failure the member is held: the protocol treats it as a
// member, but Members and the events leave it out until it has stayed for half a minute
// (FlapHold). Each further failure doubles that time, up to ten minutes.
// [Explanation.HeldUntil] says when that time ends. A failure that is five minutes old
// counts half. A killed process counts as a third of a failure, and never lengthens that time.
//
// # Why a member failed
//
// [Memberlist.Explain] says what a node found out about a member that was in doubt:
// which probes failed, which members accused it, how long it had to refute. An
// EventDelegate that is also a [VerdictDelegate] gets this with each leave. Explain
// forgets a dead member after GossipToTheDeadTime (30 s).
//
// # Latency and loss
//
// [Memberlist.Between] measures the round trip between any two members. Each node also keeps a log of its
// own probes ([Memberlist.Probes]). Package [github.com/swimguard/memberlist/status] puts the logs of all members
// together, and serves a page that says which host, rack or link is broken.
//
// # Delegates
//
// A program takes part through the interfaces in [Config]. A type that embeds [NopDelegate]
// needs only some of their methods. While the program's code runs, the library holds no lock
// that its own methods need. To follow the members in a loop, without a delegate, use
// [Memberlist.Subscribe].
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
// These do not wait: Members, NumMembers, LocalNode, GetHealthScore, ProtocolVersion,
// Status, Explain, RTT, MemberKey, Forget, GossipSoon, Subscribe, Watch, Watches, Probes, ViewHash, and every
// method of TransmitLimitedQueue. SendBestEffort and SendToAddress wait only for the transport; a
// NetTransport waits for DNS if the address has a host name. These wait: Join, JoinIf, JoinUntil,
// Leave, UpdateNode, Ping, Between, PeerProbes, SendReliable and Shutdown.
//
// A slow "tell" delays only the calls behind it: the node goes on answering pings,
// probing and refuting. The log names a callback that runs for more than ten seconds.
// When more than a thousand events wait ([Status.EventBacklog]), the library merges
// further ones. Of several updates of a member it reports the newest. It leaves out a
// member that came and went in the meantime, and it leaves out conflicts and round trip
// times. User messages from packets wait up to HandoffQueueDepth, and user data from
// streams up to 64 MiB. What comes then is dropped and counted.
//
// Members, NumMembers and LocalNode show a change as soon as its event has been
// delivered. So a program that finds a new member there knows that NotifyJoin has
// returned for it, and inside NotifyJoin(n) the list does not contain n yet. At every
// moment the list is what the delivered events add up to. With a [ChannelEventDelegate],
// or a type that embeds one, the list changes first, and then the event is sent: a program
// that receives the event finds the change in the list.
//
// [Create], Join, Leave and UpdateNode return after the events that they caused. There are
// two exceptions, because a callback cannot be waited for by itself:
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
// A [Node] that the program has received never changes. It may be kept and read from
// any goroutine, but not modified. Ask the Memberlist again for newer data.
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
// at a time. [Memberlist.Readiness] says when the next step is safe.
//
// A Label separates clusters that could meet by mistake. It is no secret. Package
// [github.com/swimguard/memberlist/tlstransport] carries a cluster over TLS where UDP does not pass.
//
// # Reading the source
//
// The protocol is one struct, Core, in internal/swim, without goroutines, locks, clocks
// or sockets. Its methods take a message or the time, and return what is to be done.
// The root package is the shell around it: goroutines, locks, timers and sockets. Read
// in this order:
//
//	internal/swim           the protocol; core.go there lists its files in order
//	memberlist.go, step.go  the API; how a step of the protocol is run and carried out
//	net.go, send.go         packets in and out; outbox.go: packets that wait for a custom transport
//	stream.go, frame.go     streams and their bytes; wires.go: idle streams whose end tells of a crash
//	pushpull*.go            the exchange of tables; compare.go, referral.go: its forms in large clusters
//	join.go, heal.go        Join, and the search for lost members
//	events.go, user_*.go    the order in which delegates get events and user data
//	callbacks*.go           the calls of the other delegates
//	security.go             encryption; it lists the files about keys and identities
//	log.go, drop.go         log lines and metrics
//	transport.go            what carries packets and streams; net_transport*.go: UDP and TCP
//	internal/wire           messages as bytes
//	internal/sim            clusters with a simulated network and clock
//
// Package memberlisttest has a network in memory for the tests of programs that use
// this package. The command in cmd/memberlist shows all of it at work:
//
//	go run github.com/swimguard/memberlist/cmd/memberlist@latest demo
package memberlist
