package core

import (
	"fmt"
	"testing"
)

func TestStatusShowsTheVotersThatBlockAChangeOfVoters(t *testing.T) {
	shrinking := func(g *group) {
		g.loseGroup()
		g.summary.VoterSet, g.summary.Outgoing = g.summary.VoterSet[:1], g.summary.VoterSet
	}
	voters := func(g *group) string {
		status, text := g.Status(), ""
		for _, v := range status.Voters {
			text += fmt.Sprintf("%s=%v ", v.Name, v.InReach)
		}
		return fmt.Sprintf("%sspare=%d", text, status.Spare)
	}
	outcomes(t, shrinking, voters, map[string]when{
		"a=true b=false c=false spare=-1": {
			"most former voters are lost": func(g *group) { g.founder.reports = nil },
		},
		"a=true spare=0": {
			"all report":               asItIs,
			"one former voter is lost": func(g *group) { delete(g.founder.reports, "b") },
			"the change has ended":     func(g *group) { g.founder.reports, g.summary.Outgoing = nil, nil },
			"former voters have left the view, and still vote": func(g *group) {
				g.s.Members, g.m.answered = g.s.Members[:1], g.now
			},
		},
	})
}
