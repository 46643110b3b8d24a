package memberlist_test

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist"
)

// exampleConfig returns a Config for a member on this machine, at a port that the system
// chooses.
func exampleConfig(name string) *memberlist.Config {
	conf := memberlist.DefaultLocalConfig()
	conf.Name = name
	conf.BindAddr = "127.0.0.1"
	conf.BindPort = 0
	conf.LogOutput = io.Discard
	return conf
}

// start creates a member that joins the others, if there are any.
func start(conf *memberlist.Config, others ...*memberlist.Memberlist) *memberlist.Memberlist {
	list, err := memberlist.Create(conf)
	if err != nil {
		log.Fatal(err)
	}
	for _, other := range others {
		if _, err := list.Join([]string{other.LocalNode().Address()}); err != nil {
			log.Fatal(err)
		}
	}
	return list
}

// Start two members, join them, list the members, and leave.
func Example() {
	conf := memberlist.DefaultLocalConfig() // or DefaultLANConfig, DefaultWANConfig
	conf.Name = "first"
	conf.BindAddr = "127.0.0.1"
	conf.BindPort = 0 // any free port; written back into conf
	conf.LogOutput = io.Discard
	first, err := memberlist.Create(conf)
	if err != nil {
		log.Fatal(err)
	}
	defer first.Shutdown()

	second := start(exampleConfig("second"))
	defer second.Shutdown()
	reached, err := second.Join([]string{first.LocalNode().Address()})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("joined through", reached, "address")

	members := second.Members()
	slices.SortFunc(members, func(a, b *memberlist.Node) int { return cmp.Compare(a.Name, b.Name) })
	for _, node := range members {
		fmt.Println(node.Name, node.Addr)
	}

	// Without Leave the others would report a failure.
	if err := second.Leave(10 * time.Second); err != nil {
		log.Fatal(err)
	}
	// Output:
	// joined through 1 address
	// first 127.0.0.1
	// second 127.0.0.1
}

