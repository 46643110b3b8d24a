# "make test" runs what CI checks of this module, beside the make test and make long of the root. It needs spin and a C compiler.
# These are the model, random schedules, fuzzing and the race detector.
GO ?= go
FUZZTIME ?= 2000x

test: search race
	$(GO) vet ./...

search:
	model/check
	$(GO) test -count=1 ./internal/core -run RandomSchedules -seed 1000 -schedules 200
	FUZZTIME=$(FUZZTIME) GO='$(GO)' sh ../.ci/fuzz

# The race detector gets the flags of make race, and shares its build.
race:
	CGO_ENABLED=1 $(GO) test -race -cpu 1 -gcflags='crypto/internal/fips140/edwards25519/...=-race=false' -count=1 .

# Larger bounds, 5,000 schedules and up to 2,000 members.
# Takes over an hour. On a virtual clock, one thread needs half the processor time of two.
full:
	model/check full
	$(GO) test -count=1 -timeout 0 -v ./internal/core -run . -full -schedules 5000
	for n in 8 32 128; do $(GO) test -count=1 -timeout 0 -v . -run 'TestFailover|TestPartitions' -runs 20 -members $$n || exit; done
	$(GO) test -count=1 -timeout 0 -v . -run TestAnyOfThreeZonesMayFail -runs 100
	GOMAXPROCS=1 $(GO) test -count=1 -timeout 0 -v . -run TestMassJoin -members 2000
	GOMAXPROCS=1 $(GO) test -count=1 -timeout 0 -v . -run TestFailover -runs 20 -members 1000

# Tests the roster against a real kube-apiserver and etcd on loopback.
# Needs etcd, kube-apiserver and kubectl; conda-forge has them as etcd, kubernetes-server and kubernetes-client.
kubernetes:
	$(GO) test -count=1 -v ./kubernetes -run TestRealAPIServer -apiserver

.PHONY: test search race full kubernetes
