# What .ci/run does here, and what takes too long for it.
GO ?= go
TESTFLAGS ?=

test:
	$(GO) vet ./...
	$(GO) test -count=1 -timeout 30m $(TESTFLAGS) ./...

full:
	$(GO) test -count=1 -timeout 24h -v $(TESTFLAGS) . -full

# Real processes are killed: this library beside v0.7.0.
RUNS ?= 5
crash:
	$(GO) test -count=1 -timeout 2h -v -run Table $(TESTFLAGS) ./crash -runs $(RUNS)

.PHONY: test full crash
