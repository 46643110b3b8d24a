package service

import (
	"fmt"
	"strings"
)

// checks has all checks that have a condition, and what their share is a share of.
var checks = []struct{ name, of string }{
	{oneLeader, "seconds"},
	{higherToken, "new leaders"},
	{atMostOnce, "receipts"},
	{removed, "seconds of a member and a failed one"},
	{listed, "seconds of two members"},
	{neverRemoved, "seconds of two members"},
	{staysGone, "removals of a stopped member"},
	{metaKnown, "seconds of a member and a changed one"},
	{metaSurvives, "deliveries"},
	{caughtUp, "outages of a receiver"},
	{noOldEvent, "starts with ignoreOld"},
	{delivered, "deliveries"},
	{neverMissed, "seconds of a member"},
	{newLeader, "seconds"},
	{keyStep, "steps on a member"},
	{becomesReady, "starts"},
	{joinsFirst, "starts"},
	{noProblem, "seconds"},
	{splitShows, "seconds"},
	{joinListsAll, "joins of a lone replica"},
	{answerersReady, "seconds of a member"},
	{answerersListed, "seconds of a member"},
	{staleCache, "seconds of a member"},
	{needlessFlush, "seconds of a member"},
	{quorumLeads, "seconds"},
	{lockedOut, "steps on a member"},
	{silentSplit, "seconds"},
	{cleanLeave, "leaves"},
	{messageSurvives, "deliveries"},
}

// shares counts how often each check was in force, because a check whose condition never holds passes for no reason.
type shares map[string]share

type share struct{ inForce, all int }

func (s *share) count(inForce bool) {
	s.all++
	if inForce {
		s.inForce++
	}
}

func (s shares) count(check string, inForce bool) {
	var one share
	one.count(inForce)
	s.add(check, one)
}

func (s shares) add(check string, more share) {
	s[check] = share{s[check].inForce + more.inForce, s[check].all + more.all}
}

// idle returns the checks that were never in force.
func (s shares) idle() (names []string) {
	for _, c := range checks {
		if s[c.name].inForce == 0 {
			names = append(names, c.name)
		}
	}
	return names
}

func (s shares) String() string {
	var b strings.Builder
	for _, c := range checks {
		one := s[c.name]
		fmt.Fprintf(&b, "%-36s in force for %5.1f %% of %d %s\n", c.name, 100*float64(one.inForce)/float64(max(1, one.all)), one.all, c.of)
	}
	return b.String()
}
