//go:build unix

package agent

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// slowWebhook takes the place of the network for webhooks, and answers each request after a delay.
type slowWebhook struct {
	delay time.Duration

	mu      sync.Mutex
	handled []string
}

func newSlowWebhook(t *testing.T, delay time.Duration) *slowWebhook {
	w, usual := &slowWebhook{delay: delay}, http.DefaultTransport
	http.DefaultTransport = w
	t.Cleanup(func() { http.DefaultTransport = usual })
	return w
}

func (w *slowWebhook) RoundTrip(r *http.Request) (*http.Response, error) {
	var e struct{ Event string }
	if err := json.NewDecoder(r.Body).Decode(&e); err != nil {
		return nil, err
	}
	select {
	case <-time.After(w.delay):
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.handled = append(w.handled, e.Event)
	return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
}

const webhookFlag = "-on user,member-leave=http://webhook.test/"

// stopTime sends a signal now and after each further delay, and returns the time until the agent
// has ended.
func (term *terminal) stopTime(delays ...time.Duration) time.Duration {
	began := time.Now()
	term.stop <- os.Interrupt
	for _, delay := range delays {
		time.AfterFunc(delay, func() { term.stop <- os.Interrupt })
	}
	for !strings.Contains(term.text(), "exit ") && time.Since(began) < time.Minute {
		time.Sleep(10 * time.Millisecond)
	}
	return time.Since(began)
}

func TestStoppingAgentLetsASlowHandlerFinish(t *testing.T) {
	w := newSlowWebhook(t, time.Second)
	withTerminals(t, func(t *testing.T, open openFunc) {
		open("a", "")
		b := open("b", webhookFlag+" -join "+firstAgent)
		for i := range 5 {
			if err := b.node.UserEvent(fmt.Sprint("e", i), nil, false); err != nil {
				t.Fatal(err)
			}
		}
		b.stopTime(time.Millisecond) // an echo is no second signal
	})
	if want := append(slices.Repeat([]string{"user"}, 5), "member-leave"); !slices.Equal(w.handled, want) {
		t.Errorf("the handler has finished %q, want %q", w.handled, want)
	}
}

func TestHandlerGetsTheAgentsOwnLeave(t *testing.T) {
	for name, c := range map[string]struct {
		run   func(*testing.T, func(*testing.T, openFunc))
		flags string
	}{"agent": {withTerminals, ""}, "plain agent": {withTerminals, "-plain"}, "serf agent": {withSerfs, ""}} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			os.WriteFile("c.json", []byte(`{"event_handlers": ["member-leave=cut -f1 >>left"]}`), 0o600)
			c.run(t, func(t *testing.T, open openFunc) {
				open("b", c.flags)
				open("a", "-config-file c.json -join "+firstAgent+" "+c.flags).stopTime()
			})
			if left, _ := os.ReadFile("left"); string(left) != "a\n" {
				t.Errorf("the handler has got the leaves of %q, want that of a", left)
			}
		})
	}
}

func TestHangingHandlerDelaysTheStopForALimitedTime(t *testing.T) {
	newSlowWebhook(t, time.Hour)
	for name, c := range map[string]struct {
		flags   string
		signals []time.Duration
		want    time.Duration
	}{
		"no handler":    {"", nil, 0},
		"one signal":    {webhookFlag, nil, 5*time.Second + handlerGrace},
		"shorter leave": {webhookFlag + " -leave-timeout 1s", nil, time.Second + handlerGrace},
		"second signal": {webhookFlag, []time.Duration{3 * time.Second}, 3 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			withTerminals(t, func(t *testing.T, open openFunc) {
				if took := open("a", c.flags).stopTime(c.signals...); took.Round(time.Second) != c.want {
					t.Errorf("the agent has ended after %v, want %v", took, c.want)
				}
			})
		})
	}
}
