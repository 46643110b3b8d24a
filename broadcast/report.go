package broadcast

import "github.com/swimguard/memberlist/internal/meter"

// reportLoop passes the changes of Stats to the node's metrics. It has its own goroutine because a
// metrics sink is the program's code, which may be slow or call the Bus.
func (b *Bus) reportLoop(m *meter.Meter) {
	m.Report(meter.BroadcastQueued, 0) // makes the metric appear in a global sink
	m.Report(meter.BroadcastBacklog, 0)
	var reported Stats
	for running := true; running; {
		select {
		case <-b.ended:
			running = false
		case <-b.counted:
		}
		stats := b.Stats()
		if !running {
			stats.Queued, stats.Backlog = 0, 0 // reset the gauges: a sink may outlive the node
		}
		reportChanges(m, reported, stats)
		reported = stats
	}
}

func reportChanges(m *meter.Meter, before, now Stats) {
	count := func(counter *meter.Metric, increase uint64) {
		if increase > 0 {
			m.Report(counter, int(increase))
		}
	}
	count(meter.BroadcastSent, now.Sent-before.Sent)
	count(meter.BroadcastReceived, now.Received-before.Received)
	count(meter.BroadcastRepaired, now.Repaired-before.Repaired)
	count(meter.BroadcastMissed, now.Missed-before.Missed)
	count(meter.BroadcastRefused, now.Refused-before.Refused)
	if now.Queued != before.Queued {
		m.Report(meter.BroadcastQueued, now.Queued)
	}
	if now.Backlog != before.Backlog {
		m.Report(meter.BroadcastBacklog, now.Backlog)
	}
}
