# The module's gate in CI, which gives it only idle processors. That is why the timeout is long.
GO ?= go

.PHONY: test
test:
	$(GO) vet ./...
	$(GO) test -timeout 1h ./...
