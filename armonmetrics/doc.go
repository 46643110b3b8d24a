// Package armonmetrics sends the metrics of memberlist and serf to a sink that the program installs
// with github.com/armon/go-metrics, where hashicorp/memberlist reports before v0.7.0. Import it for
// that effect:
//
//	import _ "github.com/swimguard/memberlist/armonmetrics"
//
// The drop-in modules import it already. If the program also installs a sink with
// github.com/hashicorp/go-metrics, only that one gets the metrics, so none is counted twice.
package armonmetrics
