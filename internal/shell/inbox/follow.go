package inbox

import (
	"context"

	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/swim"
)

// Follow calls yield with the member list now and after each change. It returns nil if yield
// returns false, and an error if ctx ends or the node shuts down. All changes during one call of
// yield cause just one more call.
func (b *Inbox) Follow(ctx context.Context, yield func([]*swim.Node) bool) error {
	for ctx.Err() == nil {
		if b.life.Closing() {
			return reason.ErrShutdown
		}
		changed := b.view.nextChange() // before the copy, so that no change is missed
		if !yield(b.Members()) {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
		case <-b.life.Context().Done():
		}
	}
	return context.Cause(ctx)
}

// nextChange returns a channel that is closed at the next change of the list.
func (v *view) nextChange() <-chan struct{} {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.changed == nil {
		v.changed = make(chan struct{})
	}
	return v.changed
}
