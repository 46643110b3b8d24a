package status_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/linkmap"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/status"
)

func TestLossIsExplainedWhileTheMemberIsHidden(t *testing.T) {
	inRacks(t, status.Options{Map: status.MapAlways}, func(t *testing.T, c *racks) {
		c.SetLink(memberlisttest.Any, "b2", memberlisttest.Faults{Latency: time.Millisecond, Loss: 0.8, StreamLoss: 0.8})
		for range 3 {
			time.Sleep(2 * time.Minute)
			e := read[status.Explanation](c, "/v1/explain?member=b2")
			cause := fmt.Sprintf("loses %d %% of its pings, measured by %s", e.LossPercent, e.LossMeasuredBy)
			if e.State != "failed" {
				t.Fatalf("the lossy member is %s, want failed", e.State)
			}
			if e.LossPercent < 65 {
				t.Fatalf("the measured loss is %d %%, want at least 65", e.LossPercent)
			}
			if c.nodes[e.LossMeasuredBy] == nil {
				t.Fatalf("the loss was measured by %q, want a member", e.LossMeasuredBy)
			}
			if e.Cause != cause {
				t.Fatalf("the cause is %q, want %q", e.Cause, cause)
			}
			if e.Loss != float64(e.LossPercent)/100 {
				t.Errorf("the member's loss is %v, and %d %% were measured", e.Loss, e.LossPercent)
			}
			if len(e.Findings) != 1 || e.Findings[0].Symptom == linkmap.Down {
				t.Fatalf("findings: %v", e.Findings)
			}
		}
		c.ResetLink(memberlisttest.Any, "b2")
		repaired := time.Now()
		time.Sleep(time.Minute)
		if e := read[status.Explanation](c, "/v1/explain?member=b2"); e.Since.Sub(repaired) < 15*time.Second {
			t.Errorf("alive since %v after the repair, when it was still hidden", e.Since.Sub(repaired))
		}
		if e := read[status.Explanation](c, "/v1/explain?member=b2"); e.State != "alive" || e.LossPercent > 0 || e.Cause != "" {
			t.Errorf("after the repair: %+v", e)
		}
	})
}

func TestSettingsShowWhoKeepsLossyMembers(t *testing.T) {
	inRacks(t, status.Options{}, func(t *testing.T, c *racks) {
		c.start("d1", func(conf *memberlist.Config) { conf.KeepLossyMembers = true })
		time.Sleep(time.Minute)
		if names := read[status.Settings](c, "/v1/settings").Values["KeepLossyMembers"]; fmt.Sprint(names["true"]) != "[d1]" || len(names["false"]) != 9 {
			t.Errorf("members by KeepLossyMembers: %v; want true for d1, and false for the nine others", names)
		}
	})
}

func TestHiddenMemberIsAskedForSettingsAndSeenToLeave(t *testing.T) {
	inRacks(t, status.Options{}, func(t *testing.T, c *racks) {
		c.SetLink(memberlisttest.Any, "b2", memberlisttest.Faults{Latency: time.Millisecond, Loss: 0.8, StreamLoss: 0.8})
		time.Sleep(2 * time.Minute)
		c.ResetLink(memberlisttest.Any, "b2")
		time.Sleep(5 * time.Second)
		if shown := c.nodes["a1"].Memberlist().NumMembers(); shown != 8 {
			t.Fatalf("%d members are shown", shown)
		}
		if asked := read[status.Settings](c, "/v1/settings").Members; asked != 9 {
			t.Errorf("%d members were asked", asked)
		}
		c.nodes["b2"].Leave()
		time.Sleep(5 * time.Second)
		if left := c.events("left"); len(left) != 1 {
			t.Errorf("leaves: %q", left)
		}
	})
}

func TestMemberThatFlapDampingHidesIsSeenToLeave(t *testing.T) {
	inRacks(t, status.Options{}, func(t *testing.T, c *racks) {
		list := c.nodes["a1"].Memberlist()
		for why, _ := list.Explain("b2"); why.HeldUntil.IsZero(); why, _ = list.Explain("b2") {
			c.nodes["b2"].Shutdown()
			time.Sleep(15 * time.Second)
			c.start("b2", func(*memberlist.Config) {})
			time.Sleep(3 * time.Second)
		}
		c.nodes["b2"].SetTags(map[string]string{"rack": "new"})
		c.nodes["b2"].Memberlist().Leave(time.Second)
		time.Sleep(2 * time.Second)
		if e := read[status.Explanation](c, "/v1/explain?member=b2"); e.State != "left" || e.Tags["rack"] != "new" {
			t.Errorf("b2 is %s, with %v", e.State, e.Tags)
		}
	})
}
