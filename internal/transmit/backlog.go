package transmit

// Backlog is a Delegate that knows how many bytes of its broadcasts have never been sent. Package serf has one.
type Backlog interface{ Unsent() Bytes }

// Bytes is a length. The type is internal, so that no program implements Backlog by accident.
type Bytes int

// Empty is the Unsent of a Backlog that has no repeats either. No round asks such a Delegate until it calls GossipSoon.
const Empty Bytes = -1
