# Publishes the archives and Debian packages of a version. docs/contributing/releasing.md has the steps of a release.
name: release

on:
  push:
    tags: ["v*"]
  workflow_dispatch: # gh workflow run release --ref TAG

permissions:
  contents: write

jobs:
  packages:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - if: ${{ !startsWith(github.ref, 'refs/tags/v') }}
        run: echo "::error::Start this workflow on the tag of a version." && exit 1
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: stable # the binaries get Go's newest security fixes
          cache: false
      - uses: goreleaser/goreleaser-action@v6
        with:
          version: "~> v2"
          args: release --clean
        env:
          GITHUB_TOKEN: ${{ secrets.GITHUB_TOKEN }}
          GORELEASER_CURRENT_TAG: ${{ github.ref_name }} # the commit also has the tags of the nested modules
