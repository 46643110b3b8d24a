# CI runs the same seeds every time. This tries new ones each night. A failure prints the command that repeats it.
# The service's known failures are recognized by their causes, and only printed: see test/system/service/known_test.go.
# The workflow also runs the long tests under the race detector, which takes too long for each change.
name: seeds

on:
  schedule:
    - cron: "41 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  sim:
    runs-on: ubuntu-latest
    timeout-minutes: 160
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27" # as internal/tools/replay needs
          check-latest: true
      - run: make sim MINUTES=20
      - if: ${{ !cancelled() }}
        run: go run ./internal/tools/replay ./broadcast -timeout 30m -run UnderAnyLoad -load.runs 100 -load.seed "$(date +%s)"

  long-tests-with-race-detector:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          check-latest: true
      - run: make race TESTFLAGS='-run . -timeout 1h'
