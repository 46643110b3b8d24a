package core

import (
	"time"

	"github.com/swimguard/memberlist/view/internal/state"
)

// This file names the times of the protocol and of the code around it. Most are fractions or
// multiples of the lease. A rule that waits for exactly one lease uses the lease itself.
//
// Safety rests on three relations, with clocks that are up to 1 % fast or slow:
//
//  1. short on a slow clock ends no later than long on a fast one. So a member has given up its
//     keys before the coordinator gives them to another member.
//  2. That still holds for a job that is cancelled stopTime before the end of short, and needs a
//     tenth of the lease to stop. So jobs that obey view.Lease do not overlap.
//  3. epochSpread is below the wait of one lease that follows a bootstrap. So the wall clock has
//     passed an epoch before its first token is used, and a later epoch has higher tokens.
//
// The other fractions of the lease decide how quick and how stable a group is. A wrong one gives no
// key two holders in one epoch. times_test.go checks the three relations, and some for stability.

// The times on which safety rests.

// short is a lease as its holder counts it, from the sending of the renewal.
func short(lease time.Duration) time.Duration { return lease - lease/100 }

// long is a lease as the coordinator counts it, from the grant.
func long(lease time.Duration) time.Duration { return lease + lease/100 }

// stopTime is the last part of a lease, which jobs have to stop in.
func stopTime(lease time.Duration) time.Duration { return lease / 10 }

// epochSpread bounds the random time that a founder adds to its epoch.
func epochSpread(lease time.Duration) time.Duration { return lease / 2 }

// Clocks.

const (
	// origin is the monotonic time at the start. So a time of zero lies more than ten leases in
	// the past, and can stand for "never".
	origin = 12 * state.MaxLease
	// clockTolerance is how much the wall clock may gain on the monotonic clock between two steps.
	// A member takes a larger gain for a time in which its host was suspended.
	clockTolerance = time.Millisecond
	// maxAhead is how far an epoch, which is a time in microseconds, may be ahead of this member's
	// wall clock.
	maxAhead = 24 * time.Hour
)

// A member's renewals.

// renewInterval is the time from a renewal that got a lease to the next one.
func renewInterval(lease time.Duration) time.Duration { return lease / 4 }

// retryInterval is the time from a renewal that got no answer, or no lease, to the next one.
func retryInterval(lease time.Duration) time.Duration { return lease / 12 }

// lowLease is the rest of a lease below which a renewal and its first retry must have failed.
func lowLease(lease time.Duration) time.Duration { return lease * 3 / 5 }

// quickRetryInterval replaces retryInterval below lowLease. It grows with the group, because in an
// outage all members retry at once.
func quickRetryInterval(lease time.Duration, members int) time.Duration {
	// The members share a rate of retries per lease, within limits for each. So above 120 members,
	// the total grows with the group.
	const (
		sharedRetries = 4800
		minRetries    = 40
		maxRetries    = 300
	)
	perLease := sharedRetries / max(1, members)
	return lease / time.Duration(min(max(perLease, minRetries), maxRetries))
}

// answerTTL is for how long an answered renewal shows that a coordinator has a majority.
func answerTTL(lease time.Duration) time.Duration { return lease / 2 }

// maxAge bounds the Age that a renewal reports. The decoder refuses more than two of the longest
// leases.
func maxAge(lease time.Duration) time.Duration { return 2 * lease }

// Jobs that end, and members that leave or fail.

// returnReportDelay is the longest time from the return of a cancelled job to the renewal that
// reports it.
func returnReportDelay(lease time.Duration) time.Duration { return lease / 12 }

// extendedDrain is the drain limit after an overdue job has returned, and has taken this long.
func extendedDrain(took time.Duration) time.Duration { return 2 * took }

// slowLeaveTime is how long Leave waits for the jobs before the member goes on standby.
func slowLeaveTime(lease time.Duration) time.Duration { return lease / 2 }

// voteMoveTimeout is how long a leaving voter waits for the next change of the State.
func voteMoveTimeout(lease time.Duration) time.Duration { return 3 * lease }

