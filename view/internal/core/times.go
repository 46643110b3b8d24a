package core

import (
	"time"

	"github.com/swimguard/memberlist/view/internal/state"
)

// This file names the times of the protocol and of the code around it. Most are fractions or
// multiples of the lease. A rule that waits for exactly one lease uses the lease itself.
//
// Safety needs three relations, with clocks that are up to 1 % fast or slow:
//
//  1. short(lease) on a slow clock ends no later than long(lease) on a fast one. So a member has
//     given up its keys before the coordinator gives them to another member.
//  2. That still holds for a job that is cancelled stopTime before the end of short(lease), and
//     needs a tenth of the lease to stop. So jobs that obey view.Lease do not overlap.
//  3. epochSpread is below the wait of one lease that follows a bootstrap. An epoch's number is a
//     time. So the wall clock has passed that time before the first token is used, and a later
//     epoch has higher tokens.
//
// The other fractions decide only how quick and how stable a group is. Even a wrong one cannot give
// a key two holders in one epoch. times_test.go checks the three relations, and some for stability.

// The times that safety depends on.

// short is how long a member relies on its lease, from when it sent the request. It is 1 % less
// than the lease, in case the member's clock is slow.
func short(lease time.Duration) time.Duration { return lease - lease/100 }

// long is how long the coordinator assumes that a lease lasts after granting it. It is 1 % more
// than the lease, in case the coordinator's clock is fast.
func long(lease time.Duration) time.Duration { return lease + lease/100 }

// stopTime is the last part of a lease, in which jobs must stop.
func stopTime(lease time.Duration) time.Duration { return lease / 10 }

// epochSpread bounds the random time added to a new group's ID, which is a timestamp.
func epochSpread(lease time.Duration) time.Duration { return lease / 2 }

// Clocks.

const (
	// origin is the core's monotonic time at the start. It puts the time 0 more than ten leases in
	// the past, so 0 can mean "never".
	origin = 12 * state.MaxLease
	// clockTolerance is how much the wall clock may gain on the monotonic clock between two steps.
	// After a larger gain, a member assumes that its host was suspended for that time.
	clockTolerance = time.Millisecond
	// maxAhead is how far a group's ID (its epoch, a timestamp) may be ahead of this member's wall
	// clock.
	maxAhead = 24 * time.Hour
)

// A member's renewals.

// renewInterval is the time from a renewal that got a lease to the next one.
func renewInterval(lease time.Duration) time.Duration { return lease / 4 }

// retryInterval is the time from a renewal that got no answer, or no lease, to the next one.
func retryInterval(lease time.Duration) time.Duration { return lease / 12 }

// lowLease is the remaining time below which a lease is running short. If so little is left, a
// renewal and its first retry must have failed.
func lowLease(lease time.Duration) time.Duration { return lease * 3 / 5 }

// quickRetryInterval replaces retryInterval when less than lowLease is left. It grows with the
// group, because in an outage all members retry at once.
func quickRetryInterval(lease time.Duration, members int) time.Duration {
	// The members share a budget of retries per lease, but each has a minimum and a maximum. Above
	// 120 members the minimum applies, so the total grows with the group.
	const (
		sharedRetries = 4800
		minRetries    = 40
		maxRetries    = 300
	)
	perLease := sharedRetries / max(1, members)
	return lease / time.Duration(min(max(perLease, minRetries), maxRetries))
}

// answerTTL is how long after an answered renewal a member assumes that the coordinator still has a
// majority.
func answerTTL(lease time.Duration) time.Duration { return lease / 2 }

// maxAge caps the time since the last answer that a lease request reports. The decoder refuses more
// than twice state.MaxLease.
func maxAge(lease time.Duration) time.Duration { return 2 * lease }

// Jobs that end, and members that leave or fail.

// returnReportDelay is how soon the coordinator is told that a cancelled job has returned.
func returnReportDelay(lease time.Duration) time.Duration { return lease / 12 }

// extendedDrain is the new time limit for cancelled jobs to return, after one has exceeded the old
// limit. The argument is how long that job needed.
func extendedDrain(took time.Duration) time.Duration { return 2 * took }

// slowLeaveTime is how long Leave waits for the jobs before the member goes on standby.
func slowLeaveTime(lease time.Duration) time.Duration { return lease / 2 }

// voteMoveTimeout is how long a leaving voter waits for the next change of the view or the voters.
func voteMoveTimeout(lease time.Duration) time.Duration { return 3 * lease }

