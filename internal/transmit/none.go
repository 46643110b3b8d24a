package transmit

// NoBroadcasts can be embedded in a Delegate of this module to say that it never broadcasts, so
// that GetBroadcasts need not be called.
type NoBroadcasts struct{}

func (NoBroadcasts) noBroadcasts() {}

// MayBroadcast reports whether there is a delegate, and it does not embed NoBroadcasts.
func MayBroadcast(delegate any) bool {
	_, none := delegate.(interface{ noBroadcasts() })
	return delegate != nil && !none
}
