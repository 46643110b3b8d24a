# The nested module's gate in CI. Users import this module, so it is checked like the root.
GO ?= go

.PHONY: test
test:
	$(GO) mod tidy -diff
	$(MAKE) -f ../Makefile vet staticcheck
	CGO_ENABLED=1 $(GO) test -race -count=1 .
