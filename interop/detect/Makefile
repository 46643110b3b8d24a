# The nested module's gate in CI (two minutes of processor time), and the whole comparison.
# CI gives it only processors that are idle, hence the long timeout.
GO ?= go

.PHONY: test full transports
test:
	$(GO) vet ./...
	$(GO) test -timeout 1h ./...

full:
	$(GO) test -timeout 5h -full -v ./...

# Clusters on custom transports that are slow, block, fail or reorder (some minutes).
transports:
	$(GO) test -timeout 1h -full -v -run '^TestTransports$$' .
