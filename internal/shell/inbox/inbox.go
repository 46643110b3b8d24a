// Package inbox hands events and user data to the program, in order, and holds the list that Members copies.
//
// A notice is a change that the protocol has decided, and becomes an event. To publish a notice is to let it change
// the list. User data is what the programs of other nodes send: messages, and the states of push/pulls.
package inbox

import (
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist/internal/shell/life"
	"github.com/swimguard/memberlist/internal/shell/report"
	"github.com/swimguard/memberlist/internal/swim"
)

// Program is what the Inbox needs of the user's code. Only Wants may be called under a lock.
type Program interface {
	// Wants reports whether the delegate for this kind of notice is set.
	Wants(kind swim.NoticeKind) bool

	// Notify tells that delegate. ToChannel reports whether it sends events to a channel.
	Notify(n swim.Notice)
	ToChannel() bool

	// HasDelegate reports whether user data is wanted.
	HasDelegate() bool
	MergeRemoteState(state []byte, join bool)

	// NotifyMsg is called inside a life.Call, which may be one for several messages.
	NotifyMsg(msg []byte)

	// Release is that of layer.PacketLayer, and is called like NotifyMsg.
	Release() (more bool)
}

// Settings read the Config.
type Settings struct {
	Depth          func() int           // how many user messages from packets may wait
	MembersWait    func() time.Duration // see read.go
	HideSuspicions func() bool          // see suspects.go
}

// Inbox holds what waits for the program, and the members that the program knows of.
type Inbox struct {
	Startup *Startup

	name     string
	settings Settings
	program  Program
	life     *life.Life
	report   *report.Reporter

	self      atomic.Pointer[swim.Node] // never nil
	view      view
	events    eventQueue
	messages  messageQueue
	userData  userData
	firstJoin firstJoin
}

// New returns the Inbox of the node self.
func New(s Settings, p Program, startup *Startup, self *swim.Node, l *life.Life, r *report.Reporter) *Inbox {
	b := &Inbox{Startup: startup, name: self.Name, settings: s, program: p, life: l, report: r}
	b.self.Store(self)
	return b
}

// Stop drops what waits, and ends delivery and all waits.
func (b *Inbox) Stop() {
	b.events.stop()
	b.messages.stop()
	b.firstJoin.progress.Stop()
}
