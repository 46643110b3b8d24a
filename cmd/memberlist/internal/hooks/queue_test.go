package hooks

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/linkmap"
	"github.com/swimguard/memberlist/serf"
)

// The mock takes 120 events in each minute, and refuses the others without Retry-After.
func TestAlertOvertakesTheJoinsOfAStart(t *testing.T) {
	for _, members := range []int{1000, 3000} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, templateHandler(t, `{"event": "{{.Event}}", "name": "{{.Name}}"}`))
			taken, kinds := map[int64]int{}, map[string][]string{}
			var paged time.Time
			r.server = func(w http.ResponseWriter, request *http.Request) {
				minute := time.Now().Unix() / 60
				taken[minute]++
				if taken[minute] > 120 {
					w.WriteHeader(http.StatusTooManyRequests)
					return
				}
				var e Event
				json.NewDecoder(request.Body).Decode(&e)
				kinds[e.Name] = append(kinds[e.Name], e.Kind)
				if e.Kind == "member-failed" {
					paged = time.Now()
				}
			}
			for i := range members {
				r.sendMember(serf.EventMemberJoin, fmt.Sprint(i))
			}
			time.Sleep(10 * time.Second)
			failed := time.Now()
			for _, kind := range []serf.EventType{serf.EventMemberUpdate, serf.EventMemberFailed, serf.EventMemberLeave} {
				r.sendMember(kind, "900")
			}
			r.finish(float32(members+3), 0, 0, "429")
			r.equal("events of one member", kinds["900"], "[member-join member-update member-failed member-leave]")
			if late := paged.Sub(failed); late > time.Minute {
				t.Errorf("among %d members the alert is %v late", members, late)
			}
		})
	}
}

func TestFullQueueOfAWebhookKeepsItsAlerts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, "http://slow")
		r.answer = slowExceptAt("")
		r.send(serf.UserEvent{})
		synctest.Wait()
		r.sendMember(serf.EventMemberFailed, "a")
		for range maxSerfQueue {
			r.sendMember(serf.EventMemberJoin, "b")
		}
		r.equal("dropped", r.counts["dropped"], 1)
		r.Close(2 * time.Second)
		r.equal("second event", r.posts["slow"][1].Kind, "member-failed")
	})
}

func TestOrderAndLossesOfAQueue(t *testing.T) {
	for _, tt := range []struct {
		size        int
		alertsFirst bool
		in, out     string // "take" takes an event
	}{
		{9, true, "user:a member-join:a recovered:a member-failed:a", "member-join:a member-failed:a user:a recovered:a"},
		{9, true, "member-join:a recovered:b recovered:a trouble:a", "recovered:a trouble:a member-join:a recovered:b"},
		{9, false, "member-join:b member-failed:a", "member-join:b member-failed:a"},
		{1, false, "member-join:a member-join:b", "member-join:b"},
		{1, false, "member-failed:a user:b", "member-failed:a"},
		{1, false, "member-failed:a take user:a user:b", "user:b"},
	} {
		q := newQueue(tt.size)
		q.alertsFirst = tt.alertsFirst
		for word := range strings.FieldsSeq(tt.in) {
			e := new(Event)
			e.Kind, e.Name, _ = strings.Cut(word, ":")
			if alertOf[e.Kind] == "trouble" {
				e.Finding = &linkmap.Finding{ID: e.Name}
			}
			if word == "take" {
				q.next()
			} else {
				q.push(e)
			}
		}
		var out []string
		for _, e := range slices.Concat(q.urgent, q.normal) {
			out = append(out, e.Kind+":"+e.Name)
		}
		if strings.Join(out, " ") != tt.out {
			t.Errorf("a queue of size %d with alertsFirst = %v holds %q after %q, want %q", tt.size, tt.alertsFirst, strings.Join(out, " "), tt.in, tt.out)
		}
	}
}
