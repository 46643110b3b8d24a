package swim

import "time"

// Limits of WatchParams.
const (
	MinWatchInterval = 10 * time.Millisecond
	MaxPhi           = 300 // a float64 cannot hold a probability much below 10^-300
)

// Watch is the shell's read-only access to the watch of one member. Core.Watch starts a watch.
type Watch interface {
	Node() string
	Up() bool
	Phi(now time.Time) float64
	Silent(now time.Time) time.Duration
	RTTs() []time.Duration
}

type watchError string

func (e watchError) Error() string { return string(e) }

// The errors of Core.Watch.
const (
	ErrUnknownMember  = watchError("memberlist: no other member has this name")
	ErrTooManyWatches = watchError("memberlist: too many watches")
)

// WatchParams are the settings of memberlist.WatchConfig, which the shell has validated.
type WatchParams struct {
	Interval, Timeout, Pause time.Duration
	Phi                      float64
}

// WatchEvent has the fields of memberlist.WatchEvent.
type WatchEvent struct {
	Node   string
	Up     bool
	At     time.Time
	Silent time.Duration
	Phi    float64
	By     string
}

// WatchChange says that a watch has gone down or up.
type WatchChange struct {
	Watch Watch
	Event WatchEvent
}
