package agent

import (
	"context"
	"log/slog"

	"github.com/swimguard/memberlist/internal/logs"
)

// quietShutdown drops the warning of package serf about a Shutdown without Leave, because an
// operator cannot act on it. The agent skips Leave only if its settings say so, in a dry run, or
// after an error that it reports itself.
type quietShutdown struct{ slog.Handler }

func (h quietShutdown) Handle(ctx context.Context, r slog.Record) error {
	if r.Message == logs.SerfNoLeave.Message {
		return nil
	}
	return h.Handler.Handle(ctx, r)
}
