package memberlist

// Doubtful reports whether this node doubts its own judgement, and keeps most suspicions to
// itself. It never waits for the network or for callbacks.
//
// Deprecated: use the field Doubtful of [Memberlist.Status].
func (m *Memberlist) Doubtful() bool { return m.Status().Doubtful }

// EventBacklog returns the number of events that wait for the Events, Conflict and Ping
// delegates. It never waits for the network or for callbacks.
//
// Deprecated: use the field EventBacklog of [Memberlist.Status].
func (m *Memberlist) EventBacklog() int { return m.eventBacklog() }

// GoString returns what String returns, and never shows a key.
//
// Deprecated: use [Keyring.String]. The verb %#v hides the keys without this method.
func (k *Keyring) GoString() string { return k.String() }

// Dropped returns how many packets to t were dropped, because t was shut down before they were
// read, or left 64 MiB unread.
//
// Deprecated: use package memberlisttest, whose network counts the packets that it loses.
func (t *MockTransport) Dropped() uint64 { return t.dropped.Load() }
