package main

import (
	"maps"
	"slices"
)

const (
	seeds = 6

	// minGap is the share by which one range must lie above the other, besides the figure's Slack.
	minGap = 0.1
)

// figures are the results of one run, by name. Slack is the largest difference of no interest.
type figures map[string]struct{ Value, Slack float64 }

// runner runs one case on one version.
type runner func(seed int) (figures, error)

// change is a figure that differs clearly, with its value for each seed.
type change struct {
	figure        string
	before, after []float64
	worse         bool
}

// compare returns the figures that differ clearly. A further seed can only narrow a gap, so it
// stops once none is left.
func compare(runBefore, runAfter runner) (changes []change, err error) {
	before, after := map[string][]float64{}, map[string][]float64{}
	for seed := 1; seed <= seeds; seed++ {
		was, err := runBefore(seed)
		if err != nil {
			return nil, err
		}
		is, err := runAfter(seed)
		if err != nil {
			return nil, err
		}
		changes = nil
		for _, name := range slices.Sorted(maps.Keys(is)) {
			before[name] = append(before[name], was[name].Value)
			after[name] = append(after[name], is[name].Value)
			worse := clearlyAbove(after[name], before[name], is[name].Slack)
			better := clearlyAbove(before[name], after[name], is[name].Slack)
			if worse || better {
				changes = append(changes, change{name, before[name], after[name], worse})
			}
		}
		if len(changes) == 0 {
			break
		}
	}
	return changes, nil
}

func clearlyAbove(high, low []float64, slack float64) bool {
	return slices.Min(high) > slices.Max(low)*(1+minGap)+slack
}