// lastVotersStay is how long the voters stay after all members have left, for processes that have
// missed the empty view or are about to join.
func lastVotersStay(lease time.Duration) time.Duration { return lease / 4 }

// relapse is the time within which a second expulsion is followed by longProbation. An extended
// drain limit is also kept for this time.
const relapse = 10 * time.Minute

// longProbation is how long a member's renewals must be answered before it asks to return after a
// second expulsion. After the first one, a lease is enough.
func longProbation(lease time.Duration) time.Duration { return 10 * lease }

// crashWindow is crashLoopTime in leases.
const crashWindow = 10

// crashLoopTime is the time within which two failures of one name count as a crash loop. That name
// returns only with a process that has run for as long. Otherwise each new process would take the
// keys, and die before the lease of the last one has ended.
func crashLoopTime(lease time.Duration) time.Duration { return crashWindow * lease }

// The coordinator's work.

// runDelay is how long the coordinator waits after a message, so that a burst causes one run.
func runDelay(lease time.Duration) time.Duration { return lease / 600 }

// readInterval is the time between two requests to the voters to confirm the coordinator's term.
// Each renewal waits for the next one.
func readInterval(lease time.Duration) time.Duration { return lease / 20 }

// urgentReadDelay is the longest wait for that request if a member needs its lease soon.
func urgentReadDelay(lease time.Duration) time.Duration { return lease / 600 }

// majorityTimeout is how long the coordinator counts on its majority after a confirmation.
func majorityTimeout(lease time.Duration) time.Duration { return 3 * lease / 20 }

// pushRetryInterval is the least time before the coordinator sends changes to a process again. It
// is longer in a large group, where a push may wait behind many streams.
func pushRetryInterval(lease time.Duration, processes int) time.Duration {
	const (
		maxPerLease   = 40
		minPerLease   = 3
		processesStep = 16 // each such number of processes takes one retry per lease away
	)
	return lease / time.Duration(max(minPerLease, maxPerLease-processes/processesStep))
}

// partialSettleInterval is the least time from a view, or from one partial settlement, to the next
// partial settlement.
func partialSettleInterval(lease time.Duration) time.Duration { return lease / 12 }

// inviteInterval is the time between two calls to the peers that do not renew here.
func inviteInterval(lease time.Duration) time.Duration { return lease / 4 }

// maxHandOverDelay is how long after a new view a handover waits for the leases of that view.
func maxHandOverDelay(lease time.Duration) time.Duration { return lease / 20 }

// What the coordinator concludes from silence. After a whole lease it expels a member.

// applicantSilence ends the request of a process for a place in the view.
func applicantSilence(lease time.Duration) time.Duration { return lease / 6 }

// candidateSilence keeps a member from getting a seat, or the coordinator's office.
func candidateSilence(lease time.Duration) time.Duration { return lease / 3 }

// lateSilence puts a member in doubt, so that the next view waits for it.
func lateSilence(lease time.Duration) time.Duration { return lease / 2 }

// outsiderSilence ends the pushes of changes to a process outside the view.
func outsiderSilence(lease time.Duration) time.Duration { return lease / 2 }

// lossySilence expels a member if the coordinator has lately lost most of its own packets.
func lossySilence(lease time.Duration) time.Duration { return 2 * lease }

// The next view.

// batchDelay is how long a view waits for a further change.
func batchDelay(lease time.Duration) time.Duration { return lease / 60 }

// maxBatchTime bounds the sum of those waits.
func maxBatchTime(lease time.Duration) time.Duration { return lease / 3 }

// maxLateWait is how long a view waits for members in doubt.
func maxLateWait(lease time.Duration) time.Duration { return lease }

// minViewInterval is the least time from one view to the proposal of the next.
func minViewInterval(lease time.Duration) time.Duration { return lease / 12 }

// rollCallInterval is the time between two rounds of a roll call. It grows with the time from the
// start of the call to its last round.
func rollCallInterval(lease, elapsed time.Duration) time.Duration { return max(lease/180, elapsed/3) }

// Raft and the disk. The parameter write is the time that the last write took.

// slowWriteTime is the time of a write above which the log warns.
func slowWriteTime(lease time.Duration) time.Duration { return lease / 10 }

