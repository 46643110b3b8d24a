# The demo and the short tests on three systems, the newest Go, each gate of .ci/run, and the image.
name: test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  short:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - run: go run ./cmd/memberlist demo
      - run: go test -short ./...
      - run: go test -C view -short ./...

  newest-go:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: stable # as for the released binaries
      - run: make test

  list-gates:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      gates: ${{ steps.list.outputs.gates }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - id: list
        run: echo "gates=$(.ci/run list | jq -cnR '[inputs]')" >>"$GITHUB_OUTPUT"

  gates:
    needs: list-gates
    strategy:
      fail-fast: false
      matrix:
        gate: ${{ fromJSON(needs.list-gates.outputs.gates) }}
    runs-on: ubuntu-latest
    timeout-minutes: 45
    env:
      CHROMIUM: /usr/bin/google-chrome
      GATES: tools ${{ matrix.gate }}
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # several gates build the released commits
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27" # as internal/tools/replay needs
          check-latest: true
      - uses: actions/setup-node@v6
        with:
          node-version: "26"
      - name: Permit network namespaces without root
        run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      - name: Move the pin, as a maintainer does after the merge
        if: github.event_name == 'pull_request' && (matrix.gate == 'clone' || matrix.gate == 'release')
        run: .ci/pin HEAD && git -c user.name=trial -c user.email=trial@example.org commit --all --message trial
      - run: .ci/run

  image:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: docker build -t memberlist . && docker run --rm memberlist version
