// Package sharding measures what the users of a sharded service feel, and the lookup of owners beside grafana/ckit and groupcache.
//
// The service is examples/cache. Its counterpart on hashicorp/memberlist, in testdata/original, has the same HTTP code and
// hash function. It looks at Members for each request and skips suspects, although the original reports none.
//
// Each cluster has eight processes, and gets 100 requests a second without retries. A load balancer is assumed that
// sends none to the process which is hit. In a fault all requests ask for a key of that process, and in a rolling restart for
// random keys. A request fails with an error, a status of 500 or more, or after a second. Requests "fail for" the time
// from the fault to the start of the last one that fails. All clusters of a run are measured at the same time.
//
// A silent host is a stopped process whose packets the firewall drops. In a rolling restart each replica is down for
// half a second, and the next one stops a second after it has started.
package sharding
