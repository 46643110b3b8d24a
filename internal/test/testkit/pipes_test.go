package testkit

import (
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestClosingPipesFailsWaitingAndLaterDials(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := NewPipes()
		defer l.Close()
		time.AfterFunc(time.Second, func() { l.Close() })
		for _, dial := range []string{"waiting", "later"} {
			if _, err := l.Dial(t.Context(), "", ""); !errors.Is(err, net.ErrClosed) {
				t.Errorf("the %s dial: %v", dial, err)
			}
		}
		if _, err := l.Accept(); !errors.Is(err, net.ErrClosed) {
			t.Errorf("Accept: %v", err)
		}
	})
}

func TestDialOfPipesEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := NewPipes().Dial(ctx, "", ""); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}
