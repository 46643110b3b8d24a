package testkit

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
)

// SilenceDNS lets every DNS query time out until the test ends, and counts the queries. It replaces
// net.DefaultResolver, so the test must not be parallel.
func SilenceDNS(t testing.TB) *atomic.Int64 {
	system := net.DefaultResolver
	t.Cleanup(func() { net.DefaultResolver = system })
	var queries atomic.Int64
	dial := func(context.Context, string, string) (net.Conn, error) {
		queries.Add(1)
		conn, _ := net.Pipe()
		return conn, nil
	}
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: dial}
	return &queries
}
