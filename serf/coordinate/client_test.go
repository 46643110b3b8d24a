package coordinate

import (
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/swimguard/memberlist/serf/internal/vectors"
)

func numbers(c *Coordinate) []float64 {
	return append([]float64{c.Error, c.Adjustment, c.Height}, c.Vec...)
}

// D3, SR59: the vector coordinate_hostile_error records a defect.
func TestCoordinateVectors(t *testing.T) {
	for _, v := range vectors.Of(t, "coordinate") {
		c, _ := NewClient(DefaultConfig())
		c.SetCoordinate(vectors.Parse[struct{ Start *Coordinate }](t, v.Context).Start)
		for i, step := range vectors.Parse[struct {
			Steps []struct {
				Node, Error  string
				Other, After *Coordinate
				RTT          time.Duration `json:"rtt_ns"`
			}
		}](t, v.Result).Steps {
			before := c.GetCoordinate()
			_, err := c.Update(step.Node, step.Other, step.RTT)
			ok, got := false, c.GetCoordinate()
			switch {
			case v.Name == "coordinate_hostile_error":
				ok = got.DistanceTo(c.origin) < 100*time.Millisecond
			case step.Error != "":
				ok = fmt.Sprint(err) == step.Error && reflect.DeepEqual(got, before)
			default:
				ok = slices.EqualFunc(numbers(got), numbers(step.After), func(a, b float64) bool { return math.Abs(a-b) <= 1e-9*math.Abs(b) })
			}
			if !ok {
				t.Fatalf("%s, step %d: %v, %v\nwant %v, %s", v.Name, i, got, err, step.After, step.Error)
			}
		}
	}
}

// D3, SR56, SR57
func TestHostilePeerMovesANodeWithinBounds(t *testing.T) {
	values := []float64{0, 2e-6, 0.01, 1.5, 9.9, -9.9, 1e300, math.Inf(1), math.NaN()}
	rtts := []time.Duration{0, time.Millisecond, -1, math.MaxInt64}
	random := rand.New(rand.NewPCG(1, 1))
	value := func() float64 { return values[random.IntN(len(values))] }
	c, _ := NewClient(DefaultConfig())
	for range 20_000 {
		before, other := c.GetCoordinate(), c.GetCoordinate()
		other.Error, other.Height, other.Adjustment = value(), value(), value()
		other.Vec[random.IntN(8)] += value()
		c.Update("liar", other, rtts[random.IntN(len(rtts))])
		after := c.GetCoordinate()
		if !after.plausible() {
			t.Fatalf("%v moves %v to %v: the result is not plausible", other, before, after)
		}
		if after.euclidean(before) > 0.026 {
			t.Fatalf("%v moves %v to %v: a step of %v, want at most 0.026", other, before, after, after.euclidean(before))
		}
		if after.Height > before.Height+0.026 {
			t.Fatalf("%v moves %v to %v: the height grows by %v, want at most 0.026", other, before, after, after.Height-before.Height)
		}
		if math.Abs(after.Adjustment) > 0.051 {
			t.Fatalf("%v moves %v to %v: an adjustment of %v, want at most 0.051 either way", other, before, after, after.Adjustment)
		}
		if after.DistanceTo(other) < 0 {
			t.Fatalf("%v moves %v to %v: a distance of %v, want 0 or more", other, before, after, after.DistanceTo(other))
		}
	}
}

func Example() {
	// Ten nodes at two sites: 1 ms within a site, 81 ms between them.
	truth := GenerateSplit(10, time.Millisecond, 80*time.Millisecond)
	nodes, _ := GenerateClients(10, DefaultConfig())
	Simulate(nodes, truth, 1000)

	fmt.Println(nodes[0].DistanceTo(nodes[1].GetCoordinate()).Round(time.Millisecond))
	fmt.Println(nodes[0].DistanceTo(nodes[9].GetCoordinate()).Round(time.Millisecond))
	// Output:
	// 1ms
	// 81ms
}
