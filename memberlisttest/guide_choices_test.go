package memberlisttest_test

import (
	"context"

	"github.com/swimguard/memberlist"
)

// docs/testing.md links to these wrappers, and to ownDefaults. If a constructor returns
// withoutShutdown{s}, the test finds its service as c.Member("n1").closer.(*service).
type closer interface {
	Memberlist() *memberlist.Memberlist
	Close() error
}

type withoutShutdown struct{ closer }

type graceful interface {
	Memberlist() *memberlist.Memberlist
	Shutdown(context.Context) error
}

type withoutClose struct{ graceful }

func ownDefaults(given *memberlist.Config) *memberlist.Config {
	conf := memberlist.DefaultLANConfig() // imported by the same path as in your program
	conf.Name = given.Name
	conf.Transport = given.Transport
	conf.LogOutput = given.LogOutput
	conf.Wires = given.Wires // detects crashes as fast as on real sockets
	return conf
}
