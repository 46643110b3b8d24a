package main

import (
	"fmt"
	"log"
	"strings"
	"sync"

	metrics "github.com/armon/go-metrics"
)

type counters struct {
	metrics.BlackholeSink
	sync.Mutex
	sums map[string]float32
}

func (c *counters) IncrCounterWithLabels(key []string, value float32, _ []metrics.Label) {
	c.Lock()
	defer c.Unlock()
	c.sums[strings.Join(key, ".")] += value
}

// The name of this file sorts last, and so does its check.
func init() {
	sink := &counters{sums: map[string]float32{}}
	metrics.NewGlobal(&metrics.Config{FilterDefault: true}, sink)
	checks = append(checks, func() {
		sink.Lock()
		defer sink.Unlock()
		if sink.sums["memberlist.tcp.connect"] == 0 {
			log.Fatalf("the sink has only %v", sink.sums)
		}
		fmt.Println("the sink has metrics of Serf:", sink.sums["serf.member.join"] > 0)
	})
}
