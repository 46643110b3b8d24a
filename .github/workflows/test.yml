# The demo and the short tests on three systems, the oldest and the newest Go, four gates of .ci/run, and the image. All other checks are in .ci/run.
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
          go-version-file: view/go.mod
      - run: go run ./cmd/memberlist demo
      - run: go test -short ./...
      - run: go test -C view -short ./...

  oldest-go:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    env:
      GOTOOLCHAIN: local # fail if a module asks for a newer Go
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.25"
      - run: |
          for module in . dropin dropin/serf promcollector; do
            go vet -C "$module" ./...
            go test -C "$module" -short ./...
          done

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
      - run: |
          for module in . dropin dropin/serf promcollector quictransport view; do
            go test -C "$module" -short ./...
          done

  gates:
    strategy:
      fail-fast: false
      matrix:
        gate: [build, vet, race, promises]
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # the gate "promises" builds the released commits
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: view/go.mod
      - run: GATES=${{ matrix.gate }} .ci/run

  image:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: docker build -t memberlist . && docker run --rm memberlist version