// A service starts before the others do, and looks up their addresses again before each
// attempt to join them.
func ExampleMemberlist_JoinUntil() {
	list := start(exampleConfig("first"))
	defer list.Shutdown()
	other := start(exampleConfig("second"))
	defer other.Shutdown()

	attempts := 0
	addresses := func(context.Context) ([]string, error) {
		// A real program asks a cloud API, or reads a file.
		attempts++
		if attempts == 1 {
			return nil, errors.New("nothing is known yet")
		}
		return []string{other.LocalNode().Address()}, nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := list.JoinUntil(ctx, addresses); err != nil {
		log.Fatal(err)
	}
	fmt.Println(list.NumMembers(), "members after", attempts, "attempts")
	// Output:
	// 2 members after 2 attempts
}

// Events arrive one at a time and in order. A ChannelEventDelegate sends them to a
// channel. A program can also implement EventDelegate itself.
func ExampleChannelEventDelegate() {
	events := make(chan memberlist.NodeEvent, 16)
	conf := exampleConfig("watcher")
	conf.Events = &memberlist.ChannelEventDelegate{Ch: events}
	watcher := start(conf)
	defer watcher.Shutdown()

	worker := start(exampleConfig("worker"), watcher)
	defer worker.Shutdown()
	if err := worker.Leave(10 * time.Second); err != nil {
		log.Fatal(err)
	}

	for range 3 {
		switch e := <-events; {
		case e.Event == memberlist.NodeJoin:
			fmt.Println(e.Node.Name, "joined")
		case e.Event == memberlist.NodeUpdate:
			fmt.Println(e.Node.Name, "changed")
		case e.Node.State == memberlist.StateLeft:
			fmt.Println(e.Node.Name, "left")
		default:
			fmt.Println(e.Node.Name, "failed")
		}
	}
	// Output:
	// watcher joined
	// worker joined
	// worker left
}

// Subscribe returns the members and everything that changes from then on. So a program can
// keep something for each member, here a connection.
func ExampleMemberlist_Subscribe() {
	frontend := start(exampleConfig("frontend"))
	defer frontend.Shutdown()
	members, events := frontend.Subscribe(context.Background())

	backend := start(exampleConfig("backend"), frontend)
	defer backend.Shutdown()
	if err := backend.Leave(10 * time.Second); err != nil {
		log.Fatal(err)
	}

	for _, node := range members {
		fmt.Println("connect to", node)
	}
	for event, err := range events {
		switch {
		case err != nil:
			log.Fatal(err)
		case event.Event == memberlist.NodeJoin:
			fmt.Println("connect to", event.Node)
		case event.Event == memberlist.NodeLeave:
			fmt.Println("disconnect from", event.Node)
			return // or go on for as long as the program runs
		}
	}
	// Output:
	// connect to frontend
	// connect to backend
	// disconnect from backend
}

// Metadata is up to 512 bytes that every member knows about every other.
func ExampleMemberlist_SetMeta() {
	events := make(chan memberlist.NodeEvent, 16)
	conf := exampleConfig("watcher")
	conf.Events = &memberlist.ChannelEventDelegate{Ch: events}
	watcher := start(conf)
	defer watcher.Shutdown()

	conf = exampleConfig("worker")
	conf.Meta = []byte("standby")
	worker := start(conf, watcher)
	defer worker.Shutdown()

	<-events // the watcher's own join
	joined := <-events
	fmt.Printf("%s is %s\n", joined.Node, joined.Node.Meta)

	if err := worker.SetMeta(context.Background(), []byte("active")); err != nil {
		log.Fatal(err)
	}
	updated := <-events
	fmt.Printf("%s is %s\n", updated.Node, updated.Node.Meta)
	// Output:
	// worker is standby
	// worker is active
}

// mailbox is a Delegate that sends messages to all members and receives their messages.
type mailbox struct {
	memberlist.NopDelegate
	list     atomic.Pointer[memberlist.Memberlist]
	queue    memberlist.TransmitLimitedQueue
	seen     sync.Map // the IDs seen so far; a real program forgets old ones
	received chan string
}

// members is NumNodes of the queue. GetBroadcasts may be called before Create returns the list.
func (m *mailbox) members() int {
	if list := m.list.Load(); list != nil {
		return list.NumMembers()
	}
	return 1
}

// say sends a message to all members, this one included. A random ID tells it from
// other messages with the same text.
func (m *mailbox) say(text string) { m.NotifyMsg([]byte(rand.Text() + " " + text)) }

// NotifyMsg passes on each message that is new here, because the library does not.
func (m *mailbox) NotifyMsg(msg []byte) {
	id, text, ok := strings.Cut(string(msg), " ")
	if !ok {
		return
	}
	if _, again := m.seen.LoadOrStore(id, true); !again {
		m.queue.QueueBroadcast(note(msg))
		if list := m.list.Load(); list != nil {
			list.GossipSoon() // otherwise the message waits for the next GossipInterval
		}
		m.received <- text
	}
}

func (m *mailbox) GetBroadcasts(overhead, limit int) [][]byte {
	return m.queue.GetBroadcasts(overhead, limit)
}

// note is a message in the queue.
type note string

func (n note) Message() []byte                         { return []byte(n) }
func (n note) Invalidates(b memberlist.Broadcast) bool { return n == b }
func (n note) Finished()                               {}

// Gossip brings a message to all members if each member that receives it for the first
// time queues it again. Package broadcast does all this for you.
func ExampleTransmitLimitedQueue() {
	var boxes []*mailbox
	var lists []*memberlist.Memberlist
	for i := range 5 {
		box := &mailbox{received: make(chan string, 2)}
		box.queue.NumNodes = box.members
		box.queue.RetransmitMult = 12 // each member sends each message 12 · log10(members) times
		conf := exampleConfig(fmt.Sprint("member-", i))
		conf.Delegate = box
		list := start(conf, lists...)
		defer list.Shutdown()
		box.list.Store(list)
		boxes, lists = append(boxes, box), append(lists, list)
	}

	boxes[0].say("drop apples")
	boxes[0].say("drop apples")
	for _, box := range boxes {
		fmt.Println(<-box.received, "and", <-box.received)
	}
	// Output:
	// drop apples and drop apples
	// drop apples and drop apples
	// drop apples and drop apples
	// drop apples and drop apples
	// drop apples and drop apples
}

// Keys are replaced while the cluster runs, in three steps. Every member takes a step
// before any member takes the next.
func ExampleKeyring() {
	oldKey, newKey := []byte("an old 16 b. key"), []byte("a new, much longer 32 bytes key.")
	var rings []*memberlist.Keyring
	var lists []*memberlist.Memberlist
	for _, name := range []string{"a", "b"} {
		ring, err := memberlist.NewKeyring(nil, oldKey)
		if err != nil {
			log.Fatal(err)
		}
		conf := exampleConfig(name)
		conf.Keyring = ring
		list := start(conf, lists...)
		defer list.Shutdown()
		rings, lists = append(rings, ring), append(lists, list)
	}

	step := func(what string, do func(*memberlist.Keyring) error) {
		for _, ring := range rings {
			if err := do(ring); err != nil {
				log.Fatal(err)
			}
			// Members can talk to each other after each change.
			if _, err := lists[0].Join([]string{lists[1].LocalNode().Address()}); err != nil {
				log.Fatal(err)
			}
		}
		fmt.Println(what)
	}
	step("everybody accepts the new key", func(r *memberlist.Keyring) error { return r.AddKey(newKey) })
	step("everybody uses the new key", func(r *memberlist.Keyring) error { return r.UseKey(newKey) })
	step("nobody accepts the old key", func(r *memberlist.Keyring) error { return r.RemoveKey(oldKey) })
	// Output:
	// everybody accepts the new key
	// everybody uses the new key
	// nobody accepts the old key
}

// Rotate a key through a file. Readiness says when the next step is safe.
func ExampleKeyFile() {
	dir, err := os.MkdirTemp("", "keys")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	write := func(member string, keys ...[]byte) {
		var text string
		for _, key := range keys {
			text += base64.StdEncoding.EncodeToString(key) + "\n"
		}
		// After a rename, no reader sees half of a file.
		path := filepath.Join(dir, member)
		if err := cmp.Or(os.WriteFile(path+".new", []byte(text), 0o600), os.Rename(path+".new", path)); err != nil {
			log.Fatal(err)
		}
	}

	oldKey, newKey := []byte("an old 16 b. key"), []byte("a new, much longer 32 bytes key.")
	oldID, _ := memberlist.IDOfKey(oldKey)
	newID, _ := memberlist.IDOfKey(newKey)
	var lists []*memberlist.Memberlist
	for _, name := range []string{"a", "b"} {
		write(name, oldKey)
		conf := exampleConfig(name)
		conf.KeySource = memberlist.KeyFile(filepath.Join(dir, name))
		list := start(conf, lists...)
		defer list.Shutdown()
		lists = append(lists, list)
	}

	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	deploy := func(keys ...[]byte) {
		for _, list := range lists {
			write(list.LocalNode().Name, keys...)
			if err := list.ReloadKeys(ctx); err != nil { // or wait for a minute
				log.Fatal(err)
			}
		}
	}
	await := func(what string, safe func(*memberlist.Readiness) bool) {
		for ; ; time.Sleep(time.Second) {
			r, err := lists[1].Readiness(ctx)
			if err != nil {
				log.Fatal(err)
			}
			if safe(r) && len(r.Lost) == 0 { // a failed member may come back with its old keys
				fmt.Println(what)
				return
			}
		}
	}
	deploy(oldKey, newKey)
	await("everybody has the new key", func(r *memberlist.Readiness) bool { return r.MayUse(newID) })
	deploy(newKey, oldKey)
	await("nobody uses the old key", func(r *memberlist.Readiness) bool { return r.MayRemove(oldID) })
	deploy(newKey)
	// Output:
	// everybody has the new key
	// nobody uses the old key
}

// countingTransport is a NetTransport that counts the packets sent. A program can also
// implement Transport itself, or NodeAwareTransport if it needs the names of the members
// that it sends to.
type countingTransport struct {
	*memberlist.NetTransport
	packets atomic.Int64
}

func (t *countingTransport) WriteToAddress(b []byte, to memberlist.Address) (time.Time, error) {
	t.packets.Add(1)
	return t.NetTransport.WriteToAddress(b, to)
}

// Any implementation of Transport can carry packets and streams.
func ExampleTransport() {
	sockets, err := memberlist.NewNetTransport(&memberlist.NetTransportConfig{
		BindAddrs: []string{"127.0.0.1"},
		Logger:    log.New(io.Discard, "", 0),
	})
	if err != nil {
		log.Fatal(err)
	}
	transport := &countingTransport{NetTransport: sockets}
	conf := exampleConfig("counted")
	conf.Transport = transport
	conf.Wires = 2 // to notice killed processes at once; the default only for a bare NetTransport
	counted := start(conf)
	defer counted.Shutdown()

	other := start(exampleConfig("other"), counted)
	defer other.Shutdown()
	if err := counted.SendBestEffort(other.LocalNode(), []byte("hello")); err != nil {
		log.Fatal(err)
	}
	fmt.Println("the packet was counted:", transport.packets.Load() > 0)
	// Output: the packet was counted: true
}

// Learn within a second that the leader no longer answers.
func ExampleMemberlist_Watch() {
	leader := start(exampleConfig("leader"))
	follower := start(exampleConfig("follower"), leader)
	defer follower.Shutdown()

	events := make(chan memberlist.WatchEvent, 1)
	watch, err := follower.Watch("leader", memberlist.WatchConfig{
		Phi:    8,
		Notify: func(e memberlist.WatchEvent) { events <- e },
	})
	if err != nil {
		log.Fatal(err)
	}
	defer watch.Stop()

	leader.Shutdown()
	e := <-events
	fmt.Println(e.Node, "is up:", e.Up)
	// Output: leader is up: false
}
