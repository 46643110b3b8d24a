# CI runs the same seeds every time. This tries new ones each night. A failure prints the command that repeats it.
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
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: view/go.mod
      - run: make sim MINUTES=20
      - if: ${{ !cancelled() }}
        run: go test ./broadcast -timeout 30m -run UnderAnyLoad -load.runs 100 -load.seed "$(date +%s)"
