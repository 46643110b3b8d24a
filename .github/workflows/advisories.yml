# New advisories appear without a commit, so this also runs every Monday.
name: advisories

on:
  schedule:
    - cron: "17 5 * * 1"
  pull_request:
    paths: ["**/go.mod"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  govulncheck:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: stable # as for the released binaries
      - run: go install golang.org/x/vuln/cmd/govulncheck@latest
      - run: .ci/advisories govulncheck
