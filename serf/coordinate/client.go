package coordinate

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/swimguard/memberlist/internal/meter"
)

const (
	// maxRTT is the longest round trip that Update accepts, and the largest number in a coordinate.
	maxRTT = 10 * time.Second

	// errorCap limits the error, in seconds, that one measurement can correct. If a recent round
	// trip to that node was longer, that time is the limit instead. With the default Config, one
	// update moves the position, and raises the height, by at most a quarter of the limit.
	errorCap = 0.1
)

var (
	errDimensions = errors.New("dimensions aren't compatible")
	errInvalid    = errors.New("coordinate is invalid")
)

// Client keeps the position of one node. It is safe for concurrent use, and shares no coordinate
// with its caller.
type Client struct {
	config *Config
	origin *Coordinate
	meter  *meter.Meter

	mu        sync.Mutex
	own       *Coordinate
	random    func() float64
	rtts      map[string][]float64 // the latest round-trip times to each node, in seconds
	residuals []float64            // measured minus estimated time, for the latest updates
	stats     ClientStats
}

// ClientStats counts what has happened to a Client.
type ClientStats struct {
	Resets int // how often the position became useless and began again at the origin
}

// NewClient returns a Client at the origin. It keeps config, and fails if its Dimensionality is 0.
func NewClient(config *Config) (*Client, error) {
	if config.Dimensionality == 0 {
		return nil, errors.New("dimensionality must be >0")
	}
	return &Client{
		config: config, origin: NewCoordinate(config), meter: meter.New(config.MetricLabels),
		own: NewCoordinate(config), random: rand.Float64, rtts: map[string][]float64{},
	}, nil
}

// GetCoordinate returns the position.
func (c *Client) GetCoordinate() *Coordinate {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.own.Clone()
}

// SetCoordinate replaces the position, unless coord has other dimensions or is not valid.
func (c *Client) SetCoordinate(coord *Coordinate) error {
	if !coord.IsCompatibleWith(c.origin) {
		return errDimensions
	}
	if !coord.IsValid() {
		return errInvalid
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.own = coord.Clone()
	return nil
}

// Update takes in a round trip to the node at the position other, and returns the new own position.
// It refuses a round trip below 0 or above 10 s, and a position that no honest node has: one with
// a negative Error or Height, or with a number beyond 10.
//
// After an error the position is unchanged, so skip that measurement. The other node may lie, so
// Update limits how far one measurement moves the position.
func (c *Client) Update(node string, other *Coordinate, rtt time.Duration) (*Coordinate, error) {
	switch {
	case !other.IsCompatibleWith(c.origin):
		return nil, errDimensions
	case !other.plausible():
		return nil, errInvalid
	case rtt < 0 || rtt > maxRTT:
		return nil, fmt.Errorf("round trip time not in valid range, duration %v is not a positive value less than %v ", rtt, maxRTT)
	case rtt == 0:
		c.meter.Report(meter.SerfZeroRTT, 1)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.rtts[node] = keepLast(c.rtts[node], rtt.Seconds(), max(1, c.config.LatencyFilterSize))
	sorted := slices.Sorted(slices.Values(c.rtts[node]))
	median := sorted[len(sorted)/2]
	limit := max(errorCap, sorted[len(sorted)-1])

	c.move(other, max(median, tiny), limit)
	c.adjust(clamp(median-c.own.unadjusted(other), limit))
	if rho := c.config.GravityRho; rho != 0 { // pull towards the origin, or the cluster drifts
		far := c.origin.DistanceTo(c.own).Seconds() / rho
		c.own.push(c.config, -far*far, c.origin, c.random)
	}
	if !c.own.plausible() {
		c.own = c.origin.Clone()
		c.stats.Resets++
	}
	return c.own.Clone(), nil
}

func (c *Coordinate) plausible() bool {
	return c.Error >= 0 && c.Height >= 0 && c.largest() <= maxRTT.Seconds()
}

// move is one step of Vivaldi (figure 3 of the paper). The higher this node's Error is compared
// with the other's, the further it moves.
func (c *Client) move(other *Coordinate, rtt, limit float64) {
	own, conf := c.own, c.config
	wrongBy := rtt - own.DistanceTo(other).Seconds()
	weight := own.Error / max(own.Error+other.Error, tiny)
	share := conf.VivaldiCE * weight
	own.Error = min(conf.VivaldiErrorMax, share*math.Abs(wrongBy)/rtt+own.Error*(1-share))

	// Cap the height, because push would multiply it if the two positions are very close.
	highest := own.Height + conf.VivaldiCC*limit
	own.push(conf, conf.VivaldiCC*weight*clamp(wrongBy, limit), other, c.random)
	own.Height = min(own.Height, highest)
}

// adjust sets Adjustment to half of the mean residual. The other node adds the other half.
func (c *Client) adjust(residual float64) {
	size := c.config.AdjustmentWindowSize
	if size == 0 {
		return
	}
	c.residuals = keepLast(c.residuals, residual, size)
	sum := 0.0
	for _, r := range c.residuals {
		sum += r
	}
	c.own.Adjustment = sum / float64(2*size)
}

func clamp(x, most float64) float64 { return max(-most, min(x, most)) }

// keepLast appends x, and returns the last n numbers.
func keepLast(list []float64, x float64, n uint) []float64 {
	return append(slices.Delete(list, 0, max(0, len(list)+1-int(n))), x)
}

// DistanceTo estimates the round trip from this node to other. It panics like
// Coordinate.DistanceTo.
func (c *Client) DistanceTo(other *Coordinate) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.own.DistanceTo(other)
}

// ForgetNode frees the round trips that are kept for a node.
func (c *Client) ForgetNode(node string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.rtts, node)
}

// Stats returns the counts so far.
func (c *Client) Stats() ClientStats {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stats
}
