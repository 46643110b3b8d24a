package memberlist

// A program that replaces the module may have been written for a version that reports to armon/go-metrics.
import _ "github.com/swimguard/memberlist/armonmetrics"
