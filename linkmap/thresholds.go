package linkmap

import "time"

// This file has the numbers that decide what the map fetches, keeps and reports. Most of them trade
// speed against false alerts. Correctness rests on these relations, which TestThresholdsFitTogether
// checks for a ProbeInterval of one second:
//
//   - firstTail covers a window, so the first judgement has all of its probes.
//   - longestPeriod is below a window, so the last window has probes from each log.
//   - The longest window of a small cluster fits into keptWhole, so loss is never judged on thinned
//     probes.
//   - slowAfter is above a window, so a short and mild delay has left the window before it counts.
//   - lookBack covers newNormal, so a new map can fetch the beginning of a fault that is not usual.
//   - newNormal fills two slots and is below keptThin. A range ignores only the highest median, so
//     it then includes the new latency, and the finding ends.
//   - Slots of keptWhole/fewestSlots leave fewestMedians before a fault of half that time. So the
//     first samples are enough to find it.
//   - slowRun is enough for a median, and runWindows give that many probes to each link, even with
//     maxGroups groups of one member.
//   - normalAfter is above a round of those members, so their links do not recover between probes.
//   - distantShare is below a half, where distant hosts begin to decide a median.
//   - risenShare is below a half and slowHostShare, so it hides no fault of pairs that were quick.
//   - lowestBase, networkBase and cutLoss rise in this order.
//   - maxGroups fit into a Matrix.

// quarters divides the factors that are given in quarters.
const quarters = 4

// What is fetched.
const (
	defaultRate = 256_000 // bytes a second

	firstTail = 70 // ProbeIntervals, which fill a packet
	lookBack  = 6 * time.Hour

	// The time between two tails of a member grows with the cluster. Up to 1,000 members, the
	// collector gets at most 33 tails a second.
	periodPerMember = 30 * time.Millisecond
	shortestPeriod  = 2 * time.Second
	longestPeriod   = 30 * time.Second

	// allSamples is how many packets of samples all members together send: 5.6 MB.
	allSamples = 4000

	// A row is needed from rowFrom members on, and fits into a packet up to MaxPlaces.
	rowFrom = 100

	// A request and its answer take packetOverhead bytes besides Got. Until the answer is there, Got
	// counts as estimatedAnswer.
	packetOverhead  = 180
	estimatedAnswer = 560

	// requestBurst is how much of the rate one call of Requests may use in advance.
	requestBurst = 100 * time.Millisecond

	// A member answers four requests at once, and then one a second. The map leaves one of the four
	// to others.
	quickRequests   = 3
	requestInterval = time.Second

	// After a request without an answer, the pause doubles up to retryDoublings times. It ends at
	// longestRetry or a period, whichever is longer.
	retryDoublings = 5
	longestRetry   = 8 * time.Second

	// silentAfter is how many requests in a row must fail before a member counts as silent.
	silentAfter = 3

	// plausibleBurst is by how many ProbeIntervals the probes of a log may be ahead of their pace.
	plausibleBurst = 10
)

// What is kept.
const (
	maxGroups = 128
	maxDepth  = 4 // parts of a group's path

	// All probes are kept for keptWhole, and some of them for keptThin.
	keptWhole = 10 * time.Minute
	keptThin  = 24 * time.Hour

	// thinProbes is how many of the probes that are older than keptWhole the map keeps, of all
	// members together.
	thinProbes = 2 << 20

	// keptEnded is how many past periods of slow links the map remembers.
	keptEnded = 256
)

// How many round trips a percentile needs, and how many unanswered probes make a cell unreachable.
const (
	medianSamples    = 5
	p90Samples       = 30
	p99Samples       = 300
	unreachableAfter = 4
)

