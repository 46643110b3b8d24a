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
// Most programs need only these:
//
//   - [DefaultLANConfig] returns the settings. Give each node a unique Name.
//   - [Create] starts a node.
//   - [Memberlist.Join] connects it with a cluster.
//   - [Memberlist.Members] lists the members.
//   - [Memberlist.Member] finds one by its name.
//   - [Node] is a member, with its address and its metadata.
//   - [Memberlist.FollowMembers] yields the list after each change.
//   - [Memberlist.SetMeta] changes the metadata of this node.
//   - [Memberlist.Leave] tells the others that this node is going.
//   - [Memberlist.Shutdown] stops it.
//
// [Config] shows only the settings that hashicorp/memberlist has too. The further ones, such as
// Meta, Slog and KeySource, are in [ConfigAdditions]. Set them like any other field, as in
// conf.Slog = logger, but look them up with "go doc memberlist.ConfigAdditions".
//
// The protocol is SWIM with Lifeguard; the manual explains these [concepts] and the library's
// [extensions]. The member list is eventually consistent, and includes suspect members
// ([StateSuspect]). [Memberlist.Explain] says why a member is suspect or dead. The [guide] builds a
// whole service, and the [measurements] cover hundreds of processes and 100,000 simulated members.
//
// The API and the wire protocol are compatible with hashicorp/memberlist: see [migration]. Where
// this reference says UDP and TCP, a custom [Transport] uses its own packets and streams.
//
// # Packages by task
//
// This package has the member list, metadata, messages to one member, and shared state. For other
// tasks:
//
//   - Find seeds in DNS or files, and answer a readiness probe:
//     [github.com/swimguard/memberlist/seeds]
//   - Shard keys by consistent hashing: [github.com/swimguard/memberlist/ring]
//   - Send a message to every member: [github.com/swimguard/memberlist/broadcast]
//   - Use tags, events and queries: [github.com/swimguard/memberlist/serf]
//   - Elect a leader, or a single writer for each key: [github.com/swimguard/memberlist/view]
//   - Serve a status page and an HTTP API: [github.com/swimguard/memberlist/status]
//   - Locate a faulty host, rack or link in your own code:
//     [github.com/swimguard/memberlist/linkmap]
//   - Export metrics to Prometheus: [github.com/swimguard/memberlist/promcollector]
//   - Export metrics to armon/go-metrics: [github.com/swimguard/memberlist/armonmetrics]
//   - Run over TLS where UDP is blocked: [github.com/swimguard/memberlist/tlstransport]
//   - Run over QUIC: [github.com/swimguard/memberlist/quictransport]
//   - Test on a network in memory: [github.com/swimguard/memberlist/memberlisttest]
//   - Run a standalone agent: [github.com/swimguard/memberlist/cmd/memberlist]
//
// To watch a cluster on your own machine, run this in a clone:
//
//	go run ./cmd/memberlist demo
//
// # Callbacks
//
// A program that wants callbacks sets the delegates in [Config]. [Delegate] says on which goroutine
// each callback runs, and what it may call. [EventDelegate] says when Members shows a change.
//
// # Security
//
// Without keys, anybody who can send packets to the port can join and can declare members dead.
// Each of these three settings adds a protection:
//
//	conf.KeySource = memberlist.KeyFile(path)          // non-members cannot read or send
//	conf.SealPolicy = memberlist.SealRequired          // replay attacks fail
//	conf.Identity, err = memberlist.IdentityFile(path) // members cannot speak for each other
//
// SecretKey or a [Keyring] can take the place of the file. Keys can be changed while the cluster
// runs: add the new key on all members, then use it on all, then remove the old one. A running
// cluster can also move to [SealRequired] and to an [Identity], one member at a time.
// [Memberlist.Readiness] says when the next step is safe. With SealRequired, never restore a memory
// snapshot of a running node: that repeats nonces, and permits forgery.
//
// A Label separates clusters that could meet by mistake. It is no secret.
//
// [concepts]: https://github.com/swimguard/memberlist/blob/main/docs/concepts.md
// [extensions]: https://github.com/swimguard/memberlist/blob/main/docs/protocol.md
// [guide]: https://github.com/swimguard/memberlist/blob/main/docs/guide.md
// [measurements]: https://github.com/swimguard/memberlist/blob/main/docs/measurements.md
// [migration]: https://github.com/swimguard/memberlist/blob/main/docs/migration.md
package memberlist
