package core

import (
	"testing"
	"time"

	"github.com/swimguard/memberlist/view/internal/state"
)

// A relation says that one time is not above another.
type relation struct {
	rule          string
	lower, higher time.Duration
}

// checkRelations tries each lease that Config accepts, which are whole milliseconds.
func checkRelations(t *testing.T, relations func(lease time.Duration) []relation) {
	t.Helper()
	for lease := state.MinLease; lease <= state.MaxLease && !t.Failed(); lease += time.Millisecond {
		for _, r := range relations(lease) {
			if r.lower > r.higher {
				t.Errorf("with a lease of %v, it is false that %s: %v is above %v", lease, r.rule, r.lower, r.higher)
			}
		}
	}
}

func TestTimesKeepOneHolderForEachKey(t *testing.T) {
	// These return the true time in which a clock counts d. The manual allows for 1 %.
	onSlowClock := func(d time.Duration) time.Duration { return d * 100 / 99 }
	onFastClock := func(d time.Duration) time.Duration { return d * 100 / 101 }
	checkRelations(t, func(lease time.Duration) []relation {
		keyMoves := onFastClock(long(lease))
		jobIsCancelled := onSlowClock(short(lease) - stopTime(lease))
		return []relation{
			{"a lease ends before its key moves", onSlowClock(short(lease)), keyMoves},
			{"a job has a tenth of the lease to stop", jobIsCancelled + lease/10, keyMoves},
			{"the clock passes an epoch before its first token", onSlowClock(epochSpread(lease)), keyMoves},
		}
	})
}

func TestTimesKeepAHealthyGroupStable(t *testing.T) {
	checkRelations(t, func(lease time.Duration) []relation {
		healthySilence := renewInterval(lease) + readInterval(lease)
		firstRetry := renewInterval(lease) + retryInterval(lease)
		return []relation{
			{"a healthy member can become a voter", healthySilence, candidateSilence(lease)},
			{"one lost renewal causes no doubt", firstRetry, lateSilence(lease)},
			{"one lost renewal causes no quick retries", firstRetry, short(lease) - lowLease(lease)},
			{"quick retries begin before jobs are cancelled", stopTime(lease) + retryInterval(lease), lowLease(lease)},
			{"an applicant asks again in time", retryInterval(lease) + readInterval(lease), applicantSilence(lease)},
			{"one lost confirmation costs no majority", 2 * readInterval(lease), majorityTimeout(lease)},
			{"one lost heartbeat causes no election", 2 * readInterval(lease), electionTimeout(lease, 0)},
			{"a report outlasts the loss of the next one", 2 * helloInterval(lease), reportTTL(lease)},
			{"the decoder accepts each Age", maxAge(lease), 2 * state.MaxLease},
			{"a time of zero means never", max(relapse, crashLoopTime(lease)), origin},
		}
	})
}
