package core

import (
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist/view/internal/state"
	"github.com/swimguard/memberlist/view/internal/wire"
)

func TestWhoIsExpelled(t *testing.T) {
	failed := func(g *group) (names string) {
		change, _, _ := g.co.pendingChange()
		for _, boot := range change.Failed {
			names += g.co.byBoot[boot].name
		}
		return names
	}
	renew := func(g *group, age time.Duration) {
		g.co.handleRenew(&wire.Message{From: "b", Boot: 2, Rev: 5, Acked: 5, Age: age})
	}
	namesakeApplies := func(g *group) {
		m := application()
		m.From, m.Member.Name = "b", "b"
		g.co.handleRenew(m)
	}
	outcomes(t, namesakeApplies, failed, map[string]when{
		"b": {"it is silent": asItIs, "it gets no answers": func(g *group) { renew(g, testLease) }},
		"": {"it renews, and the namesake asks again": func(g *group) {
			renew(g, 0)
			namesakeApplies(g)
		}},
	})
	outcomes(t, func(g *group) { g.now += testLease + 1 }, failed, map[string]when{
		"abcde": {"a lease of silence": asItIs},
		"acde":  {"one renews late": func(g *group) { renew(g, testLease) }},
		"": {
			"the coordinator had no majority": func(g *group) { g.confirm(0) },
			"the lease has become shorter": func(g *group) {
				for _, m := range g.s.Members {
					m.Wants.Lease /= 2
				}
				g.commitChange(state.Change{})
			},
		},
	})
}

func TestHowLongAViewWaitsForFurtherChanges(t *testing.T) {
	const step = testLease / 60
	untilProposal := func(g *group) time.Duration {
		began := g.now
		for g.now-began < 2*testLease {
			g.co.cut()
			if g.co.raft.HasReady() {
				break
			}
			g.now += step
			for _, p := range g.p {
				p.verifiedAt += step
			}
		}
		return g.now - began
	}
	outcomes(t, (*group).addApplicant, untilProposal, map[time.Duration]when{
		step: {"nobody is in doubt": asItIs},
		testLease: {
			"a member stays late": func(g *group) { g.p["b"].verifiedAt -= testLease/2 + 1 },
			"a failure follows, and nobody answers the roll call": func(g *group) {
				g.co.cut()
				g.now += step
				g.p["d"].reportedGone = true
			},
		},
	})
}

func TestRollCallAsksOnlySilentMembersAndEndsAfterALease(t *testing.T) {
	g := newGroup("abc")
	g.addApplicant()
	g.p["b"].renewedAt--
	g.p["x"].renewedAt--
	for end := g.now + testLease; g.now <= end; g.now = g.co.runAt {
		g.co.runAt = g.now + testLease
		g.co.rollCall()
	}
	if got := g.takeRecipients(); len(got) < 10 || len(got) > 30 || strings.Trim(got, "b") != "" {
		t.Errorf("called within a lease: %q", got)
	}
	g.co.rollCall()
	if got := g.takeRecipients(); got != "" {
		t.Errorf("called later: %q", got)
	}
}
