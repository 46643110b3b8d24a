# CI runs this with idle processors only, so the timeout is long.
GO ?= go

.PHONY: test
test:
	$(GO) vet ./...
	$(GO) test -timeout 1h ./...
