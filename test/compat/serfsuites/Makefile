GO ?= go

# ".ci/run all" runs this: the tests of Serf's library, agent and commands on this library.
test:
	$(GO) vet ./...
	$(GO) test -count=1 -v .

# Also runs dkron's tests, which have many modules to compile. FLAGS=-original runs all without this library.
full:
	$(GO) test -count=1 -timeout 30m -v . -full $(FLAGS)

.PHONY: test full
