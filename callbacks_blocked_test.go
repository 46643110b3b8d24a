package memberlist

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// warnings returns the lines about callbacks that block, and that have returned.
func warnings(w *logLines) (lines []string) {
	for line := range strings.Lines(w.text()) {
		if strings.Contains(line, "has been running") || strings.Contains(line, "has returned") {
			lines = append(lines, strings.TrimSpace(line))
		}
	}
	return lines
}

// X11: when a callback blocks, one log line names it and says how long it has run.
func TestBlockedCallbackIsNamedOnce(t *testing.T) {
	for callback, want := range map[string]string{
		"NotifyJoin b":         "NotifyJoin about b",
		"NotifyPingComplete b": "NotifyPingComplete about b",
		"NotifyAlive b":        "NotifyAlive about b",
		"NotifyMerge":          "NotifyMerge",
		"NotifyMsg 01":         "NotifyMsg",
		"MergeRemoteState":     "MergeRemoteState",
		"LocalState":           "LocalState",
	} {
		synctest.Test(t, func(t *testing.T) {
			var network MockNetwork
			w := &logLines{}
			d := &userDelegate{state: []byte("state")}
			c := testConfig(&network, "a")
			c.Logger.SetOutput(w)
			d.listenTo(c)
			a := start(t, c)
			release := make(chan struct{})
			d.setOn(func(call string) {
				if strings.HasPrefix(call, callback) {
					d.setOn(nil)
					<-release
				}
			})
			cb := testConfig(&network, "b")
			cb.Delegate = &userDelegate{state: []byte("other")}
			b := start(t, cb)
			go b.Join([]string{address(a)})
			time.Sleep(time.Second)
			b.SendBestEffort(a.LocalNode(), []byte{1})
			time.Sleep(8 * time.Second)
			if lines := warnings(w); len(lines) != 0 {
				t.Errorf("%s: too soon: %q", callback, lines)
			}
			time.Sleep(9 * time.Minute)
			if longest, ok := a.longestCall(); !ok || longest.String() != want || time.Since(longest.began) < 9*time.Minute {
				t.Errorf("%s: the longest call is %v, began %v", callback, longest, longest.began)
			}
			lines := warnings(w)
			if len(lines) != 1 || !strings.HasPrefix(lines[0], "[WARN] memberlist: "+want+" has been running for 1") {
				t.Errorf("%s: after nine minutes: %q", callback, lines)
			}
			time.Sleep(11 * time.Minute)
			close(release)
			synctest.Wait()
			lines = warnings(w)
			if len(lines) != 3 || !strings.HasPrefix(lines[2], "[INFO] memberlist: "+want+" has returned after 20m") {
				t.Errorf("%s: in the end: %q", callback, lines)
			}
		})
	}
}

// X18: Create waits until the program receives the node's own join from the channel. The log says so.
func TestCreateSaysThatNobodyReadsTheChannel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := tapConfig("a")
		w := &logLines{}
		c.Logger.SetOutput(w)
		events := make(chan NodeEvent)
		c.Events = &ChannelEventDelegate{Ch: events}
		created := make(chan *Memberlist, 1)
		go func() {
			m, _ := Create(c)
			created <- m
		}()
		time.Sleep(time.Minute)
		lines := warnings(w)
		if len(lines) != 1 || !strings.Contains(lines[0], "NotifyJoin about a has been running for 10s. Nobody receives from the channel") {
			t.Errorf("after a minute: %q", lines)
		}
		if e := <-events; e.Event != NodeJoin || e.Node.Name != "a" {
			t.Errorf("got %+v", e)
		}
		m := <-created
		m.Shutdown()
	})
}

// The log says nothing about a callback that still runs after Shutdown.
func TestNothingIsLoggedAfterShutdown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := tapConfig("a")
		w := &logLines{}
		c.Logger.SetOutput(w)
		release := make(chan struct{})
		c.Events = joinFunc(func(n *Node) {
			if n.Name == string(friend.Node) {
				<-release
			}
		})
		m := start(t, c)
		m.feed(alive(friend))
		m.Shutdown()
		before := w.text()
		time.Sleep(time.Hour)
		close(release)
		synctest.Wait()
		if after := w.text(); after != before {
			t.Errorf("after Shutdown: %q", strings.TrimPrefix(after, before))
		}
	})
}

// A program may call Shutdown while it holds the lock that its delegates wait for.
func TestShutdownLeavesABlockedCallbackBehind(t *testing.T) {
	run := func(t *testing.T, c *Config, send func(*Memberlist, []byte)) {
		d := &userDelegate{}
		c.Alive = d
		m := start(t, c)
		blocked, release := make(chan struct{}), make(chan struct{})
		defer close(release)
		d.setOn(func(string) {
			close(blocked)
			<-release
		})
		send(m, aliveMessage("b", 2))
		<-blocked
		go m.Shutdown()
		select {
		case <-m.done:
		case <-time.After(10 * time.Second):
			t.Error("Shutdown waits for NotifyAlive")
		}
	}
	synctest.Test(t, func(t *testing.T) {
		c, tap := tapConfig("a")
		run(t, c, func(_ *Memberlist, b []byte) { tap.packets <- packetOf(b) })
	})
	// A NetTransport calls the delegate on a goroutine of its own.
	run(t, loopback("a"), func(m *Memberlist, b []byte) { m.transport.WriteTo(b, m.LocalNode().Address()) })
}

// The node times a batch of NotifyMsg calls as one call. Several slow calls must not look like a blocked call.
func TestSlowMessagesAreNoBlockedCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		w, d := &logLines{}, &userDelegate{}
		c := testConfig(&network, "a")
		c.Logger.SetOutput(w)
		c.Delegate = d
		a := start(t, c)
		d.setOn(func(call string) {
			if strings.HasPrefix(call, "NotifyMsg") {
				time.Sleep(3 * time.Second)
			}
		})
		for range messageBatch {
			a.SendBestEffort(a.LocalNode(), []byte{1})
		}
		time.Sleep(time.Minute)
		if lines := warnings(w); len(lines) != 0 {
			t.Errorf("%q", lines)
		}
	})
}
