package sockets

import "context"

// Refuser makes a transport refuse new streams, and reports whether it has handed over the accepted
// ones before ctx ends. A transport of this project embeds a Refuser under an unexported name, so
// that it needs no public method for that.
type Refuser func(ctx context.Context) bool

func (r Refuser) refuseStreams(ctx context.Context) bool { return r(ctx) }

// RefuseStreams calls the Refuser of transport. It returns true if there is none.
func RefuseStreams(ctx context.Context, transport any) bool {
	t, ok := transport.(interface{ refuseStreams(context.Context) bool })
	return !ok || t.refuseStreams(ctx)
}
