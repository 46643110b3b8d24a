package nodetest

import (
	"errors"
	"math"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
)

func TestWatchRefusesBadInput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := Pair(t, func(int, *memberlist.Config) {})
		try := func(name string, c memberlist.WatchConfig, want error) {
			if _, err := a.Watch(name, c); !errors.Is(err, want) {
				t.Errorf("%s, %+v: %v, want %v", name, c, err, want)
			}
		}
		for _, c := range []memberlist.WatchConfig{{Interval: 100}, {Timeout: 5}, {Timeout: -1}, {Pause: -1}, {Pause: 3}, {Phi: math.NaN()}} {
			try(b.LocalNode().Name, c, memberlist.ErrWatchConfig)
		}
		try("nobody", memberlist.WatchConfig{}, memberlist.ErrUnknownMember)
		try(a.LocalNode().Name, memberlist.WatchConfig{}, memberlist.ErrUnknownMember)
		for range 64 {
			try(b.LocalNode().Name, memberlist.WatchConfig{}, nil)
		}
		try(b.LocalNode().Name, memberlist.WatchConfig{}, memberlist.ErrTooManyWatches)
		a.Shutdown()
		try(b.LocalNode().Name, memberlist.WatchConfig{}, memberlist.ErrShutdown)
	})
}

type mutedTransport struct {
	memberlist.Transport
	mute *atomic.Bool
}

func (t mutedTransport) WriteTo(b []byte, addr string) (time.Time, error) {
	if t.mute.Load() {
		return time.Now(), nil
	}
	return t.Transport.WriteTo(b, addr)
}

// Notify blocks while the member goes down and up 30 times. Then it calls the API.
func TestWatchWithBlockedNotify(t *testing.T) {
	for _, then := range []string{"Up", "Stop", "Shutdown"} {
		synctest.Test(t, func(t *testing.T) {
			var mute atomic.Bool
			a, b := Pair(t, func(_ int, c *memberlist.Config) {
				Quiet(c)
				c.Transport = mutedTransport{c.Transport, &mute}
			})
			var got []bool
			release := make(chan func())
			w, err := a.Watch(b.LocalNode().Name, memberlist.WatchConfig{Notify: func(e memberlist.WatchEvent) {
				got = append(got, e.Up)
				if len(got) == 1 {
					(<-release)()
				}
			}})
			if err != nil {
				t.Fatal(err)
			}
			for range 30 {
				mute.Store(true)
				time.Sleep(2 * time.Second)
				mute.Store(false)
				time.Sleep(time.Second)
			}
			release <- map[string]func(){"Up": func() { w.Up() }, "Stop": w.Stop, "Shutdown": func() { a.Shutdown() }}[then]
			time.Sleep(time.Second)
			synctest.Wait()
			want := 1
			if then == "Up" {
				want = maxWatchEvents
			}
			if len(got) != want || got[want-1] != w.Up() {
				t.Errorf("%s: events %v, up %v", then, got, w.Up())
			}
			w.Stop()
		})
	}
}

func TestWatchForgivesItsPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := Pair(t, func(int, *memberlist.Config) {})
		w, err := a.Watch(b.LocalNode().Name, memberlist.WatchConfig{Phi: 8, Pause: 2 * time.Second})
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		b.Shutdown()
		time.Sleep(1800 * time.Millisecond)
		if !w.Up() {
			t.Error("down before the end of Pause")
		}
		time.Sleep(time.Second)
		if w.Up() {
			t.Error("up long after the end of Pause")
		}
	})
}

// maxWatchEvents is how many events of a Watch wait for Notify.
const maxWatchEvents = 16
