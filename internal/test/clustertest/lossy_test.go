package clustertest

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/serf"
)

func loseMostPackets(network *memberlisttest.Network, name string) {
	bad := faults{Latency: time.Millisecond, Loss: 0.65, StreamLoss: 0.65}
	network.SetLink(name, memberlisttest.Any, bad)
	network.SetLink(memberlisttest.Any, name, bad)
}

func TestLossyMemberLeavesAndJoinsOnce(t *testing.T) {
	inSite(t, 8, func(s *site) {
		var events memberlisttest.Events
		s.restart(1, time.Second, func(c *memberlist.Config) { c.Events = &events })
		time.Sleep(time.Minute)
		events.Reset()
		loseMostPackets(s.network, "m0")
		time.Sleep(2 * time.Minute)
		for i := 1; i < 8; i++ {
			why, _ := s.lists[i].Explain("m0")
			line := fmt.Sprintf("m0 loses %d percent of its pings, measured by %s", why.LossPercent, why.LossMeasuredBy)
			if s.lists[i].NumMembers() != 7 || why.LossPercent < 65 || strings.Count(s.logs[i].Text(), line) != 1 {
				s.Fatalf("m%d: %v\n%s", i, why, s.logs[i].Text())
			}
		}
		if found := s.lists[0].Status().Problems(); !slices.ContainsFunc(found, func(p memberlist.Problem) bool { return p.Code == "packet-loss" }) {
			s.Errorf("the problems of m0: %v", found)
		}
		r, err := s.lists[1].Readiness(s.Context())
		s.must(err)
		if text := fmt.Sprint(r.Keys, r.Silent, r.Lost); !strings.Contains(text, "m0") {
			s.Errorf("Readiness overlooks m0: %s", text)
		}
		endLoss(s.network, "m0")
		time.Sleep(2 * time.Minute)
		if all := events.About("m0"); len(events.All()) != 2 || len(all) != 2 {
			s.Errorf("events = %v, want two, both about m0", events.All())
		} else if all[0].Event != memberlist.NodeLeave || all[1].Event != memberlist.NodeJoin {
			s.Errorf("events about m0 = %v, want a leave and then a join", all)
		}
		s.staysHealthy(time.Second, s.lists...)
	})
}

func TestLossyMemberBlamesOnlyItsLoss(t *testing.T) {
	durations := []time.Duration{10 * time.Second, 20 * time.Second, 40 * time.Second, 2 * time.Minute}
	for _, lasts := range testkit.SampleUnlessRace(t, durations, durations[:1]) {
		inSite(t, 5, func(s *site) {
			time.Sleep(time.Minute)
			loseMostPackets(s.network, "m0")
			for began := time.Now(); !strings.Contains(codes(s.lists[0]), "packet-loss"); time.Sleep(time.Second) {
				if time.Since(began) > 2*time.Minute {
					s.Fatalf("status of m0 = %v, want the problem packet-loss within 2 minutes", s.lists[0].Status())
				}
			}
			before := len(s.logs[0].Text())
			if text := s.lists[0].Status().ProblemLines; !strings.Contains(text, "list it as failed") {
				s.Errorf("the problem lacks its consequence: %s", text)
			}
			time.Sleep(lasts)
			endLoss(s.network, "m0")
			time.Sleep(2 * time.Minute)
			for _, wrong := range []string{"Problem degraded:", "UDP probes failed"} {
				if text := s.logs[0].Text()[before:]; strings.Contains(text, wrong) {
					s.Errorf("after %v of loss the log has %q:\n%s", lasts, wrong, text)
				}
			}
		})
	}
}

func TestLossyMemberOfSerfFailsAndJoinsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memberlisttest.New(memberlisttest.Options{Faults: faults{Latency: time.Millisecond}})
		defer network.Close()
		key := []byte("0123456789abcdef")
		var last *serf.Serf
		var events chan serf.Event // of last
		for i := range 8 {
			events = make(chan serf.Event, 256)
			c := serf.DefaultConfig()
			c.NodeName, c.LogOutput, c.EventCh = fmt.Sprint("m", i), io.Discard, events
			list := c.MemberlistConfig
			list.Transport, list.LogOutput, list.Wires, list.SecretKey = network.Transport(c.NodeName), io.Discard, 2, key
			s, err := serf.Create(c)
			if err != nil {
				t.Fatal(err)
			}
			defer s.Shutdown()
			if _, err := s.Join([]string{"10.0.0.1"}, true); err != nil {
				t.Fatal(err)
			}
			last = s
		}
		nextEvents := func() (text string) {
			time.Sleep(2 * time.Minute)
			for len(events) > 0 {
				e := (<-events).(serf.MemberEvent)
				text += fmt.Sprint(e.Type, " ", e.Members[0].Name, ";")
			}
			return text
		}
		nextEvents()
		loseMostPackets(network, "m0")
		if got := nextEvents(); got != "member-failed m0;" {
			t.Errorf("during the loss: %q", got)
		}
		err := last.KeyManager().CheckUseKey(t.Context(), base64.StdEncoding.EncodeToString(key))
		if !errors.Is(err, serf.ErrKeysNotReady) || !strings.Contains(err.Error(), "m0") {
			t.Errorf("a key rotation overlooks m0: %v", err)
		}
		endLoss(network, "m0")
		if got := nextEvents(); got != "member-join m0;" {
			t.Errorf("after the repair: %q", got)
		}
	})
}
