package coordinate

import metrics "github.com/hashicorp/go-metrics"

// Config has the constants of the algorithm. All nodes need the same Dimensionality.
type Config struct {
	Dimensionality       uint            // length of Coordinate.Vec
	VivaldiErrorMax      float64         // the Error of a new coordinate, and the highest one
	VivaldiCE            float64         // how fast Error follows a measurement, from 0 to 1
	VivaldiCC            float64         // how fast the position follows it, from 0 to 1
	AdjustmentWindowSize uint            // measurements from which Adjustment is computed; 0 means no adjustment
	HeightMin            float64         // the lowest Height, in seconds
	LatencyFilterSize    uint            // the median of this many round trips to a node is used; 0 means 1
	GravityRho           float64         // the distance in seconds at which the origin pulls with a force of 1; 0 means no pull
	MetricLabels         []metrics.Label // of the metric serf.coordinate.zero-rtt
}

// DefaultConfig returns the constants that package serf uses.
func DefaultConfig() *Config {
	return &Config{
		Dimensionality:       8,
		VivaldiErrorMax:      1.5,
		VivaldiCE:            0.25,
		VivaldiCC:            0.25,
		AdjustmentWindowSize: 20,
		HeightMin:            10e-6,
		LatencyFilterSize:    3,
		GravityRho:           150,
	}
}
