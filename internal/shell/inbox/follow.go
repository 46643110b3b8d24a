package inbox

import (
	"context"

	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/swim"
)

// Follow calls yield with the list now and after each change, until yield returns false. Otherwise it returns why it
// has ended. It keeps no backlog, so changes during a call of yield cause one more call.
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

// nextChange returns a channel that the next change of the list closes.
func (v *view) nextChange() <-chan struct{} {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.changed == nil {
		v.changed = make(chan struct{})
	}
	return v.changed
}
