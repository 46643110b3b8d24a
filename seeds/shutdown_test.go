package seeds

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
)

func TestFollowReturnsAtShutdown(t *testing.T) {
	stalledSource := func(ctx context.Context) ([]string, error) {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	stalledJoin := JoinWith(func(ctx context.Context, _ []string) (int, error) {
		<-ctx.Done()
		return 0, ctx.Err()
	})
	for name, tt := range map[string]struct {
		source  Source
		options []Option
	}{
		"in a pause":    {source: All()},
		"in the source": {source: stalledSource},
		"in a join":     {source: fixed(addressOf(1)), options: []Option{stalledJoin}},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				list := w.start(0)
				ctx, cancel := context.WithTimeout(w.t.Context(), time.Hour)
				defer cancel()
				began := time.Now()
				time.AfterFunc(time.Second, func() { list.Shutdown() })
				err := Follow(ctx, list, tt.source, tt.options...)
				if took := time.Since(began); took != time.Second || !errors.Is(err, memberlist.ErrShutdown) {
					w.t.Errorf("after %v: %v", took, err)
				}
			})
		})
	}
}
