// Package dskit runs the key-value store of Grafana's dskit
// (github.com/grafana/dskit/kv/memberlist, used by Loki, Mimir and Tempo), unmodified, on this
// library. ../go.mod replaces github.com/hashicorp/memberlist by the module dropin; dskit's own
// go.mod names Grafana's fork there. The package has tests only: three stores replicate a ring.
//
//	make test   these tests, and the tests of dskit's own package on this library; a minute
package dskit
