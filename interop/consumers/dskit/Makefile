# .ci/run runs this: the tests of this folder, and dskit's own tests on this library (a minute).
GO ?= go

test:
	$(GO) vet ./...
	$(GO) test -count=1 ./... github.com/grafana/dskit/kv/memberlist

.PHONY: test
