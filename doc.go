// Package memberlist provides cluster membership and failure detection: it tells a program which
// other instances of it are alive. There is no server and no leader. Every node gossips with a few
// others, and within seconds all of them know who has joined, left or crashed.
//
// This program joins the members whose addresses are its arguments, and prints the member list
// after each change until it is interrupted. Run it once on each host:
//
//	func main() {
//		list, err := memberlist.Create(memberlist.DefaultLANConfig())
//		if err != nil {
//			log.Fatal(err)
//		}
//		defer list.Shutdown()
//		defer list.Leave(5 * time.Second)
//
//		if _, err := list.Join(os.Args[1:]); err != nil {
//			log.Print(err) // the node keeps trying
//		}
//
//		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
//		defer stop()
//		for members, err := range list.FollowMembers(ctx) {
//			if err != nil {
//				return
//			}
//			fmt.Println(members)
//		}
//	}
//
// The protocol is SWIM with Lifeguard; the manual explains these [concepts] and the library's
// [extensions]. The member list is eventually consistent, and includes suspect members
// ([StateSuspect]). [Memberlist.Explain] says why a member is suspect or dead. The [guide] builds
// a whole service, and the [measurements] cover up to 100,000 members.
//
// The API and the wire protocol are compatible with hashicorp/memberlist: see [migration].
// Where this reference says UDP and TCP, a custom [Transport] uses its own packets and streams.
//
// # Packages by task
//
// This package has the member list, metadata, messages to one member, and shared state.
// For other tasks:
//
//   - Find seeds in DNS or files, and wait for the join in a readiness probe: [github.com/swimguard/memberlist/seeds]
//   - Shard keys by consistent hashing: [github.com/swimguard/memberlist/ring]
//   - Send a message to every member: [github.com/swimguard/memberlist/broadcast]
//   - Use tags, events and queries: [github.com/swimguard/memberlist/serf]
//   - Elect a leader, or a single writer for each key: [github.com/swimguard/memberlist/view]
//   - Serve a status page and an HTTP API: [github.com/swimguard/memberlist/status]
//   - Locate a faulty host, rack or link in your own code: [github.com/swimguard/memberlist/linkmap]
//   - Export metrics to Prometheus: [github.com/swimguard/memberlist/promcollector]
//   - Export metrics to armon/go-metrics: [github.com/swimguard/memberlist/armonmetrics]
//   - Run over TLS where UDP is blocked: [github.com/swimguard/memberlist/tlstransport]
//   - Run over QUIC: [github.com/swimguard/memberlist/quictransport]
//   - Test on a network in memory: [github.com/swimguard/memberlist/memberlisttest]
//   - Run a standalone agent: [github.com/swimguard/memberlist/cmd/memberlist]
//
// To watch a cluster on your own machine:
//
//	go run github.com/swimguard/memberlist/cmd/memberlist@latest demo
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
//	NotifyMsg                            tell  one goroutine for UDP,          everything
//	                                           one per TCP connection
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
// # Slow callbacks
//
// A slow "tell" delays only the calls behind it: the node goes on answering pings,
// probing and refuting. The log names a callback that runs for more than ten seconds.
// When more than a thousand events wait ([Status.EventBacklog]), the library merges further ones
// (see [EventDelegate]), and leaves out conflicts and round trip times. User messages from UDP
// wait up to HandoffQueueDepth, and user data from TCP up to 64 MiB. Further user data is
// dropped and counted.
//
// # Events and the member list
//
// Members, NumMembers and LocalNode show a change as soon as its event has been
// delivered. Inside NotifyJoin(n) the list does not contain n yet: for all delegates the list
// is what the delivered events add up to, and their calls never wait. Any other goroutine waits
// for the event callback in progress. So a worker that the callback wakes sees the change, and
// a program that finds a new member knows that NotifyJoin has returned for it.
//
// That wait ends after 1 s, because the callback may be waiting for the reader. From then until
// no more events wait, or for a minute if it happens twice, readers see each change while its
// callback runs. The node logs one warning, and the waits of the next minute end after 100 ms.
// [ConfigAdditions.MembersWait] sets another limit, or switches the wait off. With a [ChannelEventDelegate],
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
// # Security
//
// Without keys, anybody who can send packets to the port can join and can declare
// members dead. Each of these three settings adds a protection:
//
//	conf.KeySource = memberlist.KeyFile(path)          // non-members cannot read or send
//	conf.SealPolicy = memberlist.SealRequired          // replay attacks fail
//	conf.Identity, err = memberlist.IdentityFile(path) // members cannot speak for each other
//
// SecretKey or a [Keyring] can take the place of the file. Keys can be changed while the
// cluster runs: add the new key on all members, then use it on all, then remove the old
// one. A running cluster can also move to [SealRequired] and to an [Identity], one member
// at a time. [Memberlist.Readiness] says when the next step is safe. With SealRequired, never
// restore a memory snapshot of a running node: that repeats nonces, and permits forgery.
//
// A Label separates clusters that could meet by mistake. It is no secret.
//
// [concepts]: https://github.com/swimguard/memberlist/blob/main/docs/concepts.md
// [extensions]: https://github.com/swimguard/memberlist/blob/main/docs/protocol.md
// [guide]: https://github.com/swimguard/memberlist/blob/main/docs/guide.md
// [measurements]: https://github.com/swimguard/memberlist/blob/main/docs/measurements.md
// [migration]: https://github.com/swimguard/memberlist/blob/main/docs/migration.md
package memberlist
