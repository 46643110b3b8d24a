// Package coordinate estimates the round trip between any two nodes without measuring it.
//
// Each node has a position, and moves it a little whenever it measures a round trip, as if a
// spring of that length connected it with the other node (Vivaldi: Dabek, Cox, Kaashoek, Morris
// 2004). After some minutes the distance between two positions is close to their round trip.
// Package serf does this with the pings that membership sends anyway.
//
// Most programs get positions from Serf.GetCachedCoordinate, and need only [Coordinate.DistanceTo].
// [Simulate], [Evaluate] and the Generate functions are for testing the algorithm.
package coordinate

import (
	"math"
	"math/rand/v2"
	"slices"
	"time"
)

// Coordinate is the position of a node. Its unit is the second.
type Coordinate struct {
	Vec        []float64 // the position in space
	Error      float64   // how unsure the position is: from 0 to Config.VivaldiErrorMax
	Adjustment float64   // corrects what the position has lately got wrong
	Height     float64   // the delay that all packets of this node have, whatever their destination
}

// DimensionalityConflictError is the value of a panic about two coordinates of different
// dimensions.
type DimensionalityConflictError struct{}

func (e DimensionalityConflictError) Error() string {
	return "coordinate dimensionality does not match"
}

// tiny is the distance, in seconds, below which two positions are treated as equal.
const tiny = 1e-6

// NewCoordinate returns the position of a node that has measured nothing: the origin.
func NewCoordinate(config *Config) *Coordinate {
	return &Coordinate{Vec: make([]float64, config.Dimensionality), Error: config.VivaldiErrorMax, Height: config.HeightMin}
}

// Clone returns a copy that shares no memory with c.
func (c *Coordinate) Clone() *Coordinate {
	clone := *c
	clone.Vec = slices.Clone(c.Vec)
	return &clone
}

// IsValid reports whether all numbers of c are finite.
func (c *Coordinate) IsValid() bool { return c.largest() <= math.MaxFloat64 }

// largest returns the largest magnitude among the numbers of c, or NaN if one of them is NaN.
func (c *Coordinate) largest() float64 {
	most := max(math.Abs(c.Error), math.Abs(c.Adjustment), math.Abs(c.Height))
	for _, x := range c.Vec {
		most = max(most, math.Abs(x))
	}
	return most
}

// IsCompatibleWith reports whether both coordinates have the same number of dimensions.
func (c *Coordinate) IsCompatibleWith(other *Coordinate) bool { return len(c.Vec) == len(other.Vec) }

// DistanceTo estimates the round trip to other. The result is never negative. DistanceTo panics
// with a DimensionalityConflictError unless the coordinates are compatible.
func (c *Coordinate) DistanceTo(other *Coordinate) time.Duration {
	d := c.unadjusted(other)
	if adjusted := d + c.Adjustment + other.Adjustment; adjusted > 0 {
		d = adjusted
	}
	if ns := d * float64(time.Second); ns < math.MaxInt64 {
		return time.Duration(max(0, ns))
	}
	return math.MaxInt64
}

// unadjusted returns the distance without the adjustments.
func (c *Coordinate) unadjusted(other *Coordinate) float64 {
	return c.euclidean(other) + c.Height + other.Height
}

func (c *Coordinate) euclidean(other *Coordinate) float64 {
	if !c.IsCompatibleWith(other) {
		panic(DimensionalityConflictError{})
	}
	sum := 0.0
	for i, x := range c.Vec {
		sum += (x - other.Vec[i]) * (x - other.Vec[i])
	}
	return math.Sqrt(sum)
}

// ApplyForce returns c pushed away from other by force seconds, or pulled towards it if force is
// negative. Two equal positions part in a random direction. It panics like DistanceTo.
func (c *Coordinate) ApplyForce(config *Config, force float64, other *Coordinate) *Coordinate {
	moved := c.Clone()
	moved.push(config, force, other, rand.Float64)
	return moved
}

// push is ApplyForce in place.
func (c *Coordinate) push(config *Config, force float64, from *Coordinate, random func() float64) {
	apart := c.euclidean(from)
	if apart > tiny {
		c.Height = max(config.HeightMin, (c.Height+from.Height)*force/apart+c.Height)
	} else {
		from = c.Clone()
		for i := range from.Vec {
			from.Vec[i] += random() - 0.5
		}
		apart = max(tiny, c.euclidean(from))
	}
	for i, x := range c.Vec {
		c.Vec[i] += force * (x - from.Vec[i]) / apart
	}
}