// lastVotersStay is how long the voters keep running after all members have left. Meanwhile they
// serve processes that have missed the empty view or are about to join.
func lastVotersStay(lease time.Duration) time.Duration { return lease / 4 }

// A member that is expelled twice within this time waits longer before it rejoins. A raised time
// limit for cancelled jobs also lasts this long.
const relapse = 10 * time.Minute

// longProbation is how long a member's renewals must be answered before it asks to rejoin after a
// second expulsion. After the first expulsion, one lease is enough.
func longProbation(lease time.Duration) time.Duration { return 10 * lease }

// crashWindow is crashLoopTime in leases.
const crashWindow = 10

// crashLoopTime is the time within which two failures under one name are a crash loop. A process
// with that name must then run for this long before it may join. Otherwise each new process would
// take the keys, and die before the lease of the previous one has ended.
func crashLoopTime(lease time.Duration) time.Duration { return crashWindow * lease }

// The coordinator's work.

// runDelay is how long the coordinator waits after a message before it runs, so that one run
// handles a burst of messages.
func runDelay(lease time.Duration) time.Duration { return lease / 600 }

// readInterval is how often the coordinator asks the voters to confirm that it is still the leader.
// Each lease request waits for the next such check.
func readInterval(lease time.Duration) time.Duration { return lease / 20 }

// urgentReadDelay is how soon the coordinator checks its leadership if a member urgently needs a
// lease, which requires that check.
func urgentReadDelay(lease time.Duration) time.Duration { return lease / 600 }

// majorityTimeout is how long the coordinator assumes that it has a majority, after the voters last
// confirmed that.
func majorityTimeout(lease time.Duration) time.Duration { return 3 * lease / 20 }

// pushRetryInterval is the minimum time before the coordinator sends changes to a process again. It
// is longer in a large group, where the changes may be queued behind many TCP connections.
func pushRetryInterval(lease time.Duration, processes int) time.Duration {
	const (
		maxPerLease   = 40
		minPerLease   = 3
		processesStep = 16 // one retry less per lease for every 16 processes
	)
	return lease / time.Duration(max(minPerLease, maxPerLease-processes/processesStep))
}

// partialSettleInterval is how long after a new view keys begin to move, even though the jobs of
// some others are still stopping. It is also the minimum time between two such moves.
func partialSettleInterval(lease time.Duration) time.Duration { return lease / 12 }

// inviteInterval is the time between two invitations to the peers that do not renew a lease with
// this coordinator.
func inviteInterval(lease time.Duration) time.Duration { return lease / 4 }

// maxHandOverDelay is how long after a new view the coordinator may postpone stepping down, in
// order to grant the leases for that view first.
func maxHandOverDelay(lease time.Duration) time.Duration { return lease / 20 }

// How long a process may be silent before the coordinator reacts. After a whole lease of silence it
// expels a member.

// applicantSilence is the silence after which a request to join the view expires.
func applicantSilence(lease time.Duration) time.Duration { return lease / 6 }

// candidateSilence is the silence after which a member cannot become a voter or the coordinator.
func candidateSilence(lease time.Duration) time.Duration { return lease / 3 }

// lateSilence is the silence after which a member is late: it may be about to fail, so the next
// view waits for it.
func lateSilence(lease time.Duration) time.Duration { return lease / 2 }

// outsiderSilence is the silence after which a process outside the view is no longer sent changes.
func outsiderSilence(lease time.Duration) time.Duration { return lease / 2 }

// lossySilence is the silence after which a member is expelled if the coordinator has itself lost
// most packets within the last lease.
func lossySilence(lease time.Duration) time.Duration { return 2 * lease }

// The next view.

// batchDelay is how long the next view waits for a further change.
func batchDelay(lease time.Duration) time.Duration { return lease / 60 }

// maxBatchTime is the longest total wait for further changes.
func maxBatchTime(lease time.Duration) time.Duration { return lease / 3 }

// maxLateWait is how long the next view waits to see whether silent members have failed.
func maxLateWait(lease time.Duration) time.Duration { return lease }

// minViewInterval is the minimum time from one view to the proposal of the next.
func minViewInterval(lease time.Duration) time.Duration { return lease / 12 }

// rollCallInterval is how long the coordinator waits before it again asks silent members to renew
// their leases. It grows with elapsed, the time from the first request to the latest.
func rollCallInterval(lease, elapsed time.Duration) time.Duration { return max(lease/180, elapsed/3) }

// Raft and the disk. The parameter write is the time that the last write took.

// slowWriteTime is how long a write may take before the log warns.
func slowWriteTime(lease time.Duration) time.Duration { return lease / 10 }

