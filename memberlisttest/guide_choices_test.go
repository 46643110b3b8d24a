package memberlisttest_test

import (
	"context"

	"github.com/swimguard/memberlist"
)

// docs/testing.md shows these types, and links to ownDefaults.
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
