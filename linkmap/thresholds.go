package linkmap

import "time"

// This file has the constants that decide what the map fetches, keeps and reports. Most of them
// trade speed against false alerts. The following relations must hold, and
// TestThresholdsFitTogether checks them for a ProbeInterval of one second:
//
//   - firstTail covers a window, so the first call of Judge has a full window of probes.
//   - longestPeriod is below a window, so the last window has probes from each log.
//   - The longest window of a small cluster fits into keptWhole, so loss is never computed from
//     thinned probes.
//   - slowAfter is above a window, so a short, mild delay leaves the window before it is reported.
//   - lookBack covers newNormal, so a new map can fetch the beginning of any slowdown that is still
//     too young to be usual.
//   - newNormal covers two slots and is below keptThin. A usual range ignores only the highest
//     median, so after newNormal it includes the new latency, and the finding ends.
//   - With slots of keptWhole/fewestSlots, a fault that has lasted for keptWhole/2 has
//     fewestMedians slots before it. So the first samples are enough to find that fault.
//   - slowRun probes are enough for a median, and each link gets slowRun probes within runWindows,
//     even with maxGroups groups of one member.
//   - normalAfter is longer than maxGroups members need to probe each other once, so a slow link
//     does not recover merely because it had no probe.
//   - distantShare is below a half, the share at which distant hosts begin to decide a median.
//   - risenShare is below a half and below slowHostShare, so the check for distant members hides no
//     slowdown between members that were quick.
//   - lowestBase < networkBase < cutLoss.
//   - maxGroups groups fit into a Matrix.

// Fetching the probe logs. collect.go explains tails, samples and rows.
const (
	defaultRate = 256_000 // bytes a second

	firstTail = 70 // ProbeIntervals in a member's first tail; they fill one packet
	lookBack  = 6 * time.Hour

	// The period is the time between two requests for a member's new probes. It grows with the
	// cluster, so that up to 1,000 members the map sends at most 33 of them a second.
	periodPerMember = 30 * time.Millisecond
	shortestPeriod  = 2 * time.Second
	longestPeriod   = 30 * time.Second

	// allSamples is how many packets of samples the map fetches from all members together: 5.6 MB.
	allSamples = 4000

	// rowFrom is the smallest cluster size at which the map fetches rows. Above MaxPlaces members,
	// a row no longer fits into a packet.
	rowFrom = 100

	// A request and its answer take packetOverhead bytes in addition to the log data. Until the
	// answer arrives, the rate limiter assumes estimatedAnswer bytes of data.
	packetOverhead  = 180
	estimatedAnswer = 560

	// requestBurst limits a burst of requests to the bytes that Options.Rate allows in this time.
	requestBurst = 100 * time.Millisecond

	// A member answers a burst of four requests, and then one a second. The map sends only
	// quickRequests without waiting, which leaves one for other clients.
	quickRequests   = 3
	requestInterval = time.Second

	// After each unanswered request the retry delay doubles, up to retryDoublings times. It is
	// capped at longestRetry or one period, whichever is longer.
	retryDoublings = 5
	longestRetry   = 8 * time.Second

	// silentAfter is how many requests in a row must fail before the map assumes that a member has
	// stopped sending its log.
	silentAfter = 3

	// plausibleBurst is how many ProbeIntervals' worth of probes a log may report at once
	// (Map.plausible).
	plausibleBurst = 10
)

// Limits on what the map stores.
const (
	maxGroups = 128
	maxDepth  = 4 // parts of a group's path

	// All probes are kept for keptWhole. After that they are thinned, and the rest is kept until
	// the age keptThin.
	keptWhole = 10 * time.Minute
	keptThin  = 24 * time.Hour

	// thinProbes is how many thinned probes the map keeps for all members together.
	thinProbes = 2 << 20

	// keptEnded is how many past slowdowns of links the map remembers.
	keptEnded = 256
)

// How many round trips a percentile needs, and how many unanswered probes make a cell unreachable.
const (
	medianSamples    = 5
	p90Samples       = 30
	p99Samples       = 300
	unreachableAfter = 4
)

// Telling outages from loss.
const (
	// A member may have stopped up to detectionTime before it is suspected or declared dead. A
	// probe that began while it was down may end up to returnTime after its return.
	detectionTime = 2 * time.Minute
	returnTime    = 10 * time.Second

	// Members that are cut off together are declared dead within about detectionSpread.
	detectionSpread = 30 * time.Second

	// logError is how inexact the time of a fetched probe may be.
	logError = time.Second
)

