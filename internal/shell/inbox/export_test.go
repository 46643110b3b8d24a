package inbox

const (
	UserDataMax         = userDataMax
	SubscriptionBacklog = subscriptionBacklog
)

var ErrLoopedBefore = errLoopedBefore

func (b *Inbox) KeepForUser(size int, tell func()) func() { return b.keepForUser(size, tell) }

// UserDataWaiting returns the bytes that count towards userDataMax.
func (b *Inbox) UserDataWaiting() int64 { return b.userData.waiting.Load() }

// Subscriptions returns how many subscriptions get events.
func (b *Inbox) Subscriptions() int {
	b.events.mu.Lock()
	defer b.events.mu.Unlock()
	return len(b.events.subscriptions)
}
