// Package earlysink installs a go-metrics sink before package meter is initialized, for a test of
// meter. Go initializes packages in the order of their import paths, so this path must sort before
// meter's.
package earlysink

import (
	"time"

	metrics "github.com/hashicorp/go-metrics"
)

// Sink gets the metrics of the process until a test installs another sink.
var Sink = metrics.NewInmemSink(time.Hour, 2*time.Hour)

func init() { metrics.NewGlobal(&metrics.Config{FilterDefault: true}, Sink) }