// maxWriteAllowance bounds the time of a write that Raft's timeouts allow for.
func maxWriteAllowance(lease time.Duration) time.Duration { return lease / 4 }

// tickInterval is the time between two ticks of Raft's leader.
func tickInterval(lease, write time.Duration) time.Duration { return lease/20 + write }

// electionTimeout is how long a leader or an election may be silent.
func electionTimeout(lease, write time.Duration) time.Duration { return lease/5 + 3*write }

// firstCampaignDelay is the time from the loss of a leader to the first voter's campaign.
func firstCampaignDelay(lease time.Duration) time.Duration { return lease / 180 }

// campaignGap is the time between the campaigns of two voters. It allows for a round trip between
// regions.
func campaignGap(lease, write time.Duration) time.Duration { return lease/16 + write }

// The bootstrap.

// helloInterval is the time between two reports of a member whose lease is not renewed.
func helloInterval(lease time.Duration) time.Duration { return lease / 6 }

// reportTTL is for how long such a report counts.
func reportTTL(lease time.Duration) time.Duration { return lease / 2 }

// evaluateInterval is the longest time between two decisions whether to bootstrap.
func evaluateInterval(lease time.Duration) time.Duration { return lease / 2 }

// evaluateDelay is the longest time from a report to such a decision.
func evaluateDelay(lease time.Duration) time.Duration { return lease / 60 }

// stuckVotersTimeout is how long a founder waits for an election after some voters have lost
// their state.
func stuckVotersTimeout(lease time.Duration) time.Duration { return 3 * lease }

// manualAskInterval is the time between two requests of Found to a peer that has not answered.
func manualAskInterval(lease time.Duration) time.Duration { return lease / 20 }

// minManualWait is how long Found listens for a member with a lease, even if all have answered.
func minManualWait(lease time.Duration) time.Duration { return lease / 4 }

// manualTimeout is how long Found waits for a peer that memberlist lists as alive.
func manualTimeout(lease time.Duration) time.Duration { return 2 * lease }

// refusalTTL is for how long Status names an epoch that was too far ahead.
func refusalTTL(lease time.Duration) time.Duration { return 4 * lease }

// The roster.

const (
	// RosterTimeout limits a read.
	RosterTimeout = 10 * time.Second
	// rosterHangTime is the time of a read above which Status says that it ignores its context.
	rosterHangTime = 2 * RosterTimeout
)

// founderRosterInterval is the founder's pause between two reads while no group runs.
func founderRosterInterval(lease time.Duration) time.Duration { return lease / 4 }

// waitingRosterInterval is the pause of the other members meanwhile. It grows with their number,
// to spare the orchestrator.
func waitingRosterInterval(lease time.Duration, peers int) time.Duration {
	const peersPerLease = 16
	return lease * time.Duration(1+peers/peersPerLease)
}

// brokenRosterInterval is the pause in a running group after a read that was of no use.
func brokenRosterInterval(lease time.Duration, peers int) time.Duration {
	return 10 * waitingRosterInterval(lease, peers)
}

// idleRosterInterval is the pause in a running group after a good read.
func idleRosterInterval(lease time.Duration, peers int) time.Duration {
	return 100 * waitingRosterInterval(lease, peers)
}

// firstViewTimeout is how long a founder waits for a first view that is under way. read is the
// time that the last read of the roster took.
func firstViewTimeout(lease, read time.Duration) time.Duration { return 3 * (lease + read) }

// The times of package view.

// CallTimeout is how long Advance, Found and Leave wait for the group.
func CallTimeout(lease time.Duration) time.Duration { return 3 * lease }

// NoLeaseWarningDelay is how long a member is without a lease before the log warns.
func NoLeaseWarningDelay(lease time.Duration) time.Duration { return 3 * lease }

// MinPeerInterval is the least time between two looks at memberlist's members.
func MinPeerInterval(lease time.Duration) time.Duration { return lease / 300 }

// PeerPollInterval is how long the next look then waits for an event of memberlist.
func PeerPollInterval(lease time.Duration) time.Duration { return lease / 10 }