// maxWriteAllowance is the longest write time by which Raft's timeouts are extended.
func maxWriteAllowance(lease time.Duration) time.Duration { return lease / 4 }

// tickInterval is the time between two ticks of Raft's leader.
func tickInterval(lease, write time.Duration) time.Duration { return lease/20 + write }

// electionTimeout is how long a voter waits for a message from the leader, or for the result of an
// election.
func electionTimeout(lease, write time.Duration) time.Duration { return lease/5 + 3*write }

// firstCampaignDelay is the time from the loss of a leader to the first voter's campaign.
func firstCampaignDelay(lease time.Duration) time.Duration { return lease / 180 }

// campaignGap is the time between the campaigns of two voters. It allows for a round trip between
// regions.
func campaignGap(lease, write time.Duration) time.Duration { return lease/16 + write }

// The bootstrap.

// helloInterval is the time between two reports (Hello messages) of a member whose lease is not
// being renewed.
func helloInterval(lease time.Duration) time.Duration { return lease / 6 }

// reportTTL is how long the report of a member without a lease stays valid.
func reportTTL(lease time.Duration) time.Duration { return lease / 2 }

// evaluateInterval is the longest time between two decisions whether to bootstrap.
func evaluateInterval(lease time.Duration) time.Duration { return lease / 2 }

// evaluateDelay is the longest time from a report to the next decision whether to bootstrap.
func evaluateDelay(lease time.Duration) time.Duration { return lease / 60 }

// stuckVotersTimeout is how long to wait for an election after some voters have lost their state,
// before bootstrapping a new group.
func stuckVotersTimeout(lease time.Duration) time.Duration { return 3 * lease }

// manualAskInterval is the time between two requests of Found to a peer that has not answered.
func manualAskInterval(lease time.Duration) time.Duration { return lease / 20 }

// minManualWait is how long Found listens for a member with a lease, even if all peers have
// answered.
func minManualWait(lease time.Duration) time.Duration { return lease / 4 }

// manualTimeout is how long Found waits for a peer that memberlist lists as alive.
func manualTimeout(lease time.Duration) time.Duration { return 2 * lease }

// refusalTTL is how long Status reports that a group was refused because its timestamp is too far
// in the future.
func refusalTTL(lease time.Duration) time.Duration { return 4 * lease }

// Fetching the roster: the orchestrator's list of all processes that may be running.

const (
	// RosterTimeout is the timeout for fetching the orchestrator's list of processes.
	RosterTimeout = 10 * time.Second
	// rosterHangTime is how long that call may take before Status reports that it ignores its
	// context.
	rosterHangTime = 2 * RosterTimeout
)

// founderRosterInterval is how often the member that would bootstrap a group fetches the list of
// processes.
func founderRosterInterval(lease time.Duration) time.Duration { return lease / 4 }

// waitingRosterInterval is how often the members that wait for a bootstrap fetch the list of
// processes. It grows with their number, to limit the load on the orchestrator.
func waitingRosterInterval(lease time.Duration, peers int) time.Duration {
	const peersPerLease = 16
	return lease * time.Duration(1+peers/peersPerLease)
}

// brokenRosterInterval is how soon a running group fetches the list of processes again after an
// error or an unusable list.
func brokenRosterInterval(lease time.Duration, peers int) time.Duration {
	return 10 * waitingRosterInterval(lease, peers)
}

// idleRosterInterval is how often a running group fetches the list of processes while all is well.
func idleRosterInterval(lease time.Duration, peers int) time.Duration {
	return 100 * waitingRosterInterval(lease, peers)
}

// firstViewTimeout is how long a bootstrap may wait for its first view before it starts over. The
// second argument is how long fetching the list of processes took.
func firstViewTimeout(lease, read time.Duration) time.Duration { return 3 * (lease + read) }

// The times of package view.

// CallTimeout is how long Advance, Found and Leave wait for the group.
func CallTimeout(lease time.Duration) time.Duration { return 3 * lease }

// NoLeaseWarningDelay is how long a member is without a lease before the log warns.
func NoLeaseWarningDelay(lease time.Duration) time.Duration { return 3 * lease }

// MinPeerInterval is the minimum time between two scans of memberlist's members.
func MinPeerInterval(lease time.Duration) time.Duration { return lease / 300 }

// PeerPollInterval is how long the next scan of the members waits beyond MinPeerInterval, unless a
// membership event comes.
func PeerPollInterval(lease time.Duration) time.Duration { return lease / 10 }
