package seeds

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/resolve"
)

func TestOwnSourceEndsUndisturbedBeforeAnyCallback(t *testing.T) {
	inWorld(t, func(w *world) {
		list, first, second := w.start(0), w.start(1), w.start(2)
		var steps []string
		slow := func(ctx context.Context) ([]string, error) {
			found, err := answersAfter(5*time.Second, addressOf(2))(ctx)
			steps = append(steps, "source")
			return found, err
		}
		w.follow(list, All(fixed(addressOf(1)), slow), OnReady(func() { steps = append(steps, "ready") }))
		w.expect(7*time.Second, 3, list, first, second)
		if got := strings.Join(steps, " "); got != "source ready" {
			w.t.Errorf(`order of the calls = %q, want "source ready"`, got)
		}
	})
}

func TestPanicOfAnOwnSourceReachesTheCaller(t *testing.T) {
	inWorld(t, func(w *world) {
		defer func() {
			if cause := recover(); cause != "figs" {
				w.t.Errorf("recovered %v", cause)
			}
		}()
		w.start(0).JoinUntil(w.t.Context(), All(func(context.Context) ([]string, error) { panic("figs") }))
	})
}

func TestOwnSourceThatHangsLeavesTimeForALookup(t *testing.T) {
	inWorld(t, func(w *world) {
		list, seed := w.start(0), w.start(1)
		lookup := resolve.Independent(answersAfter(time.Second, addressOf(1)))
		w.follow(list, All(lookup, answersAfter(time.Hour)))
		w.expect(sourceTime+time.Second, 2, list, seed)
	})
}

func TestFilterInsideAllIsNotBypassed(t *testing.T) {
	inWorld(t, func(w *world) {
		list, excluded := w.start(0), w.start(1)
		dropAll := func(ctx context.Context) ([]string, error) {
			_, err := All(fixed(addressOf(1)), answersAfter(5*time.Second))(ctx)
			return nil, err
		}
		w.follow(list, All(dropAll), OnError(func(err error) { w.t.Error(err) }))
		w.expect(time.Minute, 1, list, excluded)
	})
}

func TestStatusKeepsTheErrorOfOneSource(t *testing.T) {
	inWorld(t, func(w *world) {
		list := w.start(0)
		broken := new(changing).set(nil, errors.New("the API is down")).source
		go list.JoinUntil(w.t.Context(), All(fixed(addressOf(0)), broken))
		w.expectReady(100*time.Millisecond, list, "the API is down")
	})
}