// Finding failed members and loss. A bad probe is one whose first ping got no ack. blame.go
// explains the score.
const (
	// downFor is how long a dead member is reported.
	downFor = time.Hour

	// maxFindings limits the findings of each search: for dead hosts, for loss and for slow hosts.
	maxFindings = 8

	// window is how far back the search for faults looks, in ProbeIntervals. In that time each
	// member sends and receives 60 probes. For loss and slow hosts the window is at least
	// shortestWindow.
	window         = 60
	shortestWindow = 20 * time.Second

	// In a cluster smaller than fewMembers the window is extended, so that there are enough healthy
	// probes to compare with.
	fewMembers = 16

	// A probe is logged when it ends. That is at most normalProbe ProbeIntervals after its first
	// ping, or longestProbe at the worst health score.
	normalProbe  = 2
	longestProbe = 9

	// caution is subtracted from each score. It is high enough that a healthy cluster has no
	// finding for days, although Judge runs every few seconds. A fault that is already known needs
	// only knownCaution, or a mild fault would keep appearing and disappearing.
	caution      = 12
	knownCaution = caution / 2

	// A fault has ended if it should have made over missedBad of the later probes bad, but those
	// probes look ordinary: their tally.excess is below ordinaryExcess.
	missedBad      = 2 * caution
	ordinaryExcess = caution / 4

	// A place or link is blamed only if it has at least fewestBad bad probes, and their share is
	// clearly above lowestBase, which even a healthy network may lose.
	fewestBad  = 3
	lowestBase = 0.002

	// networkBase is the share of round trips that a whole network may lose without a finding. It
	// is about 4 % of the packets.
	networkBase = 0.08

	// A link is treated as cut if its loss is cutLoss or more. For a split, the last cutProbes
	// probes of each link must all have failed.
	cutLoss   = 0.8
	cutProbes = 2 * fewestBad

	// fewestLegs is how many lost packets are needed to report a direction. With equal loss in both
	// directions, the chance that all ten go the same way is 1 in 500.
	fewestLegs = 10

	// Loss is one-way if fewer than one in oneWayOdds lost packets go the other way. It is two-way
	// if at least one in bothWaysOdds goes each way.
	oneWayOdds   = 10
	bothWaysOdds = 5

	// Packets from unresponsive members are assumed to arrive if at least one of their pings is
	// received for every receivedOdds unanswered probes.
	receivedOdds = 4
)

// Learning the usual range of each link.
const (
	// The history is cut into time slots, and each gives one median. A slot lasts longestSlot, or
	// less if that gives under fewestSlots: even a fault of a few minutes needs healthy slots
	// before it.
	longestSlot  = 10 * time.Minute
	shortestSlot = 2 * time.Second
	fewestSlots  = 12

	// A usual range from slots shorter than trustedSlot (under five minutes of history) rests on
	// few round trips. So it is still updated while its link is only slightly above it.
	trustedSlot = 5 * time.Minute / fewestSlots

	// A usual range needs the medians of fewestMedians slots. rangeMargin widens it on each side,
	// for very short round trips.
	fewestMedians = 3
	rangeMargin   = 200 * time.Microsecond

	// If distantShare or more of a link's probes go to distant hosts, the link's median may jump to
	// their round trip.
	distantShare = 0.35

	// newNormal is how long a link must stay slow before its new latency becomes the usual one.
	newNormal = 6 * time.Hour
)

// Finding slow links and hosts.
const (
	// A round trip is clearly too slow above farFactor times the usual one, plus farMargin.
	farFactor = 2
	farMargin = 5 * time.Millisecond

	// A link's median in the last window is used if it has slowSamples round trips. The link is
	// reported when that median has been too high for slowAfter. It recovers when the median has
	// been in its usual range for normalAfter.
	slowSamples = 20
	slowAfter   = 2 * time.Minute
	normalAfter = 3 * time.Minute

	// A link between small groups gets fewer than slowSamples in a window. It is slow if its newest
	// slowRun round trips are all clearly too slow. They must lie within the last runWindows
	// windows.
	slowRun    = 10
	runWindows = 15

	// A host is slow if at least slowSamples of its round trips, and at least the share
	// slowHostShare, are clearly too slow. That share must also be over distantOdds times the share
	// among its oldest round trips, or the host is only distant.
	slowHostShare = 0.4
	distantOdds   = 3

	// A slowdown is real if risenShare of the probes are slower than earlier probes between the
	// same members. For one link or host, at most comparedProbes probes are compared in this way.
	risenShare     = 0.3
	comparedProbes = 200
)

// An alert is raised when its finding has lasted for raiseAfter, and recovers when the finding has
// been gone for clearAfter.
const (
	raiseAfter = 15 * time.Second
	clearAfter = time.Minute
)

// Peer's statistics of this node's own probes.
const (
	peerLossProbes = 32 // the bits of Peer.lost
	peerSamples    = 5  // round trips needed for a usual range

	// Peer.Usual is RTT plus or minus peerDeviations deviations. Its upper end is at least
	// peerMargin above RTT.
	peerDeviations = 4
	peerMargin     = time.Millisecond

	// A new round trip has the weight 1/rttSmoothing in RTT, and 1/deviationSmoothing in the
	// deviation.
	rttSmoothing       = 8
	deviationSmoothing = 4
)
