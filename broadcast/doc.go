// Package broadcast sends a message to every other member of a cluster, for example to invalidate a cache.
//
//	bus, err := broadcast.Create(conf, broadcast.Options{
//		Receive: func(from string, key []byte) { cache.Delete(string(key)) },
//		Missed:  func(from string) { cache.Clear() },
//	})
//	...
//	_, err = bus.Memberlist().Join(seeds)
//	...
//	err = bus.Send([]byte("apples"))
//
// Delivery is best effort. A member gets each message at most once, in any order. Nothing is stored or replayed, so a
// member that is cut off misses messages, and learns of that afterwards. Equal payloads are different messages, also
// after a restart under the same name, and the members' clocks may differ.
//
// Each member forwards a new message over UDP to nine others, which are chosen so that each member gets nine copies.
// All members should use this package: one that does not forwards nothing, and its Delegate gets the packets in
// NotifyMsg. They begin with the bytes "\xc1mlb". The messages have the cluster's encryption, but are not signed, so any
// member can send in the name of another.
package broadcast
