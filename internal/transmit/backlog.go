package transmit

// Backlog is a Delegate that knows how much of its broadcasts was in no packet yet. Package serf has one.
type Backlog interface{ Unsent() Bytes }

// Bytes is a length. The type is internal, so that no program implements Backlog by accident.
type Bytes int
