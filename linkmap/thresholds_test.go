package linkmap

import (
	"testing"
	"time"
)

// thresholds.go says why each of these relations must hold.
func TestThresholdsFitTogether(t *testing.T) {
	const (
		interval      = time.Second
		windowTime    = window * interval
		longestWindow = windowTime * (fewMembers / 2) // of two members
		firstSlot     = keptWhole / fewestSlots
		longestRound  = (maxGroups - 1) * interval // in a round, a link of two members gets two probes
		runRounds     = runWindows * windowTime / longestRound
	)
	for relation, holds := range map[string]bool{
		"the first tail covers a window":          firstTail >= window,
		"each log has probes in the last window":  longestPeriod < windowTime,
		"loss is judged on whole logs":            longestWindow+longestPeriod <= keptWhole,
		"a short delay leaves the window in time": slowAfter > windowTime,
		"a new map can fetch a fault's beginning": lookBack >= newNormal,
		"a new latency becomes usual":             2*longestSlot <= newNormal && newNormal < keptThin,
		"the first samples show a fault":          keptWhole/2/firstSlot > fewestMedians,
		"a run has a median":                      slowRun >= medianSamples,
		"each link can have a run":                2*(runRounds-1) >= slowRun,
		"a link stays slow between its probes":    normalAfter > longestRound,
		"distant hosts are noticed in time":       distantShare < 0.5,
		"a rise of quick pairs is not hidden":     risenShare < min(0.5, slowHostShare),
		"the shares of loss are in order":         lowestBase < networkBase && networkBase < cutLoss,
		"all groups fit into a matrix":            maxGroups <= MaxPlaces,
	} {
		if !holds {
			t.Errorf("no longer true: %s", relation)
		}
	}
}
