# ".ci/run all" runs this: the tests of this folder, and dskit's own tests on this library (a minute).
GO ?= go
THEIRS = github.com/grafana/dskit/kv/memberlist

# This test fails when its one member writes a beacon and starts a tracker within the same millisecond.
# It fails without this library too, so it may run three times. Every other test runs once.
UNSTEADY = TestPropagationDelayTracker_SkipsTrackingPropagationDelayOnInitialSync
RATES    = Of 1,000 runs, 10 fail on Grafana's fork of the original and 13 on this library.

test:
	$(GO) vet ./...
	$(GO) test -count=1 -skip '^$(UNSTEADY)$$' ./... $(THEIRS)
	@for try in 1 2 3; do \
		$(GO) test -count=1 -run '^$(UNSTEADY)$$' $(THEIRS) && exit; \
		echo "NOTICE: $(UNSTEADY) has failed in run $$try of 3. $(RATES)"; \
	done; exit 1

.PHONY: test
