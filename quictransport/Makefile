# The nested module's gate in CI. Users import this module, so it is checked like the root.
GO ?= go

# The race detector shares the build of make race.
.PHONY: test
test:
	$(GO) mod tidy -diff
	$(MAKE) -f ../Makefile vet staticcheck
	CGO_ENABLED=1 $(GO) test -race -gcflags='crypto/internal/fips140/edwards25519/...=-race=false' -count=1 .