// Failed members and loss. blame.go explains the score.
const (
	// downFor is how long a failed member stays a finding.
	downFor = time.Hour

	// maxFindings is how many findings one rule makes at most.
	maxFindings = 8

	// window is how many ProbeIntervals of probes count. In that time each member makes and gets 60
	// probes. For loss and slow hosts it is at least shortestWindow.
	window         = 60
	shortestWindow = 20 * time.Second

	// With fewer than fewMembers the window is longer, so that there are enough other probes to
	// compare with.
	fewMembers = 16

	// A probe is logged at its end, which is normalProbe ProbeIntervals after its first ping at most.
	// At the worst health score it is longestProbe.
	normalProbe  = 2
	longestProbe = 9

	// caution keeps a healthy cluster without findings for days, although Judge runs every few
	// seconds. knownCaution is enough for a fault that has been found before, because a mild fault
	// would otherwise appear and disappear.
	caution      = 12
	knownCaution = caution / 2

	// A fault has ended if it would have hit over missedBad of the later probes, and the excess of
	// these is below ordinaryExcess.
	missedBad      = 2 * caution
	ordinaryExcess = caution / 4

	// A candidate needs fewestBad bad probes. They must also stand out against the share lowestBase,
	// which any network may lose.
	fewestBad  = 3
	lowestBase = 0.002

	// networkBase is the share of round trips that a whole network may lose without a finding. It is
	// about 4 % of the packets.
	networkBase = 0.08

	// oneHostTenths is in how many of ten bad probes a host must take part to be blamed alone.
	oneHostTenths = 9

	// A link counts as cut from the loss cutLoss on. For a split, its last cutProbes must all fail.
	cutLoss   = 0.8
	cutProbes = 2 * fewestBad

	// A member logs two received pings in a ProbeInterval at most. From fullLogQuarters/quarters on,
	// its log may have left one out.
	fullLogQuarters = 7

	// fewestLegs is how many lost packets are needed to name a direction. With equal loss in both
	// directions, all of them go the same way once in 500 times.
	fewestLegs = 10

	// Loss has one direction if fewer than one in oneWayOdds lost packets go the other way. It has
	// both if one in bothWaysOdds go each way.
	oneWayOdds   = 10
	bothWaysOdds = 5

	// Members that do not answer are still heard if they send a ping for every receivedOdds probes.
	receivedOdds = 4
)

// Usual ranges.
const (
	// The history is cut into slots of longestSlot. A short history is cut into fewestSlots, so
	// that a fault of a few minutes leaves enough slots from before it.
	longestSlot  = 10 * time.Minute
	shortestSlot = 2 * time.Second
	fewestSlots  = 12

	// Slots are shorter than trustedSlot in the first five minutes. A range then rests on a few round
	// trips, so it goes on learning while its link is only a little above it.
	trustedSlot = 5 * time.Minute / fewestSlots

	// A range needs fewestMedians. It goes from lowQuarters of the lowest to highQuarters of the
	// highest, plus rangeMargin on each side. It begins no lower than the lowest divided by lowDivisor.
	fewestMedians = 3
	lowQuarters   = 3
	highQuarters  = 5
	rangeMargin   = 200 * time.Microsecond
	lowDivisor    = 2

	// distantShare is the share of a link's probes from which on distant hosts can decide its median.
	distantShare = 0.35

	// newNormal is how long a link stays slow before its new latency counts as usual.
	newNormal = 6 * time.Hour
)

// Slow links and hosts.
const (
	// A round trip is clearly too slow above farFactor times the usual one, plus farMargin.
	farFactor = 2
	farMargin = 5 * time.Millisecond

	// The median of the last window is judged if it has slowSamples. A link is slow when that median
	// has been too high for slowAfter. It is normal again when the median has been in its range for
	// normalAfter.
	slowSamples = 20
	slowAfter   = 2 * time.Minute
	normalAfter = 3 * time.Minute

	// A link between small groups gets fewer than slowSamples in a window. It is slow if its newest
	// slowRun round trips are all clearly too slow. The search for them goes back for runWindows.
	slowRun    = 10
	runWindows = 15

	// A host is slow if slowSamples of its round trips, and slowHostShare of them, are clearly too
	// slow. That share must be over distantOdds times the share among its oldest round trips.
	// Otherwise the host is only distant.
	slowHostShare = 0.4
	distantOdds   = 3

	// Pairs of members have become slower if risenShare of their probes have. For one link or host,
	// at most comparedProbes are compared with the history.
	risenShare     = 0.3
	comparedProbes = 200
)

// An alert is raised when its finding has lasted for raiseAfter, and recovers when the finding has
// been gone for clearAfter.
const (
	raiseAfter = 15 * time.Second
	clearAfter = time.Minute
)

// What a Peer makes of this node's own probes.
const (
	peerLossProbes = 32 // the bits of Peer.lost
	peerSamples    = 5  // round trips that a range needs

	// The range of a round trip reaches peerDeviations to each side. Upwards it reaches at least
	// RTT/peerSpread and peerMargin. It begins no lower than RTT/peerLowDivisor.
	peerLowDivisor = 2
	peerDeviations = 4
	peerSpread     = 2
	peerMargin     = time.Millisecond

	// A sample moves RTT by 1/rttSmoothing of its distance, and the deviation by
	// 1/deviationSmoothing. The deviation begins at RTT/firstDeviation.
	rttSmoothing       = 8
	deviationSmoothing = 4
	firstDeviation     = 4
)
