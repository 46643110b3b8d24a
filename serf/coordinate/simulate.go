package coordinate

import (
	"math"
	"math/rand/v2"
	"strconv"
	"time"
)

// GenerateClients returns new clients for Simulate.
func GenerateClients(nodes int, config *Config) (clients []*Client, err error) {
	clients = make([]*Client, nodes)
	for i := range clients {
		clients[i], err = NewClient(config)
		if err != nil {
			return nil, err
		}
		clients[i].random = seeded(i).Float64
	}
	return clients, nil
}

func seeded(seed int) *rand.Rand { return rand.New(rand.NewPCG(uint64(seed), 1)) }

// matrix returns the symmetric matrix of round-trip times. It calls between for each pair with i <
// j.
func matrix(nodes int, between func(i, j int) time.Duration) [][]time.Duration {
	rtts := make([][]time.Duration, nodes)
	for j := range rtts {
		rtts[j] = make([]time.Duration, nodes)
		for i := range j {
			rtts[i][j] = between(i, j)
			rtts[j][i] = rtts[i][j]
		}
	}
	return rtts
}

func times(factor float64, d time.Duration) time.Duration { return time.Duration(factor * float64(d)) }

// GenerateLine returns the round trips between nodes in a row.
func GenerateLine(nodes int, spacing time.Duration) [][]time.Duration {
	return matrix(nodes, func(i, j int) time.Duration { return time.Duration(j-i) * spacing })
}

// GenerateGrid returns the round trips between nodes in a square.
func GenerateGrid(nodes int, spacing time.Duration) [][]time.Duration {
	columns := int(math.Sqrt(float64(nodes)))
	return matrix(nodes, func(i, j int) time.Duration {
		return times(math.Hypot(float64(j%columns-i%columns), float64(j/columns-i/columns)), spacing)
	})
}

// GenerateSplit returns the round trips between nodes at two sites: lan within a site, and lan +
// wan between them. The nodes 0 to nodes/2 are at the first site.
func GenerateSplit(nodes int, lan time.Duration, wan time.Duration) [][]time.Duration {
	return matrix(nodes, func(i, j int) time.Duration {
		if i <= nodes/2 && nodes/2 < j {
			return lan + wan
		}
		return lan
	})
}

// GenerateCircle returns the round trips between nodes on a circle. Node 0 is two radii away from
// all others, so it needs a height.
func GenerateCircle(nodes int, radius time.Duration) [][]time.Duration {
	return matrix(nodes, func(i, j int) time.Duration {
		if i == 0 {
			return 2 * radius
		}
		return times(2*math.Sin(math.Pi*float64(j-i)/float64(nodes)), radius)
	})
}

// GenerateRandom returns round trips with a normal distribution, the same ones each time.
func GenerateRandom(nodes int, mean time.Duration, deviation time.Duration) [][]time.Duration {
	random := seeded(-1)
	return matrix(nodes, func(int, int) time.Duration { return mean + times(random.NormFloat64(), deviation) })
}

// Simulate lets each client measure its round trip to a random other one, cycles times. With
// clients from GenerateClients the result is the same each time.
func Simulate(clients []*Client, truth [][]time.Duration, cycles int) {
	if len(clients) < 2 {
		return
	}
	random := seeded(-2)
	for range cycles {
		for i, c := range clients {
			j := (i + 1 + random.IntN(len(clients)-1)) % len(clients)
			// A measurement that Update refuses is skipped.
			c.Update(strconv.Itoa(j), clients[j].GetCoordinate(), truth[i][j])
		}
	}
}

// Stats says how wrong estimates are, as a share of the true round trip.
type Stats struct {
	ErrorMax float64
	ErrorAvg float64
}

// Evaluate compares the estimates for all pairs of clients with the truth.
func Evaluate(clients []*Client, truth [][]time.Duration) (stats Stats) {
	pairs := float64(len(clients) * (len(clients) - 1) / 2)
	for j, c := range clients {
		for i := range j {
			wrong := math.Abs(float64(c.DistanceTo(clients[i].GetCoordinate()))/float64(truth[i][j]) - 1)
			stats.ErrorMax = max(stats.ErrorMax, wrong)
			stats.ErrorAvg += wrong / pairs
		}
	}
	return stats
}
